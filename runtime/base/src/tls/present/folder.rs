//! The folder of certificates: `ca.crt`, `tls.crt` and `tls.key`, as the secrets of cert-manager have them.

use super::identity::{Expected, names};
use super::scope::Scope;
use crate::tls::{Door, TlsError};
use crate::transport::encrypted::reason::{certificate, date, reason};
use rustls::client::Resumption;
use rustls::crypto::CryptoProvider;
use rustls::crypto::ring::{self, kx_group};
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer, UnixTime};
use rustls::server::WebPkiClientVerifier;
use rustls::version::TLS13;
use rustls::{CertificateError, ClientConfig, Error, RootCertStore, ServerConfig};
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;

const FILES: [&str; 3] = ["ca.crt", "tls.crt", "tls.key"];

/// The files behind the three names: they differ after each change, also where a symbolic link leads elsewhere.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Stamp([Option<[i128; 4]>; 3]);

impl Stamp {
    pub fn of(folder: &Path) -> Stamp {
        Stamp(FILES.map(|name| {
            let file = std::fs::metadata(folder.join(name)).ok()?;
            let changed_ns = i128::from(file.mtime()) * 1_000_000_000 + i128::from(file.mtime_nsec());
            Some([file.dev().into(), file.ino().into(), file.size().into(), changed_ns])
        }))
    }
}

/// What is in the folder, ready for handshakes.
pub struct Credentials {
    members: Arc<ServerConfig>,
    all: Arc<ServerConfig>,
    client: ClientConfig,
    /// When the own certificate begins and ceases to be valid.
    valid: [UnixTime; 2],
    roots: Arc<RootCertStore>,
    /// The peers that its owner accepts.
    pub scope: Scope,
}

impl Credentials {
    /// Reads the folder of whoever is called `name`.
    pub fn read(folder: &Path, name: &str) -> Result<Credentials, TlsError> {
        let [ca, own, key] = FILES.map(|name| folder.join(name));
        let wrong = |path: &PathBuf, why: String| TlsError::Content { path: path.clone(), why };
        let mut roots = RootCertStore::empty();
        for root in certificates(&ca)? {
            roots.add(root).map_err(|error| wrong(&ca, reason(&error)))?;
        }
        let chain = certificates(&own)?;
        let secret = PrivateKeyDer::from_pem_slice(&read(&key)?)
            .map_err(|_| wrong(&key, "it contains no private key: expected `-----BEGIN PRIVATE KEY-----`".into()))?;
        #[allow(deprecated, reason = "the provider with post-quantum algorithms takes minutes to build")]
        let defaults = ring::default_provider();
        // The default begins with a group that takes ten times as long.
        let groups = vec![kx_group::X25519, kx_group::SECP256R1, kx_group::SECP384R1];
        let provider = Arc::new(CryptoProvider { kx_groups: groups, ..defaults });
        let algorithms = provider.signature_verification_algorithms;
        let roots = Arc::new(roots);
        let scope = Scope::of(&names(&chain[0]));
        let expected = Expected { name: name.into(), scope: scope.clone(), roots: Arc::clone(&roots), algorithms };
        match expected.check(&chain[0], &chain[1..], UnixTime::now()) {
            // Time heals this, or whoever renews it: the others say whether they accept it.
            Ok(())
            | Err(Error::InvalidCertificate(
                CertificateError::ExpiredContext { .. } | CertificateError::NotValidYetContext { .. },
            )) => {}
            Err(Error::InvalidCertificate(why)) => return Err(wrong(&own, certificate(&why))),
            Err(error) => return Err(wrong(&own, reason(&error))),
        }
        let valid = expected.valid(&chain[0], &chain[1..]);
        let unusable = |error: Error| match error {
            Error::InconsistentKeys(_) => wrong(&key, "it does not match the certificate in tls.crt".into()),
            error => wrong(&key, reason(&error)),
        };
        let server = |door| server(&provider, &roots, door, chain.clone(), secret.clone_key());
        let (members, all) = (server(Door::Members).map_err(unusable)?, server(Door::All).map_err(unusable)?);
        let client = client(&provider, expected, chain.clone(), secret.clone_key()).map_err(unusable)?;
        Ok(Credentials { members, all, client, valid, roots, scope })
    }

    /// What is wrong with the own certificate because of the time, or soon will be.
    pub fn warning(&self, now: UnixTime) -> Option<String> {
        let [from, until] = self.valid;
        let life_s = until.as_secs().saturating_sub(from.as_secs());
        if now < from {
            return Some(format!("tls.crt is not valid until {}, according to the local clock", date(from)));
        }
        if now > until {
            return Some(format!("tls.crt expired on {}: peers reject it until it is renewed", date(until)));
        }
        // Whatever renews certificates does so earlier.
        let is_late = until.as_secs() - now.as_secs() < life_s / 10;
        is_late.then(|| format!("tls.crt expires on {}: renew it; no restart is needed", date(until)))
    }

    /// Returns the time at which the own certificate expires, in seconds since 1970.
    pub fn expiry_s(&self) -> u64 {
        self.valid[1].as_secs()
    }

    /// For accepted connections.
    pub fn server(&self, door: Door) -> Arc<ServerConfig> {
        Arc::clone(match door {
            Door::Members => &self.members,
            Door::All => &self.all,
        })
    }

    /// For a connection to the process called `name`.
    pub fn client(&self, name: String) -> Arc<ClientConfig> {
        let algorithms = self.client.crypto_provider().signature_verification_algorithms;
        let mut config = self.client.clone();
        let expected = Expected { name, scope: self.scope.clone(), roots: Arc::clone(&self.roots), algorithms };
        config.dangerous().set_certificate_verifier(Arc::new(expected));
        Arc::new(config)
    }
}

fn read(path: &Path) -> Result<Vec<u8>, TlsError> {
    std::fs::read(path).map_err(|error| TlsError::Io { path: path.into(), error })
}

/// All certificates in a file, at least one.
fn certificates(path: &Path) -> Result<Vec<CertificateDer<'static>>, TlsError> {
    let text = read(path)?;
    let all: Result<Vec<_>, _> = CertificateDer::pem_slice_iter(&text).collect();
    match all {
        Ok(all) if !all.is_empty() => Ok(all),
        Ok(_) | Err(_) => {
            let why = "it contains no certificate: expected `-----BEGIN CERTIFICATE-----`";
            Err(TlsError::Content { path: path.into(), why: why.into() })
        }
    }
}

fn server(
    provider: &Arc<CryptoProvider>,
    roots: &Arc<RootCertStore>,
    door: Door,
    chain: Vec<CertificateDer<'static>>,
    key: PrivateKeyDer<'static>,
) -> Result<Arc<ServerConfig>, Error> {
    let guests = WebPkiClientVerifier::builder_with_provider(Arc::clone(roots), Arc::clone(provider));
    let guests = if door == Door::All { guests.allow_unauthenticated() } else { guests };
    let guests = guests.build().map_err(|error| Error::General(error.to_string()))?;
    let config = ServerConfig::builder_with_provider(Arc::clone(provider)).with_protocol_versions(&[&TLS13])?;
    let mut config = config.with_client_cert_verifier(guests).with_single_cert(chain, key)?;
    // Certificates are checked for each connection: none is resumed.
    config.send_tls13_tickets = 0;
    Ok(Arc::new(config))
}

fn client(
    provider: &Arc<CryptoProvider>,
    expected: Expected,
    chain: Vec<CertificateDer<'static>>,
    key: PrivateKeyDer<'static>,
) -> Result<ClientConfig, Error> {
    let config = ClientConfig::builder_with_provider(Arc::clone(provider)).with_protocol_versions(&[&TLS13])?;
    let config = config.dangerous().with_custom_certificate_verifier(Arc::new(expected));
    let mut config = config.with_client_auth_cert(chain, key)?;
    config.resumption = Resumption::disabled();
    Ok(config)
}
