//! Warnings about flags that only affect planning.

use crate::support::{fresh, suki_opt};

/// The program does not exist, so each command ends after its warnings.
#[test]
fn planning_flags_without_their_feature_name_the_flag_to_use() {
    let data = fresh("caveats-data").display().to_string();
    let cases: [(&[&str], &[&str]); 6] = [
        (&["run", "--http", "0", "--durable", "--tls"], &["add `--data DIR`", "not encrypted"]),
        (&["run", "--gateway"], &["add `--http PORT`"]),
        (&["run", "--http", "0", "--gateway", "--durable", "--data", &data], &[]),
        (&["deploy", "--dry-run", "--gateway"], &["add `--http`"]),
        (&["deploy", "--dry-run", "--tls", "--without-tls"], &["remove `--without-tls`"]),
        (&["deploy", "--dry-run", "--http", "--gateway", "--durable", "--tls"], &[]),
    ];
    for (args, warnings) in cases {
        let said = suki_opt(&[args, &["nowhere.ir"]].concat()).stderr;
        assert!(said.contains("could not read nowhere.ir"), "{args:?}: {said}");
        assert_eq!(said.matches("warning:").count(), warnings.len(), "{args:?}: {said}");
        assert!(warnings.iter().all(|warning| said.contains(warning)), "{args:?}: {said}");
    }
}
