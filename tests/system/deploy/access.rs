//! Who may call a deployment: its NetworkPolicy, and the secret of its gateways.

use super::capacity::of_kind;
use super::{Cluster, Endpoint, deploy_with, path_with};
use harness::Gateway;
use serde_json::{Value, json};

/// Returns the objects of `voting.ir` with gateways.
fn objects(name: &str, flags: &[&str]) -> Vec<Value> {
    let flags = [&["--plan", "source", "--dry-run", "--http"], flags].concat();
    let list = deploy_with(&path_with(name, None), &flags).succeeds().json();
    list["items"].as_array().expect("it has items").clone()
}

fn pod<'a>(objects: &'a [Value], kind: &str) -> &'a Value {
    &of_kind(objects, kind)[0]["spec"]["template"]
}

fn container<'a>(objects: &'a [Value], kind: &str) -> &'a Value {
    &pod(objects, kind)["spec"]["containers"][0]
}

fn has_flag(objects: &[Value], kind: &str, flag: &str) -> bool {
    container(objects, kind)["command"].as_array().expect("it has a command").contains(&json!(flag))
}

#[test]
fn a_deployment_is_closed_and_prints_no_secret() {
    let objects = objects("closed", &["--env-from-secret", "ours"]);
    let selected = of_kind(&objects, "NetworkPolicy")[0]["spec"]["podSelector"]["matchLabels"].clone();
    for kind in ["StatefulSet", "Deployment"] {
        let labels = &pod(&objects, kind)["metadata"]["labels"];
        assert!(selected.as_object().expect("it has labels").iter().all(|(key, value)| labels[key] == *value));
        assert!(has_flag(&objects, kind, "--tls") && !has_flag(&objects, kind, "--without-tls"), "{kind}");
    }
    let source = |name: &str| json!({ "secretRef": { "name": name } });
    // The last source of a variable wins.
    assert_eq!(container(&objects, "Deployment")["envFrom"], json!([source("voting-http"), source("ours")]));
    assert_eq!(container(&objects, "StatefulSet")["envFrom"], json!([source("ours")]));
    assert!(of_kind(&objects, "Secret").is_empty());
}

#[test]
fn without_tls_reaches_all_pods_and_retains_the_policy() {
    let objects = objects("opened", &["--without-tls"]);
    assert!(has_flag(&objects, "StatefulSet", "--without-tls") && has_flag(&objects, "Deployment", "--without-tls"));
    assert!(container(&objects, "Deployment")["envFrom"].is_null());
    assert_eq!(of_kind(&objects, "NetworkPolicy").len(), 1);
}

impl Cluster {
    /// Returns the Service of the gateways, with their secret if they have one.
    pub(super) fn gateway(&self) -> Endpoint {
        let name = format!("{}-http", self.name);
        let address = self.kubectl(&["get", "service", &name, "-o", "jsonpath={.spec.clusterIP}"]) + ":80";
        let format = "go-template={{.data.SUKI_PROXY_SECRET | base64decode}}";
        let secret = self.kubectl(&["get", "secret", &name, "--ignore-not-found", "-o", format]);
        Endpoint { address, secret: Some(secret).filter(|secret| !secret.is_empty()) }
    }

    /// Checks that the gateways, which must be serving, refuse a `request` and their metrics to a caller without their secret.
    #[track_caller]
    pub(super) fn gateway_refuses_strangers(&self, request: &Value) {
        let gateway = Gateway::new(&self.gateway().address);
        for headers in [&[][..], &[("suki-proxy-secret", "0123456789abcdef")]] {
            assert_eq!(gateway.send("POST /requests", headers, &request.to_string()).status, 403);
            assert_eq!(gateway.send("GET /metrics", headers, "").status, 403);
            assert!(gateway.send("GET /health", headers, "").json().get("reachable").is_none());
        }
    }
}
