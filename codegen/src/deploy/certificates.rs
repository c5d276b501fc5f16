//! The certificates of instances and clients, each in a secret of its own.

use super::kubernetes::Deployment;
use crate::identity::metrics_identity;
use crate::manifest::{Identity, Manifest};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use suki_runtime_base::tls::{ACCEPT_UNSCOPED, scope_name};

/// The folder of certificates in a container.
pub(super) const FOLDER: &str = "/etc/suki-tls";
/// The host name that the certificates of all processes have.
pub(super) const SERVER_NAME: &str = "localhost";
/// How long those of cert-manager are valid: they are renewed when two thirds of it are over.
const DURATION: &str = "2160h";

/// Where certificates come from.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Certificates {
    /// There are none, and the gateways have no secret: anybody who reaches a port can connect.
    #[default]
    None,
    /// From secrets, which somebody else has made.
    Secrets,
    /// From an issuer of cert-manager.
    Issuer {
        /// `Issuer` or `ClusterIssuer`.
        kind: String,
        /// Its name.
        name: String,
    },
}

/// Somebody who has a certificate.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CertificateOf {
    /// The name of the secret that it is in.
    pub secret: String,
    /// Whose it is.
    pub identity: Identity,
    /// What its machine is called.
    pub hosts: Vec<String>,
}

impl Deployment {
    /// All certificates that a program needs: one for each instance, one for clients, and one for metrics scrapers.
    pub fn certificates_of(&self, manifest: &Manifest) -> Vec<CertificateOf> {
        let of = |identity: Identity| {
            let secret = match identity.name.contains('/') {
                true => self.set_name(&identity.name),
                false => self.client_secret(),
            };
            let hosts = vec![format!("{secret}-0.{}", self.name), SERVER_NAME.into()];
            CertificateOf { secret, identity, hosts }
        };
        let (secret, identity) = (self.metrics_secret(), metrics_identity(&manifest.program));
        manifest
            .identities()
            .into_iter()
            .map(of)
            .chain([CertificateOf { secret, identity, hosts: Vec::new() }])
            .collect()
    }

    /// Returns the name of the secret for metrics scrapers.
    pub fn metrics_secret(&self) -> String {
        format!("{}-metrics", self.name)
    }

    /// Returns the name that separates this deployment from others with the same issuer. Its own authority needs none.
    pub fn scope(&self) -> String {
        scope_name(self.namespace.as_deref().unwrap_or("default"), &self.name)
    }

    /// The name of the secret for clients.
    pub fn client_secret(&self) -> String {
        format!("{}-client", self.name)
    }

    /// Returns the shell script that stores the output of `suki-opt certificates` in the secrets that pods and clients mount.
    pub(super) fn secrets_script(&self, manifest: &Manifest) -> String {
        let labels = self.selector().replace(',', " ");
        let mut script = format!(
            r#"#!/bin/sh
# Stores the certificates in `tls` as the secrets of kubernetes.json. Run it in the workspace; kubectl gets its arguments.
set -eu
while read -r secret folder; do
    object=$(kubectl create secret generic "$secret" --type kubernetes.io/tls --dry-run=client -o json \
        --from-file "tls/$folder/ca.crt" --from-file "tls/$folder/tls.crt" --from-file "tls/$folder/tls.key")
    printf '%s\n' "$object" | kubectl label --local -f - -o json {labels} |
        kubectl "$@" apply --server-side --force-conflicts -f -
done <<'END'
"#
        );
        for CertificateOf { secret, identity, .. } in self.certificates_of(manifest) {
            script.push_str(&format!("{secret} {}\n", Identity::directory(&identity.name)));
        }
        script + "END\n"
    }

    /// What cert-manager is asked for.
    pub(super) fn certificate_objects(&self, manifest: &Manifest) -> Vec<Value> {
        let Certificates::Issuer { kind, name } = &self.certificates else { return Vec::new() };
        let object = |CertificateOf { secret, identity, hosts }| {
            let mut uris = vec![identity.uri, self.scope()];
            uris.extend(self.accepts_unscoped.then(|| ACCEPT_UNSCOPED.into()));
            json!({
                "apiVersion": "cert-manager.io/v1", "kind": "Certificate", "metadata": self.metadata(&secret, json!({})),
                "spec": {
                    "secretName": secret, "uris": uris, "dnsNames": hosts, "duration": DURATION,
                    "privateKey": { "algorithm": "ECDSA", "size": 256, "rotationPolicy": "Always" },
                    "usages": ["digital signature", "server auth", "client auth"],
                    "issuerRef": { "group": "cert-manager.io", "kind": kind, "name": name },
                },
            })
        };
        self.certificates_of(manifest).into_iter().map(object).collect()
    }
}
