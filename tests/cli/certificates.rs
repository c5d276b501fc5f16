//! `suki-opt certificates`: files that only their owner reads, for everybody who needs one.

use crate::support::{command, empty_folder, root, run, suki_opt};
use harness::write;
use std::collections::BTreeMap;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

/// All files below a folder except `.gitignore`, with their text and mode.
fn files(folder: &Path) -> BTreeMap<PathBuf, (String, u32)> {
    let mut found = BTreeMap::new();
    for entry in std::fs::read_dir(folder).expect("it is there").flatten() {
        let (path, mode) = (entry.path(), entry.metadata().expect("it is there").permissions().mode() & 0o777);
        if path.is_dir() {
            assert_eq!(mode, 0o700, "{path:?}");
            found.extend(files(&path));
        } else if !path.ends_with(".gitignore") {
            found.insert(path.clone(), (std::fs::read_to_string(&path).expect("it is text"), mode));
        }
    }
    found
}

#[test]
fn everybody_has_a_certificate_and_keys_are_kept_secret() {
    let out = empty_folder("certificates");
    let args = ["certificates", "examples/voting.ir", "--out", out.to_str().expect("it is UTF-8")];
    let names =
        ["suki://voting/leader/0/0", "suki://voting/participants/2/0", "suki://voting/client", "suki://voting/metrics"];
    let made = suki_opt(&args).succeeds_quietly().prints(0, &names);
    let first = files(&out);
    assert!(first.contains_key(&out.join("participants-2-0/tls.key")), "{:?}", first.keys());
    let renewed = suki_opt(&args);
    assert!(renewed.code == 0 && renewed.stdout.starts_with("Renewed"), "{renewed:?}");
    let second = files(&out);
    assert!(first.keys().eq(second.keys()));
    for (path, (text, mode)) in &second {
        assert_eq!(*mode, 0o600, "{path:?}");
        // The authority stays, and so whoever has the old certificates is still let in.
        let is_authority = path.ends_with("ca.crt") || path.ends_with("ca.key");
        assert_eq!(first[path].0 == *text, is_authority, "{path:?}");
        let secret = text.lines().nth(1).expect("it is PEM");
        assert!(!made.stdout.contains(secret) && !renewed.stdout.contains(secret), "{path:?} is shown");
    }
}

#[test]
fn git_ignores_the_keys_and_nothing_else() {
    let project = empty_folder("certificates-ignored");
    write(project.join("notes.txt"), "");
    let ignored = |out: &str| {
        let program = root().join("examples/voting.ir").display().to_string();
        run(command(&["certificates", &program, "--out", out]).current_dir(&project)).succeeds_quietly();
        std::fs::read_to_string(project.join(out).join(".gitignore")).expect("it was written")
    };
    assert_eq!(ignored("tls"), "*\n");
    assert!(!project.join("tls/client/.gitignore").exists(), "it would become a key of a Secret");
    let beside_notes = ignored(".");
    assert!(beside_notes.contains("/ca\n/client\n") && !beside_notes.contains('*'), "{beside_notes}");
}

#[test]
fn what_cannot_be_used_is_said() {
    let out = empty_folder("certificates-wrong");
    let check = |args: &[&str], expect: &str| {
        run(command(&[&["certificates"], args].concat()).current_dir(&out)).exits(2, expect);
    };
    let program = &root().join("examples/voting.ir").display().to_string();
    check(&["nowhere.ir"], "could not read nowhere.ir: no such file");
    check(&["."], "could not read ./manifest.json: no such file");
    check(&[program, "--days", "0"], "--days");
    write(out.join("file"), "");
    check(&[program, "--out", "file"], "could not");
    write(out.join("tls/ca/ca.key"), "secret");
    check(&[program], "authority in tls/ca: ca.crt: no such file");
    write(out.join("tls/ca/ca.crt"), "certificate");
    check(&[program], "remove tls/ca to create a new authority");
}

#[test]
fn the_validity_is_limited_by_the_authority() {
    let out = empty_folder("certificates-capped");
    let key = rcgen::KeyPair::generate().expect("a key");
    write(out.join("ca/ca.key"), key.serialize_pem());
    let issue = |expires_in_days: u64| {
        let mut params = rcgen::CertificateParams::default();
        let now = std::time::UNIX_EPOCH.elapsed().expect("the clock is set");
        params.not_after =
            rcgen::date_time_ymd(1970, 1, 1) + now + std::time::Duration::from_secs(expires_in_days * 86_400);
        let certificate = params.self_signed(&key).expect("it is valid").pem();
        write(out.join("ca/ca.crt"), certificate);
        suki_opt(&["certificates", "examples/voting.ir", "--out", out.to_str().expect("it is UTF-8")])
    };
    let capped = issue(30);
    assert!(capped.stderr.contains("valid for only 30 days") && capped.stdout.contains("for 30 days"), "{capped:?}");
    issue(0).exits(2, "it has expired");
}
