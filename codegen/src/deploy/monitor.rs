//! The PodMonitor with which the Prometheus operator finds and scrapes the processes and the gateways.

use super::certificates::{Certificates, SERVER_NAME};
use super::kubernetes::{COMPONENT, Deployment};
use serde_json::{Value, json};
use suki_runtime_base::exposure::METRICS_SECRET;

impl Deployment {
    /// Returns the PodMonitor, if the cluster supports one.
    pub(super) fn pod_monitor(&self) -> Option<Value> {
        let mut endpoint = json!({ "port": "admin", "path": "/metrics" });
        if self.certificates != Certificates::None {
            let file = |key: &str| json!({ "name": self.metrics_secret(), "key": key });
            endpoint["scheme"] = json!("https");
            endpoint["tlsConfig"] = json!({
                "ca": { "secret": file("ca.crt") }, "cert": { "secret": file("tls.crt") }, "keySecret": file("tls.key"),
                // Prometheus connects to the address of a pod, which no certificate contains.
                "serverName": SERVER_NAME,
            });
        }
        // An endpoint applies to the pods that have a port with its name. An output of the program may have the path `/metrics`.
        let mut gateway = self.gateway.as_ref().map(|_| json!({ "port": "http", "path": "/.metrics" }));
        if let Some((gateway, secret)) = gateway.as_mut().zip(self.gateway_secret()) {
            gateway["authorization"] = json!({ "credentials": { "name": secret, "key": METRICS_SECRET } });
        }
        let endpoints: Vec<Value> = [endpoint].into_iter().chain(gateway).collect();
        let components = json!({ "key": COMPONENT, "operator": "In", "values": ["instance", "gateway"] });
        self.has_pod_monitor.then(|| {
            json!({
                "apiVersion": "monitoring.coreos.com/v1", "kind": "PodMonitor", "metadata": self.metadata(&self.name, json!({})),
                "spec": {
                    "selector": { "matchLabels": self.labels(&json!({})), "matchExpressions": [components] },
                    "podMetricsEndpoints": endpoints,
                },
            })
        })
    }
}
