//! Who may call a deployment: its NetworkPolicy, and the secret of its gateways.

use super::ADMIN_PORT;
use super::certificates::Certificates;
use super::kubernetes::{Deployment, MANAGED_BY, MANAGER};
use serde_json::{Value, json};

impl Deployment {
    /// Returns the label that a pod needs, with the value `true`, to pass the NetworkPolicy.
    pub fn client_label(&self) -> String {
        format!("suki-opt/client-of-{}", self.name)
    }

    /// Returns the name of the secret whose keys are the variables with which gateways authenticate callers.
    ///
    /// A deployment without TLS has none, because its processes admit every caller too.
    pub fn gateway_secret(&self) -> Option<String> {
        (self.gateway.is_some() && self.certificates != Certificates::None).then(|| format!("{}-http", self.name))
    }

    /// Returns the policy that admits only suki-opt's pods and labelled clients of the namespace.
    ///
    /// The admin port stays open for scrapers in other namespaces, because it checks their certificates itself.
    pub(super) fn network_policy(&self) -> Value {
        let metadata = self.metadata(&self.name, json!({}));
        let from = [json!({ MANAGED_BY: MANAGER }), json!({ self.client_label(): "true" })];
        let from = from.map(|labels| json!({ "podSelector": { "matchLabels": labels } }));
        let spec = json!({
            "podSelector": { "matchLabels": metadata["labels"] }, "policyTypes": ["Ingress"],
            "ingress": [{ "from": from }, { "ports": [{ "port": ADMIN_PORT }] }],
        });
        json!({ "apiVersion": "networking.k8s.io/v1", "kind": "NetworkPolicy", "metadata": metadata, "spec": spec })
    }
}
