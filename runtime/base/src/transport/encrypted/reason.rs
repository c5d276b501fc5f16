//! Why a handshake has failed, in words for whoever has to mend it.

use rustls::pki_types::UnixTime;
use rustls::{AlertDescription, CertificateError, Error};

/// The reason, as a sentence about the other side.
pub fn reason(error: &Error) -> String {
    match error {
        Error::NoCertificatesPresented => "it presented no certificate".into(),
        Error::InvalidCertificate(why) => format!("its certificate is not accepted: {}", certificate(why)),
        Error::AlertReceived(alert) => told(*alert),
        Error::InvalidMessage(_) => "it does not use TLS: was it started without `--tls`?".into(),
        other => other.to_string(),
    }
}

/// What the other side says of the own certificate.
fn told(alert: AlertDescription) -> String {
    let why = match alert {
        AlertDescription::CertificateRequired => return "it requires a certificate".into(),
        AlertDescription::CertificateExpired => "it is expired or not yet valid by its clock",
        AlertDescription::UnknownCA | AlertDescription::DecryptError => {
            "it was not issued by a CA in the peer's ca.crt"
        }
        AlertDescription::CertificateUnknown => "it expected another instance's certificate",
        AlertDescription::UnsupportedCertificate => "its extended key usage does not allow this",
        AlertDescription::CertificateRevoked => "it was revoked",
        other => return format!("it aborted the handshake: {other:?}"),
    };
    format!("it rejected this process's certificate: {why}")
}

/// What is wrong with a certificate.
pub fn certificate(error: &CertificateError) -> String {
    match error {
        CertificateError::ExpiredContext { time, not_after } => {
            format!("it expired on {}, and the local time is {}", date(*not_after), date(*time))
        }
        CertificateError::NotValidYetContext { time, not_before } => {
            format!("it is valid from {}, but the local time is {}", date(*not_before), date(*time))
        }
        CertificateError::UnknownIssuer | CertificateError::BadSignature => {
            "it was not issued by a CA in ca.crt".into()
        }
        CertificateError::InvalidPurpose | CertificateError::InvalidPurposeContext { .. } => {
            "its extended key usage must allow both servers and clients".into()
        }
        CertificateError::Other(why) => why.to_string(),
        other => other.to_string(),
    }
}

/// Day and time in UTC.
pub fn date(time: UnixTime) -> String {
    let (days, seconds) = (time.as_secs() / 86_400, time.as_secs() % 86_400);
    // Days since 1 March of the year 0, in years that end with February: the leap day comes last.
    let days = days + 719_468;
    let (era, day_of_era) = (days / 146_097, days % 146_097);
    let year_of_era = (day_of_era - day_of_era / 1_460 + day_of_era / 36_524 - day_of_era / 146_096) / 365;
    let day_of_year = day_of_era - (365 * year_of_era + year_of_era / 4 - year_of_era / 100);
    let month_from_march = (5 * day_of_year + 2) / 153;
    let day = day_of_year - (153 * month_from_march + 2) / 5 + 1;
    let month = if month_from_march < 10 { month_from_march + 3 } else { month_from_march - 9 };
    let year = era * 400 + year_of_era + u64::from(month <= 2);
    format!("{year}-{month:02}-{day:02} {:02}:{:02} UTC", seconds / 3_600, seconds / 60 % 60)
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::time::Duration;

    #[test]
    fn dates_are_those_of_the_calendar() {
        let check = |seconds, expect: &str| {
            assert_eq!(date(UnixTime::since_unix_epoch(Duration::from_secs(seconds))), expect);
        };
        check(0, "1970-01-01 00:00 UTC");
        check(951_782_400, "2000-02-29 00:00 UTC");
        check(1_709_251_199, "2024-02-29 23:59 UTC");
        check(1_798_761_600, "2027-01-01 00:00 UTC");
        check(4_107_542_400, "2100-03-01 00:00 UTC");
    }
}
