//! Services that have epochs, use files, or ask another program.

use super::stand_in::StandIn;
use super::{Cluster, assert_fails, post, post_to};
use crate::support::{in_rust, numbered, root, run, utf8, version};
use serde_json::json;
use std::path::Path;

#[test]
fn the_state_of_a_service_with_files_is_never_copied() {
    let stand_in = StandIn::new("files");
    let claim = json!({ "kind": "PersistentVolumeClaim", "metadata": { "name": "files" }, "spec": { "accessModes": ["ReadWriteMany"] } });
    stand_in.cluster().objects.push(claim);
    let deploy = |number| {
        let flags = ["--name", "shop", "--volume", "files", "--without-tls", "--load", "true"];
        run(stand_in.command(&["deploy", utf8(&version("files", number))]).args(flags))
    };
    deploy(1).succeeds();
    assert_fails(&deploy(2), 2, &["cannot upgrade shop", "`files`", "the previous version is still running"]);
    let mut backup = stand_in.command(&["backup", "--deployed", "shop", utf8(&stand_in.dir.join("backup"))]);
    assert_fails(&run(&mut backup), 2, &["cannot back up shop"]);
}

#[test]
#[ignore = "slow: needs a Kubernetes cluster"]
fn the_cart_reserves_each_item_once_at_the_inventory_on_kubernetes() {
    let cluster = Cluster::new("cart");
    let [cart, inventory] = ["cart", "inventory"].map(|name| root().join(format!("examples/ask/{name}.ir")));
    let flags = |callee| vec!["--plan", "source", "--http", "--callee", callee];
    let mut serials = 0..;
    let mut check_out = || {
        let receipt = post_to(&cluster.gateway(), "checkout", &json!({ "items": ["tea"] })).expect("it serves");
        assert_eq!(receipt["lines"], json!([["tea", { "Reserved": serials.next() }]]));
    };
    cluster.deploy(&inventory, &["--name", "stock", "--max-machines", "3"]);
    let plain = [flags("inventory=stock"), vec!["--without-tls"]].concat();
    assert_fails(&cluster.try_deploy(&cart, &plain), 2, &["stock requires TLS"]);
    cluster.deploy(&cart, &flags("inventory=stock"));
    check_out();
    assert_fails(&cluster.try_deploy(&cart, &flags("inventory=cart")), 2, &["cart is another program"]);

    cluster.kubectl(&["delete", "pods", "-l", "app.kubernetes.io/name=stock"]);
    assert_eq!(cluster.suki_opt(&["undeploy", "cart"]).code, 0);
    cluster.deploy(&cart, &flags("inventory=stock"));
    check_out();
}

#[test]
#[ignore = "slow: needs a Kubernetes cluster"]
fn a_service_with_epochs_keeps_its_state_in_an_upgrade_on_kubernetes() {
    let (cluster, first) = (Cluster::new("atoms"), in_rust("suki-epochs"));
    let deploy = |program: &Path| {
        let flags = ["--without-tls", "--http", "--env", "EXAMPLE=cart"];
        run(cluster.command(program, &flags).env("EXAMPLE", "cart")).succeeds();
    };
    deploy(&first);
    let gateway = cluster.gateway();
    let is_refused = |user: u64| {
        let request = |op| post(&gateway, &json!({ "user": user, "op": op })).expect("it serves");
        request(json!({ "Add": 7 }));
        request(json!("Checkout"))["refused"] == true
    };
    // The stock has 100 items.
    assert!(!(0..99).any(is_refused));
    let before = cluster.generations();
    deploy(&numbered(&first, "atoms", 2));
    assert_ne!(cluster.generations(), before);
    assert_eq!([99, 100].map(is_refused), [false, true]);
}
