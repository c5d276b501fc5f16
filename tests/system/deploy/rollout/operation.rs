//! Rollouts that meet other commands, the remains of earlier ones, or their settings.

use super::super::assert_fails;
use super::*;
use crate::support::numbered;
use std::sync::mpsc::channel;

#[test]
fn a_pod_that_an_undo_has_paused_is_not_ready_and_is_replaced_first() {
    let (cluster, (sender, templates)) = (running("undo"), channel());
    cluster.cluster().status = Box::new(move |name, pod| {
        if name == STORE && !runs_process(pod) {
            let _ = sender.send(pod.clone());
        }
        None
    });
    deploy(&cluster, &PLANNED, &[]);
    {
        // This is what `kubectl rollout undo` does.
        let mut cluster = cluster.cluster();
        let set = cluster.find("statefulset", "shop-store-0-0").expect("it exists");
        set["spec"]["template"] = templates.try_recv().expect("it was paused");
        set["status"]["updateRevision"] = json!("undone");
        let set = set.clone();
        cluster.start(&set);
        assert_ne!(cluster.find("pod", STORE).expect("it exists")["status"], ready());
        cluster.replaced.clear();
    }
    assert!(!has_paused(&deploy(&cluster, &PLANNED, &["--env", "A=1"])));
    let groups = replaced(&cluster);
    assert!(groups.len() == 2 && groups[0].contains(&STORE.into()), "{groups:?}");
}

/// Returns a cluster in which a migration was killed, and the state of its service before that.
fn killed_migration(name: &str) -> (StandIn, Service) {
    let cluster = running(name);
    let (before, mut child) = (Service::of(&cluster), stuck_migration(&cluster));
    child.stop(Signal::KILL);
    cluster.shorten_lease();
    (cluster, before)
}

#[test]
fn a_second_writer_is_refused_with_the_name_of_the_first() {
    let cluster = running("writers");
    let mut first = stuck_migration(&cluster);
    let (holder, restarts) = (format!("(process {},", first.id()), replaced(&cluster));
    let refused = [run(&mut deploying(&cluster, &FIRST, &[])), run(&mut cluster.command(&["undeploy", "shop"]))];
    let is_undisturbed = replaced(&cluster) == restarts;
    cluster.cluster().find("pod", STORE).expect("it exists")["status"] = ready();
    assert!(first.wait().success() && is_undisturbed);
    for run in &refused {
        assert_fails(run, 2, &["shop: it is being changed by `suki-opt deploy` of", &holder]);
    }
    assert!(cluster.cluster().find("lease", "shop.suki-opt").is_none());
}

#[test]
fn a_writer_that_has_lost_its_lease_undoes_nothing() {
    let cluster = running("deposed");
    let mut first = stuck_migration(&cluster);
    let taken = {
        let mut cluster = cluster.cluster();
        let lease = cluster.find("lease", "shop.suki-opt").expect("it is held");
        (lease["spec"]["holderIdentity"], lease["metadata"]["resourceVersion"]) = (json!("another"), json!("0"));
        cluster.calls.len()
    };
    let has_noticed = || cluster.cluster().calls[taken..].iter().any(|call| call.starts_with("get lease"));
    wait_until("it tries to renew the Lease", has_noticed);
    first.signal(Signal::INT);
    let said = first.finish().stderr;
    assert!(said.contains("another command has changed shop"), "{said}");
    let is_change = |call: &String| ["apply", "delete", "exec"].iter().any(|verb| call.starts_with(verb));
    assert!(!cluster.cluster().calls[taken..].iter().any(is_change));
}

#[test]
fn a_role_without_leases_is_refused() {
    let cluster = StandIn::new("unlocked");
    let error =
        r#"Error from server (Forbidden): User "a" cannot get resource "leases" in API group "coordination.k8s.io""#;
    cluster.cluster().intercept = Box::new(move |call, _| call.starts_with("get lease").then(|| Err(error.into())));
    fails(&cluster, &FIRST, &[], &["cannot deploy shop", "leases.coordination.k8s.io"]);
    assert!(cluster.cluster().find("statefulset", "shop-store-0-0").is_none());
}

#[test]
fn a_killed_migration_resumes_without_starting_the_previous_version() {
    let (cluster, _) = killed_migration("resumed");
    let new = image(cluster.cluster().find("pod", STORE).expect("it exists")).clone();
    let (sender, images) = channel();
    cluster.cluster().status = Box::new(move |_, pod| {
        let _ = sender.send(image(pod).clone());
        None
    });
    assert!(deploy(&cluster, &PLANNED, &[]).stderr.contains("resuming the interrupted migration"));
    assert!(images.try_iter().all(|image| image == new));
    let state = cluster.volume(STORE).join("store-0-0");
    assert!(state.exists() && !state.join("closed").exists() && cluster.cluster().held.is_empty());
}

#[test]
fn a_resumed_migration_that_fails_is_undone() {
    let (cluster, before) = killed_migration("resumed-in-vain");
    fails(&cluster, &PLANNED, &[], &["resuming", "timed out", "the previous version is running again"]);
    assert_eq!(Service::of(&cluster), before);
}

#[test]
fn omitted_flags_remove_nothing_until_they_are_unset() {
    let cluster = StandIn::new("flags");
    deploy(&cluster, &FIRST, &["--env", "REGION=north", "--env", "COLOR=teal"]);
    let bare = |args: &[&str]| {
        let mut command = cluster.command(&[&["deploy", utf8(&FIRST.executable), "--load", "true"], args].concat());
        run(command.env("SUKI_PLAN", &FIRST.plan))
    };
    let before = Service::of(&cluster);
    let again = bare(&[]);
    assert_fails(&again, 0, &["shop remembers: --env=REGION=.. --env=COLOR=.. --http --without-tls"]);
    assert_eq!(Service::of(&cluster), before);

    assert_eq!(bare(&["--unset", "http", "--unset", "env=REGION"]).code, 0);
    assert_fails(&bare(&[]), 0, &["shop remembers: --env=COLOR=.. --without-tls"]);
    let store = cluster.cluster().find("pod", STORE).expect("it runs").to_string();
    assert!(store.contains("teal") && !store.contains("north"), "{store}");
    assert!(cluster.cluster().find("deployment", "shop-http").is_none());
}

#[test]
fn gateways_and_variables_of_a_release_without_stored_flags_remain() {
    let cluster = StandIn::new("inferred");
    deploy(&cluster, &FIRST, &["--env", "PRICE=$(5)=$$", "--env", "EMPTY="]);
    let before = Service::of(&cluster);
    let forget = |record: &mut Value| record["metadata"]["annotations"]["suki-opt/flags-v1"].take();
    assert!(cluster.cluster().find("configmap", "shop").map(forget).is_some_and(|flags| flags.is_string()));
    let mut bare = cluster.command(&["deploy", utf8(&FIRST.executable), "--load", "true", "--without-tls"]);
    assert_fails(
        &run(bare.env("SUKI_PLAN", &FIRST.plan)),
        0,
        &["shop remembers: --env=EMPTY=.. --env=PRICE=.. --http"],
    );
    assert_eq!(Service::of(&cluster), before);
}

#[test]
fn a_stop_is_predicted_for_another_executable_of_a_service() {
    let (cluster, program) = (StandIn::new("methods"), in_rust("suki-tally"));
    let deploy = |program: &Path, flags: &[&str]| {
        let words = ["deploy", utf8(program), "--name", "tally", "--load", "true", "--without-tls", "--no-stop"];
        run(cluster.command(&words).args(["--plan", "source"]).args(flags))
    };
    assert_fails(&deploy(&program, &[]), 0, &[]);
    let dry_run = ["--dry-run", "--context", "test", "--env", "A=1"];
    assert_fails(&deploy(&program, &dry_run), 0, &["tally keeps running"]);
    assert_fails(&deploy(&numbered(&program, "methods", 1), &dry_run), 1, &["the executable of the service changes"]);
}

#[test]
fn a_stop_is_predicted_and_can_be_refused() {
    let cluster = running("predicted");
    let (before, dry_run) = (Service::of(&cluster), ["--dry-run", "--context", "test"]);
    let stops = ["this upgrade stops shop", "because the process `"];
    assert_fails(&deploy(&cluster, &PLANNED, &dry_run), 0, &stops);
    assert_fails(&deploy(&cluster, &COMPATIBLE, &dry_run), 0, &["shop keeps running"]);
    for flags in [&dry_run[..], &[]] {
        let refused = run(deploying(&cluster, &PLANNED, flags).arg("--no-stop"));
        assert_fails(&refused, 1, &["cannot upgrade shop without stopping it", stops[1]]);
    }
    fails(&cluster, &PLANNED, &["--dry-run", "--no-stop"], &["name the cluster with --context"]);
    assert_eq!(Service::of(&cluster), before);
    assert!(!has_paused(&deploy(&cluster, &COMPATIBLE, &["--no-stop"])));
}

#[test]
fn adding_and_removing_a_filter_rolls_although_it_renames_a_channel() {
    let cluster = running("filtered");
    assert_fails(&deploy(&cluster, &shop(8, false), &["--no-stop"]), 0, &["channel names `orders`, `orders_send`"]);
    assert!(!deploy(&cluster, &FIRST, &["--no-stop"]).stderr.contains("channel names"));
}

#[test]
fn a_stop_that_turns_out_to_be_necessary_is_refused_too() {
    let cluster = running("unpredicted");
    let before = Service::of(&cluster);
    cluster.cluster().find("pod", STORE).expect("it exists")["status"] = waiting("CrashLoopBackOff", 9);
    break_new_pods(&cluster, waiting("CrashLoopBackOff", 3), |name, _| name == STORE);
    let refused = run(&mut deploying(&cluster, &COMPATIBLE, &["--no-stop"]));
    assert_fails(&refused, 1, &["without stopping it, because the processes that were not ready"]);
    assert_eq!(Service::of(&cluster), before);
}
