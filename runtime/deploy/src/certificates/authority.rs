//! A certificate authority that issues the certificates which the runtime expects. It does no I/O.

use rcgen::{
    BasicConstraints, CertificateParams, DistinguishedName, DnType, ExtendedKeyUsagePurpose, IsCa, Issuer, KeyPair,
    KeyUsagePurpose, PKCS_ECDSA_P256_SHA256, SanType, date_time_ymd,
};
use std::time::Duration;

/// The validity of the authority's own certificate.
const AUTHORITY_DAYS: u32 = 3_650;
/// Certificates are backdated by this much, for machines whose clocks are behind.
const CLOCK_SKEW: Duration = Duration::from_secs(3_600);
const DAY: Duration = Duration::from_secs(86_400);
/// The name of every authority. It is fixed, so that the key suffices to issue more certificates.
const NAME: &str = "suki-opt certificate authority";

/// An authority. Its key allows connecting to the program under any name.
pub struct Authority {
    /// Its certificate in PEM format, distributed as `ca.crt`.
    pub certificate: String,
    issuer: Issuer<'static, KeyPair>,
    /// The end of its validity, since 1970.
    expires: Duration,
}

/// A certificate with its key, both PEM: `tls.crt` and `tls.key`.
pub struct Issued {
    /// The certificate.
    pub certificate: String,
    /// Its key, which only its owner may read.
    pub key: String,
}

impl Authority {
    /// Creates an authority with a new key.
    pub fn new() -> Result<Authority, rcgen::Error> {
        let key = key()?;
        Authority::read(authority().self_signed(&key)?.pem(), &key.serialize_pem())
    }

    /// Restores an authority from its certificate and key. During a rotation, `certificate` also contains that of another key.
    pub fn read(certificate: String, key: &str) -> Result<Authority, rcgen::Error> {
        let key = KeyPair::from_pem(key)?;
        let public = key.public_key_raw();
        let all = pem::parse_many(&certificate).unwrap_or_default();
        let own = all.iter().filter(|one| one.contents().windows(public.len()).any(|bytes| bytes == public));
        let expires =
            own.filter_map(|one| expiry(one.contents())).max().ok_or(rcgen::Error::CouldNotParseCertificate)?;
        Ok(Authority { certificate, issuer: Issuer::new(authority(), key), expires })
    }

    /// Returns the number of days until it expires, rounded up. No certificate that it issues is valid for longer.
    pub(crate) fn days_left(&self) -> u32 {
        let seconds = self.expires.saturating_sub(crate::unix_time()).as_secs();
        u32::try_from(seconds.div_ceil(DAY.as_secs())).unwrap_or(u32::MAX)
    }

    /// Returns its key in PEM format.
    pub fn key(&self) -> String {
        self.issuer.key().serialize_pem()
    }

    /// Issues a certificate for these `uris` and `hosts`. Fails if a name contains characters that certificates do not allow.
    pub fn issue(&self, uris: &[String], hosts: &[String], days: u32) -> Result<Issued, rcgen::Error> {
        let key = key()?;
        let mut params = valid_for(days);
        params.not_after = params.not_after.min(date_time_ymd(1970, 1, 1) + self.expires);
        let mut name = DistinguishedName::new();
        // The common name is limited to 64 characters, and is only informational.
        name.push(DnType::CommonName, uris.first().map_or(String::new(), |uri| uri.chars().take(64).collect()));
        params.distinguished_name = name;
        for uri in uris {
            params.subject_alt_names.push(SanType::URI(uri.as_str().try_into()?));
        }
        for host in hosts {
            params.subject_alt_names.push(SanType::DnsName(host.as_str().try_into()?));
        }
        params.key_usages = vec![KeyUsagePurpose::DigitalSignature];
        // A process both accepts and initiates connections.
        params.extended_key_usages = vec![ExtendedKeyUsagePurpose::ServerAuth, ExtendedKeyUsagePurpose::ClientAuth];
        params.use_authority_key_identifier_extension = true;
        let certificate = params.signed_by(&key, &self.issuer)?.pem();
        Ok(Issued { certificate, key: key.serialize_pem() })
    }
}

/// Returns the end of the validity of a certificate in DER format (RFC 5280, 4.1), since 1970.
fn expiry(certificate: &[u8]) -> Option<Duration> {
    let fields = |der: &[u8]| yasna::parse_der(der, |reader| reader.collect_sequence_of(|field| field.read_der())).ok();
    let signed = fields(fields(certificate)?.first()?)?;
    // It follows the version, the serial number, the signature algorithm and the issuer.
    let validity = fields(signed.get(4)?)?;
    let end = validity.get(1)?;
    let time = yasna::parse_der(end, |reader| Ok(*reader.read_utctime()?.datetime()))
        .or_else(|_| yasna::parse_der(end, |reader| Ok(*reader.read_generalized_time()?.datetime())));
    Some(Duration::from_secs(time.ok()?.unix_timestamp().try_into().ok()?))
}

/// Generates a key. Handshakes with larger keys take ten times as long.
fn key() -> Result<KeyPair, rcgen::Error> {
    KeyPair::generate_for(&PKCS_ECDSA_P256_SHA256)
}

fn authority() -> CertificateParams {
    let mut params = valid_for(AUTHORITY_DAYS);
    let mut name = DistinguishedName::new();
    name.push(DnType::CommonName, NAME);
    params.distinguished_name = name;
    params.is_ca = IsCa::Ca(BasicConstraints::Constrained(0));
    params.key_usages = vec![KeyUsagePurpose::KeyCertSign, KeyUsagePurpose::CrlSign];
    params
}

fn valid_for(days: u32) -> CertificateParams {
    let now = crate::unix_time();
    let at = |since: Duration| date_time_ymd(1970, 1, 1) + Duration::from_secs(since.as_secs());
    let mut params = CertificateParams::default();
    (params.not_before, params.not_after) = (at(now.saturating_sub(CLOCK_SKEW)), at(now + DAY * days));
    params
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_certificate_outlives_its_authority() {
        // Dates from 2050 on have another encoding.
        for (left, expected) in [(30, 30), (20_000, 365)] {
            let (key, mut params) = (key().unwrap(), authority());
            params.not_after = valid_for(left).not_after;
            let bundle = Authority::new().unwrap().certificate + &params.self_signed(&key).unwrap().pem();
            let authority = Authority::read(bundle, &key.serialize_pem()).unwrap();
            assert_eq!(authority.days_left(), left);
            let issued = authority.issue(&["suki://p/client".into()], &[], 365).unwrap();
            let expires = expiry(pem::parse(issued.certificate).unwrap().contents()).unwrap();
            assert_eq!((expires - crate::unix_time()).as_secs().div_ceil(DAY.as_secs()), expected);
        }
    }
}
