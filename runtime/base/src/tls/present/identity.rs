//! Whose certificate one is.

use super::scope::Scope;
use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::client::verify_server_cert_signed_by_trust_anchor;
use rustls::crypto::{WebPkiSupportedAlgorithms, verify_tls12_signature, verify_tls13_signature};
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::server::ParsedCertificate;
use rustls::{CertificateError, DigitallySignedStruct, Error, OtherError, RootCertStore, SignatureScheme};
use std::sync::Arc;
use std::time::Duration;

/// The URI names of a certificate; none if it cannot be read.
pub fn names(certificate: &CertificateDer<'_>) -> Vec<String> {
    let parsed = webpki::EndEntityCert::try_from(certificate);
    parsed.map_or(Vec::new(), |parsed| parsed.valid_uri_names().map(str::to_string).collect())
}

/// That of somebody else.
#[derive(Debug, thiserror::Error)]
#[error("it was issued for {}, not for {expected}", listed(names))]
pub struct Another {
    pub names: Vec<String>,
    pub expected: String,
}

/// A certificate outside the own scope.
#[derive(Debug, thiserror::Error)]
#[error("it was issued for another deployment: {}", listed(.0))]
struct Foreign(Vec<String>);

fn listed(names: &[String]) -> String {
    if names.is_empty() { "no instance (it has no URI name)".into() } else { names.join(" and ") }
}

/// Accepts one instance: its certificate is valid, and has its name.
#[derive(Debug)]
pub struct Expected {
    pub name: String,
    pub scope: Scope,
    pub roots: Arc<RootCertStore>,
    pub algorithms: WebPkiSupportedAlgorithms,
}

impl Expected {
    /// Checks a certificate at some time.
    pub fn check(&self, own: &CertificateDer<'_>, others: &[CertificateDer<'_>], at: UnixTime) -> Result<(), Error> {
        let parsed = ParsedCertificate::try_from(own)?;
        verify_server_cert_signed_by_trust_anchor(&parsed, &self.roots, others, at, self.algorithms.all)?;
        let names = names(own);
        if !self.scope.admits(&names) {
            return Err(CertificateError::Other(OtherError(Arc::new(Foreign(names)))).into());
        }
        if names.contains(&self.name) {
            return Ok(());
        }
        let another = Another { names, expected: self.name.clone() };
        Err(CertificateError::Other(OtherError(Arc::new(another))).into())
    }
}

impl Expected {
    /// From when until when a certificate is valid: what the check says long before and long after.
    pub fn valid(&self, own: &CertificateDer<'_>, others: &[CertificateDer<'_>]) -> [UnixTime; 2] {
        [0, u64::from(u32::MAX) << 8].map(|seconds| {
            let at = UnixTime::since_unix_epoch(Duration::from_secs(seconds));
            match self.check(own, others, at) {
                Err(Error::InvalidCertificate(CertificateError::NotValidYetContext { not_before, .. })) => not_before,
                Err(Error::InvalidCertificate(CertificateError::ExpiredContext { not_after, .. })) => not_after,
                _ => at,
            }
        })
    }
}

impl ServerCertVerifier for Expected {
    fn verify_server_cert(
        &self,
        own: &CertificateDer<'_>,
        others: &[CertificateDer<'_>],
        _: &ServerName<'_>,
        _: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        self.check(own, others, now).map(|()| ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        verify_tls12_signature(message, certificate, signature, &self.algorithms)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        verify_tls13_signature(message, certificate, signature, &self.algorithms)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.algorithms.supported_schemes()
    }
}
