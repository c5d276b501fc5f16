//! The files for containers, as clusters and engines read them.

use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};
use suki_codegen::deploy::host_name;
use suki_codegen::{Files, Options, Source, Types, rust};

fn generated(name: &str, text: &str) -> Files {
    let (program, diagnostics) = suki_ir::parse(text);
    assert!(diagnostics.iter().all(|diagnostic| !diagnostic.is_error()), "{name}: {diagnostics:?}");
    let types = Types::inferred(&program).expect("nothing in it needs rustc");
    rust(&program, &types, &Options { source: Source { name, text }, library: false })
}

/// The objects for Kubernetes.
fn objects(name: &str, text: &str) -> Vec<Value> {
    let list: Value = serde_json::from_str(&generated(name, text)["deploy/kubernetes.json"]).expect("it is JSON");
    list["items"].as_array().expect("it has items").clone()
}

/// Three members that vote, and a leader with helpers.
const VOTING: &str = include_str!("../../tests/golden/voting.plan.ir");

/// Something that runs: its kind, and what its pods are made of.
fn pods(objects: &[Value]) -> Vec<(&str, &Value)> {
    fn pod(object: &Value) -> Option<(&str, &Value)> {
        match object["kind"].as_str()? {
            "Pod" => Some(("Pod", object)),
            kind if object["spec"]["template"].is_object() => Some((kind, &object["spec"]["template"])),
            _ => None,
        }
    }
    let pods: Vec<_> = objects.iter().filter_map(pod).collect();
    assert!(!pods.is_empty());
    pods
}

/// Counts the pods that the selector of `owner` matches.
fn selected(objects: &[Value], owner: &Value) -> usize {
    let labels = owner["spec"]["selector"]["matchLabels"].as_object().expect("it has labels");
    let matches = |pod: &Value| labels.iter().all(|(key, value)| pod["metadata"]["labels"][key] == *value);
    pods(objects).into_iter().filter(|(_, pod)| matches(pod)).count()
}

fn text<'a>(value: &'a Value, path: &str) -> &'a str {
    value.pointer(path).and_then(Value::as_str).unwrap_or_default()
}

#[test]
fn whoever_loses_its_node_comes_back_elsewhere() {
    for (kind, _) in pods(&objects("voting.ir", VOTING)) {
        assert_ne!(kind, "Pod", "nobody makes it again when its node is gone");
    }
}

#[test]
fn processes_avoid_each_other_and_members_most() {
    let objects = objects("voting.ir", VOTING);
    let terms = |pod: &Value, path: &str| -> Vec<Value> {
        let rules = pod.pointer(&format!("/spec/affinity/{path}")).and_then(Value::as_array).cloned();
        rules.unwrap_or_default()
    };
    let label = |pod: &Value, key: &str| pod["metadata"]["labels"][key].as_str().unwrap_or_default().to_string();
    /// Whether a selector finds a pod.
    fn finds(selector: &Value, pod: &Value) -> bool {
        let labels = &pod["metadata"]["labels"];
        let equal = selector["matchLabels"].as_object().into_iter().flatten().all(|(key, value)| labels[key] == *value);
        equal
            && selector["matchExpressions"].as_array().into_iter().flatten().all(|expression| {
                let is_one = expression["values"]
                    .as_array()
                    .expect("it has values")
                    .contains(&labels[expression["key"].as_str().expect("a key")]);
                is_one == (expression["operator"] == "In")
            })
    }
    let all: Vec<&Value> = pods(&objects).into_iter().map(|(_, pod)| pod).collect();
    let process = |pod: &Value| pod["spec"]["containers"][0]["command"][0].as_str().unwrap_or_default().to_string();
    let mut member_pairs = 0;
    for one in &all {
        assert!(!one.to_string().contains("requiredDuringScheduling"), "one node must suffice");
        let far = terms(one, "podAntiAffinity/preferredDuringSchedulingIgnoredDuringExecution");
        for other in &all {
            let applies =
                |term: &Value| term["topologyKey"] == "kubernetes.io/hostname" && finds(&term["labelSelector"], other);
            let rules = far.iter().filter(|rule| applies(&rule["podAffinityTerm"]));
            let weight: u64 = rules.filter_map(|rule| rule["weight"].as_u64()).sum();
            let [own, its] = [process(one), process(other)];
            let is_one_domain = label(one, "suki-opt/family") == label(other, "suki-opt/family");
            let are_members = own.starts_with("participants") && its.starts_with("participants") && !is_one_domain;
            let shares = label(one, "suki-opt/machine") == label(other, "suki-opt/machine");
            assert!(is_one_domain || !shares, "{own} {its}");
            assert_eq!((weight > 0, weight > 100), (!shares, are_members), "{own} {its}");
            member_pairs += usize::from(are_members);
        }
    }
    let machines: BTreeSet<String> = all.iter().map(|pod| label(pod, "suki-opt/machine")).collect();
    // The four root processes are idle, and each joins a helper.
    assert_eq!((member_pairs, machines.len()), (54, all.len() - 4));
}

#[test]
fn a_root_process_joins_the_first_partition_of_its_member_if_the_plan_says_so() {
    let machines = |attribute: &str| -> Vec<String> {
        let plan = format!(
            "cluster c[2]; external clients; {attribute} helper h of c[2];
             let asked = clients.input::<(MemberId<c>, u64)>(\"in\").demux(c);
             clients.output(\"out\", asked.exchange(h, |x| x.1.clone()));"
        );
        let objects = objects("roots.ir", &plan);
        let label = |(_, pod): (_, &Value)| text(pod, "/metadata/labels/suki-opt~1machine").to_string();
        pods(&objects).into_iter().map(label).collect()
    };
    let apart = machines("");
    assert_eq!(apart.iter().collect::<BTreeSet<_>>().len(), 6);
    assert_eq!(machines("#[with_root]"), [2, 4, 2, 3, 4, 5].map(|process| apart[process].clone()));
}

#[test]
fn another_plan_replaces_what_runs_and_keeps_its_data() {
    let [one, other] = [VOTING, include_str!("../../examples/voting.ir")].map(|text| objects("voting.ir", text));
    assert!(
        one.iter().all(|object| object["kind"] != "PersistentVolumeClaim"),
        "deleting these files deletes the data"
    );
    let leader = |objects: &[Value]| -> Value {
        let all = pods(objects);
        let found = all.iter().find(|(_, pod)| pod["spec"]["containers"][0]["command"][0] == "leader");
        found.expect("there is one").1.clone()
    };
    let [one, other] = [leader(&one), leader(&other)];
    let image = |pod: &Value| text(pod, "/spec/containers/0/image").to_string();
    assert_ne!(image(&one), image(&other), "nothing starts the new programs");
    assert!(image(&one).contains(':'), "without a tag it is always pulled, also where nobody has it but the node");
    assert_eq!(text(&one, "/spec/containers/0/imagePullPolicy"), "IfNotPresent");
    let mounts = one["spec"]["containers"][0]["volumeMounts"].as_array().expect("it has some");
    assert!(mounts.iter().all(|mount| mount.get("subPath").is_none()), "these do not follow their ConfigMap");
}

/// `server` is in both.
const PROGRAM: &str = "process server; external clients;
    let requests = clients.input::<u64>(\"requests\").send(server);
    clients.output(\"replies\", requests);";

#[test]
fn names_are_valid_and_belong_to_one_thing() {
    let unusual = "process Leader; process leader; process _w; process w; external clients;
        let requests = clients.input::<u64>(\"requests\").send(Leader).send(leader).send(_w).send(w);
        clients.output(\"replies\", requests);";
    let long = PROGRAM.replace("server", &"long_name_".repeat(8));
    let mut seen = BTreeMap::new();
    let programs = [
        ("echo.ir", PROGRAM),
        ("lock_service.ir", PROGRAM),
        ("счёт.ir", PROGRAM),
        ("расчёт.ir", PROGRAM),
        ("2pc.ir", PROGRAM),
        ("a.ir", unusual),
        ("b.ir", &long),
    ];
    for (program, source) in programs {
        for object in objects(program, source) {
            let (kind, name) = (text(&object, "/kind").to_string(), text(&object, "/metadata/name").to_string());
            // A set's name becomes part of a label, with eleven letters more.
            let most = if kind == "StatefulSet" { 52 } else { 63 };
            let fits = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit() || c == '-';
            let begins = name.starts_with(|c: char| c.is_ascii_lowercase());
            assert!(begins && !name.ends_with('-') && name.len() <= most && name.chars().all(fits), "{kind} {name:?}");
            let labels = object["metadata"]["labels"].as_object().expect("it has labels");
            assert!(labels.values().all(|label| label.as_str().is_some_and(|label| label.len() <= 63)), "{labels:?}");
            let before = seen.insert((kind.clone(), name.clone()), program);
            assert_eq!(before, None, "{kind} {name} is there twice");
        }
    }
    let composed: Value = serde_json::from_str(&generated("a.ir", unusual)["deploy/compose.json"]).expect("JSON");
    assert_eq!(composed["services"].as_object().expect("it has services").len(), 5, "four processes and a client");
}

#[test]
fn restricted_namespaces_with_quotas_accept_all_pods() {
    let objects = objects("voting.ir", VOTING);
    for (_, pod) in pods(&objects) {
        let (spec, container) = (&pod["spec"], &pod["spec"]["containers"][0]);
        assert_eq!(spec["securityContext"]["runAsNonRoot"], true);
        assert!(spec["securityContext"]["runAsUser"].as_u64() > Some(0), "the image does not say who runs it");
        assert_eq!(spec["securityContext"]["seccompProfile"]["type"], "RuntimeDefault");
        assert_eq!(container["securityContext"]["allowPrivilegeEscalation"], false);
        assert_eq!(container["securityContext"]["capabilities"]["drop"], serde_json::json!(["ALL"]));
        for resource in ["cpu", "memory"] {
            assert!(container["resources"]["requests"][resource].is_string(), "a quota asks for it: {resource}");
        }
    }
}

#[test]
fn programs_get_what_they_wish_for_besides() {
    let source = "#[cpu(0.5)] #[memory_mib(100)] process worker; external clients;
        let requests = clients.input::<u64>(\"requests\").send(worker);
        let answers = requests.through::<(ClientId, u64)>(#[pure] program(\"cat\").cpu(1.5).memory_mib(200));
        clients.output(\"replies\", answers);";
    let objects = objects("calls.ir", source);
    let (_, pod) = pods(&objects)[0];
    let resources = &pod["spec"]["containers"][0]["resources"];
    for words in ["requests", "limits"] {
        assert_eq!(resources[words], serde_json::json!({ "cpu": "2000m", "memory": "300Mi" }), "{words}");
    }
}

#[test]
fn wishes_for_machines_choose_nodes_and_resources() {
    let wishes = "#[machine(\"n2-standard-8\")] #[region(\"us-east1\")] #[cpu(2)] #[memory_mib(512)] process server;";
    let objects = objects("wishes.ir", &PROGRAM.replace("process server;", wishes));
    let (_, pod) = pods(&objects)[0];
    let selected =
        [("node.kubernetes.io/instance-type", "n2-standard-8"), ("topology.kubernetes.io/region", "us-east1")];
    assert_eq!(pod["spec"]["nodeSelector"], selected.into_iter().collect::<Value>());
    let zone = |name: &str| {
        let text = PROGRAM.replace("process server;", &format!("#[region({name:?})] process server;"));
        pods(&self::objects("wishes.ir", &text))[0].1["spec"]["nodeSelector"]["topology.kubernetes.io/zone"].clone()
    };
    assert_eq!(["us-east1-b", "us-east-1a"].map(zone), ["us-east1-b", "us-east-1a"]);
    assert!(["us-east-1", "eastus", "here"].iter().all(|region| zone(region).is_null()));
    let resources = &pod["spec"]["containers"][0]["resources"];
    let expected = serde_json::json!({ "cpu": "2000m", "memory": "512Mi" });
    assert_eq!((&resources["requests"], &resources["limits"]), (&expected, &expected));
}

#[test]
fn one_member_that_is_away_takes_nobody_out_of_service() {
    let objects = objects("voting.ir", VOTING);
    for (_, pod) in pods(&objects) {
        let path = text(pod, "/spec/containers/0/readinessProbe/httpGet/path");
        // `/health` is for those who want all peers connected.
        assert_eq!(path, "/ready");
    }
    let budgets: Vec<&Value> = objects.iter().filter(|object| object["kind"] == "PodDisruptionBudget").collect();
    assert_eq!(budgets.len(), 1, "the participants are a cluster");
    assert_ne!(budgets[0]["metadata"]["name"], "voting-participants", "a released budget cannot be updated");
    // The helpers count too.
    assert_eq!((selected(&objects, budgets[0]), &budgets[0]["spec"]["minAvailable"]), (9, &Value::from(8)));
}

#[test]
fn each_instance_has_an_address_that_leads_to_it() {
    let objects = objects("voting.ir", VOTING);
    let addresses = objects.iter().find(|object| object["kind"] == "ConfigMap").expect("there is one");
    let members = text(addresses, "/data/membership.toml");
    let service = objects.iter().find(|object| object["kind"] == "Service").expect("there is one");
    assert_eq!(service["spec"]["publishNotReadyAddresses"], true, "peers are looked for before all are ready");
    let mut hosts = BTreeSet::new();
    for set in objects.iter().filter(|object| object["kind"] == "StatefulSet") {
        assert_eq!(set["spec"]["serviceName"], service["metadata"]["name"]);
        let host = format!("{}-0.{}:7000", text(set, "/metadata/name"), text(service, "/metadata/name"));
        assert!(members.contains(&format!("= \"{host}\"\n")), "{host} is not in\n{members}");
        assert!(hosts.insert(host));
        assert_eq!(selected(&objects, set), 1, "a set has its own pods alone");
    }
    assert_eq!(members.lines().count(), hosts.len() + 1);
}

#[test]
fn static_files_use_tls_with_the_secrets_that_their_script_stores() {
    let files = generated("voting.ir", VOTING);
    let uses_tls = |command: &Value| command.as_array().is_some_and(|words| words.contains(&"--tls".into()));
    let composed: Value = serde_json::from_str(&files["deploy/compose.json"]).expect("it is JSON");
    assert!(composed["services"].as_object().expect("it has services").values().all(|it| uses_tls(&it["command"])));
    let objects = objects("voting.ir", VOTING);
    assert!(objects.iter().any(|object| object["kind"] == "NetworkPolicy"));
    let script = &files["deploy/secrets.sh"];
    for (_, pod) in pods(&objects) {
        assert!(uses_tls(&pod["spec"]["containers"][0]["command"]));
        let secret = text(pod, "/spec/volumes/1/secret/secretName");
        assert!(script.contains(&format!("\n{secret} ")), "{secret} is not in\n{script}");
    }
    assert!(script.contains("\nvoting-leader-0-0 leader-0-0\n"), "{script}");
}

#[test]
fn one_image_is_built_once() {
    let composed: Value = serde_json::from_str(&generated("voting.ir", VOTING)["deploy/compose.json"]).expect("JSON");
    let services = composed["services"].as_object().expect("it has services");
    let built = services.values().filter(|service| service.get("build").is_some());
    assert_eq!(built.count(), 1, "builds that export one name at once fail");
    for service in services.values().filter(|service| service.get("build").is_none()) {
        assert_eq!(service["pull_policy"], "never", "it is nowhere to be pulled from");
    }
}

#[test]
fn plain_names_stay_and_others_differ() {
    assert_eq!(host_name("two_pc", 63), "two-pc");
    assert_eq!(host_name("proposers_helper_1_2", 52), "proposers-helper-1-2");
    let long = "a".repeat(80);
    let all = ["Leader", "leader_", "_leader", "leader", "lEader", "счёт", "расчёт", "2pc", "", "a__b", "a_b", &long];
    let names: BTreeSet<String> = all.iter().map(|name| host_name(name, 52)).collect();
    assert_eq!(names.len(), all.len(), "{names:?}");
}

#[test]
fn a_unit_starts_the_process_that_it_is_named_after() {
    let unit = &generated("paxos.ir", VOTING)["deploy/instance@.service"];
    let line = unit.lines().find_map(|line| line.strip_prefix("ExecStart=")).expect("it starts something");
    // As systemd reads it for `paxos@leader_helper-0-1`.
    let line = line.replace("%I", "leader_helper/0/1").replace("%i", "leader_helper-0-1").replace("$$", "$");
    let script = line.strip_prefix("/bin/sh -c '").and_then(|line| line.strip_suffix('\'')).expect("it is a script");
    let variables = unit.lines().filter_map(|line| line.strip_prefix("Environment=")?.split_once('='));
    let script = script.replace("exec ", "echo ");
    let ended = std::process::Command::new("/bin/sh").args(["-c", &script]).envs(variables).output();
    let expected = "/usr/local/lib/paxos/leader_helper --member 0 --part 1 --membership /etc/paxos/membership.toml \
        --listen * --tls /etc/paxos/tls/leader_helper-0-1 --data /var/lib/paxos --durable yes --admin unix:admin\n";
    assert_eq!(String::from_utf8_lossy(&ended.expect("there is a shell").stdout), expected);
}

/// systemd removes a runtime directory at every stop, and with it the rows that a sink has written to a relative path.
#[test]
fn a_unit_works_in_a_directory_that_survives_restarts() {
    let unit = &generated("paxos.ir", VOTING)["deploy/instance@.service"];
    let setting = |name: &str| unit.lines().find_map(|line| line.strip_prefix(name)).expect("it is set");
    let mut persistent = setting("StateDirectory=").split(' ').map(|name| format!("/var/lib/{name}"));
    assert!(persistent.any(|path| path == setting("WorkingDirectory=")), "{unit}");
}

#[test]
fn processes_restart_after_repeated_failures_and_survive_a_killed_snapshot() {
    let files = generated("a.ir", &format!("#[durable] {PROGRAM}"));
    let (unit, service) = files["deploy/instance@.service"].split_once("[Service]").expect("it has both sections");
    assert!(unit.contains("\nStartLimitIntervalSec=0\n") && service.contains("\nOOMPolicy=continue\n"));
    assert!(service.contains("\nKillMode=mixed\n"));
    let composed: Value = serde_json::from_str(&files["deploy/compose.json"]).expect("it is JSON");
    let server = &composed["services"]["server-0-0"];
    assert_eq!([&server["restart"], &server["stop_grace_period"]], ["unless-stopped", "300s"]);
}

#[test]
fn the_build_context_has_all_sources_and_no_state_or_keys() {
    for location in ["data", "tls", "at", "target"] {
        let files = generated("a.ir", &PROGRAM.replace("server", location));
        // The last pattern that matches a path or one of its parents decides.
        let is_ignored = |path: &str| {
            let matches = |line: &&str| std::path::Path::new(path).starts_with(line.trim_start_matches('!'));
            files["deploy/Dockerfile.dockerignore"].lines().rfind(matches).is_some_and(|line| !line.starts_with('!'))
        };
        assert!(files.contains_key(&format!("{location}/Cargo.toml")));
        assert_eq!(files.keys().find(|path| is_ignored(path)), None);
        assert!(["tls/ca/ca.key", "data/leader-0-0/state", "target/release/client"].into_iter().all(is_ignored));
    }
}
