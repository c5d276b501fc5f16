//! The result of `deploy`: the addresses of a service, or the summary of a job.

use crate::text::indented;
use crate::ui::number::count;
use crate::ui::{Paint, Render, json};
use serde_json::json;
use suki_codegen::Manifest;
use suki_codegen::deploy::{Certificates, Deployment};
use suki_deploy::Kubectl;
use suki_runtime_base::exposure::PROXY_SECRET;
use suki_supervisor::CommandLine;

/// A program that serves.
pub struct Served {
    name: String,
    kubectl: Kubectl,
    processes: usize,
    /// Where HTTP is served within the cluster.
    url: Option<String>,
    /// How many objects were not as they should be.
    changed: usize,
    image: String,
    plan: String,
    /// The secret that clients need.
    secret: Option<String>,
    has_clients: bool,
    /// The label with which a pod passes the NetworkPolicy.
    client_label: String,
    /// How callers get the secret of the gateways, if these require one.
    gateway_secret: Option<String>,
}

/// Describes where the secret of the gateways is. The text never contains its value.
///
/// `get_secret` is `kubectl get secret` for the cluster and namespace of the deployment.
pub(super) fn gateway_secret(deployment: &Deployment, get_secret: CommandLine) -> Option<String> {
    if deployment.environment.variables.contains_key(PROXY_SECRET) {
        return Some(format!("your value of {PROXY_SECRET}"));
    }
    let format = format!("go-template={{{{.data.{PROXY_SECRET} | base64decode}}}}");
    let read = get_secret.arg(deployment.gateway_secret()?).flag("-o", format);
    Some(match deployment.environment.secrets.is_empty() {
        true => format!("the output of: {read}"),
        false => format!("the {PROXY_SECRET} of --env-from-secret, or else the output of: {read}"),
    })
}

impl Served {
    /// What there is to say of a deployment whose processes are ready.
    pub fn new(deployment: &Deployment, manifest: &Manifest, kubectl: &Kubectl, changed: usize) -> Self {
        let namespace = &kubectl.namespace;
        let url = deployment.gateway.as_ref().map(|_| format!("http://{}-http.{namespace}.svc", deployment.name));
        Served {
            name: deployment.name.clone(),
            processes: deployment.instances(manifest).count(),
            url,
            changed,
            has_clients: !manifest.ports.is_empty(),
            client_label: deployment.client_label(),
            gateway_secret: gateway_secret(deployment, kubectl.advice("kubectl get secret")),
            kubectl: kubectl.clone(),
            image: deployment.image.clone(),
            plan: manifest.hash.clone(),
            secret: (deployment.certificates != Certificates::None).then(|| deployment.client_secret()),
        }
    }
}

impl Render for Served {
    fn page(&self, paint: Paint) -> String {
        let Served { name, kubectl, processes, url, changed, .. } = self;
        let namespace = &kubectl.namespace;
        let processes = count(*processes, "process", "processes");
        let mut page = paint.bold(&format!("{name} is running in namespace {namespace}: {processes}"));
        page.push_str(if *changed == 0 { ", nothing has changed\n\n" } else { "\n\n" });
        if self.has_clients {
            page.push_str(&format!("  clients   the file membership.toml in the ConfigMap {name}\n"));
        }
        if let Some(secret) = self.secret.as_ref().filter(|_| self.has_clients) {
            page.push_str(&format!("            with --tls and the files in the secret {secret}\n"));
        }
        if let Some(url) = url {
            let forward = kubectl.advice("kubectl port-forward").arg(format!("service/{name}-http")).words("8080:80");
            page.push_str(&format!("  HTTP      {url}\n            from this machine: {forward}\n"));
            if let Some(secret) = &self.gateway_secret {
                page.push_str(&format!("            send the header Suki-Proxy-Secret, with {secret}\n"));
            }
        }
        if self.has_clients {
            page.push_str(&format!("  network   pods of clients need the label {}=true\n", self.client_label));
        }
        page.push_str(&format!("  status    {}\n", kubectl.advice("suki-opt status").arg(name)));
        page
    }

    fn lines(&self) -> String {
        format!("{} {}\n", self.name, self.url.as_deref().unwrap_or(&self.kubectl.namespace))
    }

    fn json(&self) -> String {
        let Served { name, kubectl, processes, url, changed, image, plan, secret, .. } = self;
        let namespace = &kubectl.namespace;
        json::object(&json!({
            "reason": "deployed", "name": name, "namespace": namespace, "processes": processes, "http": url,
            "changed": changed, "image": image, "plan": plan, "secret": secret,
        }))
    }
}

/// A job whose results are all written.
pub struct Finished<'a> {
    pub deployment: &'a Deployment,
    pub manifest: &'a Manifest,
    pub summary: Vec<String>,
}

impl Render for Finished<'_> {
    fn page(&self, paint: Paint) -> String {
        let Deployment { name, volume, .. } = self.deployment;
        let processes = count(self.manifest.names().len(), "process", "processes");
        let claim = volume.as_deref().unwrap_or_default();
        let title = format!("{name} has finished with {processes}; its results are in the volume claim {claim}");
        format!("{}\n{}", paint.bold(&title), indented(&self.summary))
    }

    fn lines(&self) -> String {
        format!("{} finished\n", self.deployment.name)
    }

    fn json(&self) -> String {
        let Deployment { name, namespace, image, volume, .. } = self.deployment;
        json::object(&json!({
            "reason": "finished", "name": name, "namespace": namespace, "processes": self.manifest.names().len(),
            "image": image, "plan": self.manifest.hash, "volume": volume, "summary": self.summary,
        }))
    }
}
