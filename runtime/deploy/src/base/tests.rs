use super::*;
use suki_codegen::deploy::Certificates;

/// A leader and three members, all with helpers.
const VOTING: &str = include_str!("../../../../tests/golden/voting.plan.ir");

fn manifest() -> Manifest {
    suki_codegen::compiled_manifest(&suki_ir::parse(VOTING).0, suki_codegen::Source { name: "v.ir", text: VOTING })
}

/// Returns the objects of a base with gateways and cert-manager, whose patches have the effect of `patch`.
fn patched(patch: impl Fn(&mut Value)) -> Vec<Value> {
    let manifest = manifest();
    let mut base = Base::new(Deployment::new("v", "v:1"));
    base.deployment.gateway = Some(("gateway".into(), 2));
    base.deployment.certificates = Certificates::Issuer { kind: "Issuer".into(), name: "ca".into() };
    let generated = base.patchable(&manifest);
    let mut changed = generated.clone();
    changed.iter_mut().for_each(patch);
    base.patches = Patches::between(&generated, changed).expect("they are allowed");
    base.objects(&base.deployment, &manifest)
}

fn first<'a>(objects: &'a [Value], kind: &str) -> &'a Value {
    objects.iter().find(|object| object["kind"] == kind).expect("there is one")
}

#[test]
fn a_draft_selects_no_pod_and_has_its_own_secret_and_scope() {
    let objects = patched(|_| {});
    assert!(first(&objects, "PodDisruptionBudget")["spec"]["selector"]["matchLabels"]["suki-opt/draft"].is_string());
    let certificate = first(&objects, "Certificate");
    assert_eq!(certificate["spec"]["secretName"], format!("{}.draft", crate::name_of(certificate)));
    assert_eq!(certificate["spec"]["uris"][1], "suki-scope://default/v.draft");
}

/// Returns the object that the Job writes for a draft of the base.
fn activated(mut object: Value) -> Option<Value> {
    object["metadata"]["name"] = json!(format!("{}.draft", crate::name_of(&object)));
    draft::activate(&object, "suki-scope://production/v")
}

#[test]
fn only_the_real_budget_requires_pods() {
    let manifest = manifest();
    let required = |budget: Value| budget["spec"]["minAvailable"].clone();
    let draft = first(&patched(|_| {}), "PodDisruptionBudget").clone();
    assert_eq!(draft["spec"].get("minAvailable"), Some(&Value::Null));
    let generated = required(Deployment::new("v", "v:1").budgets(&manifest).remove(0));
    assert_eq!(activated(draft.clone()).map(required), Some(generated));
    for (field, expected) in [("minAvailable", json!(0)), ("maxUnavailable", Value::Null)] {
        let mut draft = draft.clone();
        draft["spec"][field] = json!(0);
        assert_eq!(activated(draft).map(required), Some(expected), "an overlay has set {field}");
    }
}

#[test]
fn a_draft_with_a_replaced_selector_or_secret_is_refused() {
    let check = |kind: &str, field: &str, value: Value| {
        let mut object = first(&patched(|_| {}), kind).clone();
        object["spec"][field] = value;
        assert_eq!(activated(object), None);
    };
    check("PodDisruptionBudget", "selector", json!({ "matchLabels": { "team": "a" } }));
    check("Certificate", "secretName", json!("ours"));
}

#[test]
fn a_base_retains_the_gateways_of_the_one_that_it_replaces() {
    let (dir, manifest) = (tempfile::tempdir().expect("a directory"), manifest());
    let write = |pods| {
        let base = Base::new(Deployment { gateway: Some(("gateway".into(), pods)), ..Deployment::new("v", "v:1") });
        base.write(&manifest, None, dir.path()).expect("it is written");
        gateways(&read_objects(dir.path())?)
    };
    assert_eq!([3, 5, 2].map(write), [3, 5, 5].map(Some));
}

#[test]
fn nothing_that_the_running_version_needs_is_pruned() {
    for mut object in patched(|_| {}).into_iter().filter(|object| objects::component(object) != "rollout") {
        if draft::is_deferred(&object) {
            object = activated(object).expect("it is unchanged");
        }
        let (id, annotations) = (objects::id(&object), &object["metadata"]["annotations"]);
        assert_eq!(annotations["argocd.argoproj.io/sync-options"], "Prune=false", "{id}");
        assert_eq!(annotations["kustomize.toolkit.fluxcd.io/prune"], "disabled", "{id}");
    }
}

#[test]
fn patched_sync_options_are_retained() {
    let objects = patched(|object| object["metadata"]["annotations"][SYNC_OPTIONS] = json!("Delete=false"));
    assert_eq!(objects[0]["metadata"]["annotations"][SYNC_OPTIONS], "Delete=false,Prune=false");
}

#[test]
fn the_deadline_of_the_job_counts_fault_domains() {
    assert_eq!(first(&patched(|_| {}), "Job")["spec"]["activeDeadlineSeconds"], (20 + 4 * 10) * 60);
}

#[test]
fn the_job_inherits_the_priority_and_sufficient_limits() {
    let check = |limits: Value, expected: Value| {
        let objects = patched(|object| {
            if is_set(object) {
                let pod = &mut object["spec"]["template"]["spec"];
                (pod["priorityClassName"], pod["containers"][0]["resources"]["limits"]) =
                    (json!("high"), limits.clone());
            }
        });
        let job = first(&objects, "Job");
        assert_eq!(job["spec"]["template"]["spec"]["priorityClassName"], "high");
        assert_eq!(container(job)["resources"]["limits"], expected);
    };
    check(json!({}), json!({}));
    check(json!({ "memory": "1Gi" }), json!({ "memory": "1Gi" }));
    check(json!({ "cpu": 2, "memory": "32Mi" }), json!({ "cpu": 2, "memory": "512Mi" }));
    check(json!({ "cpu": "20m", "memory": "2e9" }), json!({ "cpu": "500m", "memory": "2e9" }));
}

#[test]
fn patches_reach_the_job_but_not_its_account() {
    let objects = patched(|object| {
        if object["kind"] == "Job" {
            object["spec"]["activeDeadlineSeconds"] = json!(7);
            object["spec"]["template"]["spec"]["serviceAccountName"] = json!("ours");
        }
    });
    let job = first(&objects, "Job");
    assert_eq!(job["spec"]["activeDeadlineSeconds"], 7);
    assert_eq!(job["spec"]["template"]["spec"]["serviceAccountName"], "v-rollout");
    let settings = container(job)["env"][0]["value"].as_str().expect("it is set");
    assert_eq!(job["metadata"]["name"], serde_json::from_str::<Base>(settings).expect("it is valid").job_name());
}

#[test]
fn the_init_container_has_limits_without_a_patch() {
    let objects = patched(|_| {});
    for kind in ["StatefulSet", "Deployment"] {
        let gate = &first(&objects, kind)["spec"]["template"]["spec"]["initContainers"][0];
        assert_eq!(gate["resources"]["limits"], json!({ "cpu": "200m", "memory": "64Mi" }));
    }
}

#[test]
fn the_job_computes_the_version_of_its_base() {
    let mut base = Base::new(Deployment::new("store", "store:1"));
    let first = base.version();
    base.deployment.environment.variables.insert("A".into(), "$(B)".into());
    let read: Base = serde_json::from_str(&json!(base).to_string()).expect("it is valid");
    assert!(read.version() == base.version() && base.version() != first);
}

#[test]
fn only_a_base_is_overwritten() {
    let parent = tempfile::tempdir().expect("a directory");
    let dir = parent.path().join("base");
    assert!(Base::check_directory(&dir).is_ok());
    std::fs::create_dir_all(&dir).expect("a directory");
    for (text, is_allowed) in [("resources: []\n", false), (MARKER, true), (&MARKER.replace('\n', "\r\n"), true)] {
        std::fs::write(dir.join(KUSTOMIZATION), text).expect("a file");
        assert_eq!(Base::check_directory(&dir).is_ok(), is_allowed, "{text}");
    }
}
