//! Rollouts that meet other commands, the remains of earlier ones, or their settings.

use super::*;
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
