//! A data directory of release 0.1.1 adopts `#[rejoin]`, and is resized.
//!
//! The release has written `released/data` for `accounts.ir` without the attributes, under a plan with helpers.

use super::cluster::{Cluster, Program};
use crate::support::{root, scratch};
use serde_json::json;
use std::process::Command;

#[test]
#[ignore = "slow: builds a program"]
fn a_directory_of_the_release_is_resized_and_outlives_its_founders() {
    let stored = root().join("tests/system/members/released");
    let text = std::fs::read_to_string(stored.join("accounts.ir")).expect("it is there");
    // The upgrade also shows that `redirect` compiles without `drive`.
    let file = scratch("released_accounts.ir", text.replace("drive(", "// drive("));
    let mut service = Cluster::new(Program::Ir(file.clone()));
    assert!(Command::new("cp").arg("-r").arg(stored.join("data")).arg(&service.data).status().expect("a cp").success());
    service.ok(&format!("upgrade DIR {} --plan source --build dev", file.display()));
    service.ok(&format!("backup DIR {}", service.folder.join("backup").display()));
    std::fs::write(file, text).expect("it is ours");
    service.start();
    let history =
        |account: &str, add: Option<i64>| service.call(&json!({ "account": account, "add": add }))["value"].take();
    let mut added = vec![2];
    let mut change = |line: String| {
        service.ok(&format!("member {line}"));
        added.push(added.len() as i64);
        assert_eq!(history("é", added.last().copied()), json!(added), "{line}");
        assert_eq!(history("", None), json!([1, i64::MIN, i64::MAX]), "{line}");
        assert_eq!([history("a b", None), history("A", None)], [json!([5, -100]), json!([6, -101])], "{line}");
    };
    for cluster in ["acceptors", "replicas"] {
        change(format!("scale DIR {cluster}=5"));
        (0..3).for_each(|slot| change(format!("replace DIR {cluster}/{slot}")));
        change(format!("scale DIR {cluster}=3"));
    }
    // No majority of the proposers or replicas is needed.
    for lost in [["proposers/0", "proposers/1"], ["replicas/0", "replicas/1"]] {
        for member in lost {
            service.unmount(&format!("{}-0", member.replace('/', "-")));
        }
        lost.into_iter().for_each(|member| change(format!("replace DIR {member}")));
    }
}
