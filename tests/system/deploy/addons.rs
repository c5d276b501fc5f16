//! The objects for cert-manager and the Prometheus operator. A shell script stands in for kubectl.

use super::capacity::{dry_run, list, of_kind, stand_in};
use super::deploy_with;
use crate::support::{command, run};
use serde_json::{Value, json};

const VOTING: [&str; 5] = ["examples/voting.ir", "--plan", "source", "--cert-manager", "ClusterIssuer/ours"];
const GET_ISSUER: &str = "get clusterissuers.cert-manager.io ours";
const GET_CERTIFICATES: &str = "get certificates.cert-manager.io -l";

fn issuer(kind: &str) -> (&'static str, String) {
    (GET_ISSUER, json!({ "spec": { kind: {} } }).to_string())
}

fn certificate<'a>(objects: &'a [Value], secret: &Value) -> &'a Value {
    of_kind(objects, "Certificate").into_iter().find(|it| it["spec"]["secretName"] == *secret).expect("it is requested")
}

#[test]
fn certificates_are_scoped_in_two_steps() {
    let deploy = |present: &[Value]| {
        let answers = [issuer("ca"), (GET_CERTIFICATES, list(present))];
        let (objects, warnings) = dry_run("scoped", &[&VOTING[..], &["-n", "staging"]].concat(), &answers);
        (certificate(&objects, &json!("voting-client")).clone(), warnings.contains("name no deployment"))
    };
    let (strict, is_warned) = deploy(&[]);
    assert_eq!(
        (&strict["spec"]["uris"], is_warned),
        (&json!(["suki://voting/client", "suki-scope://staging/voting"]), false)
    );
    let released = json!({ "metadata": { "name": "voting-client" }, "spec": { "uris": ["suki://voting/client"] } });
    let (lenient, is_warned) = deploy(&[released]);
    assert_eq!((&lenient["spec"]["uris"][2], is_warned), (&json!("suki-accept://unscoped"), true));
    assert_eq!(deploy(&[lenient]), (strict, false));
}

#[test]
fn unusable_issuers_are_refused() {
    for (answer, cause) in
        [(issuer("acme"), "ACME"), (issuer("selfSigned"), "self-signed"), ((GET_ISSUER, String::new()), "not exist")]
    {
        deploy_with(&stand_in("issuers", &[answer]), &[&VOTING[1..], &["--dry-run", "--context", "test"]].concat())
            .exits(2, cause);
    }
}

#[test]
fn prometheus_scrapes_with_its_own_identity() {
    assert!(of_kind(&dry_run("unmonitored", &VOTING, &[issuer("ca")]).0, "PodMonitor").is_empty());
    let (objects, _) =
        dry_run("monitored", &VOTING, &[issuer("ca"), ("api-resources", "podmonitors.monitoring.coreos.com".into())]);
    let tls = &of_kind(&objects, "PodMonitor")[0]["spec"]["podMetricsEndpoints"][0]["tlsConfig"];
    let uris = json!(["suki://voting/metrics", "suki-scope://default/voting"]);
    assert_eq!(certificate(&objects, &tls["keySecret"]["name"])["spec"]["uris"], uris);
    let hosts = certificate(&objects, &json!("voting-leader-0-0"))["spec"]["dnsNames"].as_array().expect("it has some");
    assert!(hosts.contains(&tls["serverName"]), "{tls}");
}

#[test]
fn deleting_the_data_deletes_certificates_and_then_their_secrets() {
    let (objects, _) = dry_run("recorded", &VOTING, &[]);
    let record = json!({ "data": { "manifest.json": objects[0]["data"]["manifest.json"] } });
    let named = |name: &str| json!({ "metadata": { "name": name } });
    let issued = json!({ "metadata": { "annotations": { "cert-manager.io/certificate-name": "voting-client" } } });
    let answers = [
        ("get configmap voting ", record.to_string()),
        (GET_CERTIFICATES, list(&[named("voting-client"), named("voting-metrics")])),
        ("get podmonitors", list(&[named("voting")])),
        ("get secret voting-client ", issued.to_string()),
        ("get secret voting-metrics ", named("voting-metrics").to_string()),
    ];
    let calls = |flags: &[&str]| {
        let path = stand_in("issued", &answers);
        run(command(&[&["undeploy", "voting"], flags].concat()).env("PATH", &path)).succeeds();
        std::fs::read_to_string(path.join("kubectl.calls")).expect("kubectl was called")
    };
    let retained = calls(&[]);
    assert!(retained.contains("delete podmonitors") && !retained.contains("delete certificates"), "{retained}");
    let deleted = calls(&["--delete-data", "--yes"]);
    let steps = ["label --overwrite secret voting-client ", "delete certificates.cert-manager.io -l", "secrets -l"];
    let positions = steps.map(|step| deleted.find(step).unwrap_or_else(|| panic!("{step:?} is missing in {deleted}")));
    assert!(positions.is_sorted() && !deleted.contains("overwrite secret voting-metrics"), "{deleted}");
}

#[test]
fn prometheus_scrapes_the_gateways() {
    let operator = ("api-resources", "podmonitors.monitoring.coreos.com".into());
    let (objects, _) = dry_run("gateways-monitored", &[&VOTING[..], &["--http"]].concat(), &[issuer("ca"), operator]);
    let (monitor, pod) =
        (&of_kind(&objects, "PodMonitor")[0]["spec"], &of_kind(&objects, "Deployment")[0]["spec"]["template"]);
    let port = &pod["spec"]["containers"][0]["ports"][0]["name"];
    let token = json!({ "credentials": { "name": "voting-http", "key": "SUKI_METRICS_SECRET" } });
    assert_eq!(monitor["podMetricsEndpoints"][1], json!({ "port": port, "path": "/.metrics", "authorization": token }));
    let (labels, choice) = (&pod["metadata"]["labels"], &monitor["selector"]["matchExpressions"][0]);
    assert!(monitor["selector"]["matchLabels"].as_object().expect("labels").iter().all(|(key, it)| labels[key] == *it));
    assert!(choice["values"].as_array().expect("values").contains(&labels[choice["key"].as_str().expect("a key")]));
}
