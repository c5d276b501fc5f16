//! The rule for listeners: one that other machines can reach must authenticate its callers, unless [`WITHOUT_TLS`] waives that.
//!
//! Processes, their admin ports, gateways and the supervisor all ask [`Protection::check`]. It takes the address of the socket, because
//! a host name can resolve to any interface.

use std::io;
use std::net::{IpAddr, SocketAddr, ToSocketAddrs};

/// The flag with which a listener admits strangers. It has no value.
pub const WITHOUT_TLS: &str = "--without-tls";
/// The variable with the secret that the callers of a gateway send. It has no flag, because every user of a host can read command lines.
pub const PROXY_SECRET: &str = "SUKI_PROXY_SECRET";
/// The variable with a second secret of a gateway, which only allows monitoring it.
pub const METRICS_SECRET: &str = "SUKI_METRICS_SECRET";
const SECRET_BYTES_MIN: usize = 16;

/// How a listener treats callers from other machines.
#[derive(Clone, Copy, Debug)]
pub struct Protection {
    authenticates: bool,
    is_waived: bool,
    /// The way to make this kind of listener authenticate.
    fix: &'static str,
}

impl Protection {
    /// Describes a port of a process, which authenticates with mutual TLS.
    pub fn of_process(has_tls: bool, is_waived: bool) -> Self {
        let fix = "pass `--tls FOLDER` with the certificates that `suki-opt certificates` creates";
        Self { authenticates: has_tls, is_waived, fix }
    }

    /// Describes the HTTP port of a gateway, which authenticates with [`PROXY_SECRET`]. Its certificate protects only its own calls.
    pub fn of_gateway(has_secret: bool, is_waived: bool) -> Self {
        let fix = "set SUKI_PROXY_SECRET to a random text, which callers then send in the header Suki-Proxy-Secret";
        Self { authenticates: has_secret, is_waived, fix }
    }

    /// Checks that a socket which is `bound` to this address may accept connections.
    ///
    /// # Errors
    /// Fails with the cause and the fix if strangers could connect.
    pub fn check(self, bound: SocketAddr) -> io::Result<()> {
        if self.authenticates || self.is_waived || is_loopback(bound.ip()) {
            return Ok(());
        }
        let message = format!(
            "other machines can reach this address, and callers are not authenticated; {}, or listen on 127.0.0.1, or pass \
             {WITHOUT_TLS} to admit everyone",
            self.fix
        );
        Err(io::Error::new(io::ErrorKind::PermissionDenied, message))
    }

    /// Fails before `host:port` or `*:port` is bound, if [`Protection::check`] would refuse every address that it resolves to.
    pub fn check_ahead(self, address: &str) -> io::Result<()> {
        let address = address.strip_prefix("*:").map_or_else(|| address.into(), |port| format!("0.0.0.0:{port}"));
        // Binding reports an address that does not resolve.
        let candidates = address.to_socket_addrs().into_iter().flatten();
        candidates.map(|candidate| self.check(candidate)).reduce(Result::or).unwrap_or(Ok(()))
    }
}

/// Returns whether only this machine reaches an address. That includes IPv4 loopback addresses that are mapped to IPv6.
pub fn is_loopback(address: IpAddr) -> bool {
    address.to_canonical().is_loopback()
}

/// Removes [`WITHOUT_TLS`] from a command line, and returns whether it was there.
pub fn take_waiver(arguments: &mut Vec<String>) -> bool {
    arguments.extract_if(.., |argument| argument == WITHOUT_TLS).count() > 0
}

/// Returns the secret in an environment `variable`, if that is set.
///
/// # Errors
/// Fails like [`parse_secret`].
pub fn secret(variable: &str) -> Result<Option<String>, String> {
    std::env::var_os(variable).map(|value| parse_secret(variable, &value.to_string_lossy())).transpose()
}

/// Returns the secret in the `value` of a `variable`.
///
/// # Errors
/// The secret is short, or cannot be sent in a header.
pub fn parse_secret(variable: &str, value: &str) -> Result<String, String> {
    // A secret that was made from a file usually ends with a newline.
    let secret = value.trim();
    if secret.len() < SECRET_BYTES_MIN || !secret.bytes().all(|byte| byte.is_ascii_graphic()) {
        return Err(format!(
            "invalid {variable}: expected at least {SECRET_BYTES_MIN} ASCII characters without spaces"
        ));
    }
    Ok(secret.into())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_loopback_opens_without_authentication_or_the_flag() {
        let opens = |protection: Protection, address: &str| protection.check_ahead(address).is_ok();
        for describe in [Protection::of_process, Protection::of_gateway] {
            for address in ["127.0.0.1:1", "127.9.9.9:0", "[::1]:1", "[::ffff:127.0.0.1]:1"] {
                assert!(opens(describe(false, false), address), "{address}");
            }
            for address in ["*:1", "0.0.0.0:1", "[::]:1", "192.0.2.1:1", "[::ffff:192.0.2.1]:1", "[2001:db8::1]:1"] {
                assert!(!opens(describe(false, false), address), "{address}");
                assert!(opens(describe(true, false), address) && opens(describe(false, true), address), "{address}");
            }
        }
    }

    #[test]
    fn a_secret_is_long_and_fits_into_a_header() {
        assert_eq!(parse_secret("NAME", "0123456789abcdef\n").as_deref(), Ok("0123456789abcdef"));
        for wrong in ["", "0123456789abcde", "0123456789 abcdef", "0123456789abcdeä"] {
            assert!(parse_secret("NAME", wrong).is_err_and(|error| error.starts_with("invalid NAME")), "{wrong}");
        }
    }
}
