//! Builds the commands that messages advise, for the service on which this command works.
//!
//! Errors of the libraries do not carry the arguments of the command, and become messages wherever `?` converts them. Each command
//! therefore [`record`]s its subject once it knows it.

use std::path::{Path, PathBuf};
use std::sync::{LazyLock, Mutex, MutexGuard, PoisonError};
use suki_supervisor::{CommandLine, DELEGATED_VARIABLE};

static SUBJECT: LazyLock<Mutex<Subject>> = LazyLock::new(Mutex::default);

/// The target of the running command. A field is empty until the command has recorded it.
#[derive(Debug, Default)]
pub struct Subject {
    /// The kubectl context.
    pub context: Option<String>,
    /// The Kubernetes namespace.
    pub namespace: Option<String>,
    /// The name of the deployment.
    pub deployment: Option<String>,
    /// The data directory.
    pub data: Option<PathBuf>,
    /// The hosts that have the data directory, unless this one has it.
    pub hosts: Vec<String>,
    /// The program.
    pub file: Option<PathBuf>,
}

fn subject() -> MutexGuard<'static, Subject> {
    SUBJECT.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Adds facts to the subject of this command.
pub fn record(change: impl FnOnce(&mut Subject)) {
    change(&mut subject());
}

/// Records the data directory and the program of a command that works on this host.
pub fn record_paths(data: Option<&Path>, file: Option<&Path>) {
    record(|subject| {
        subject.data = data.map(Into::into);
        subject.file = file.map(Into::into);
    });
}

/// Returns a command of `suki-opt` for the subject. These placeholders in the `template` are replaced if their values are known:
///
/// - `FILE` by the program, and `DIR` by the data directory on this host;
/// - `NAME` by the name of the deployment;
/// - `SERVICE` by the data directory, or by `--deployed NAME`.
pub fn suki_opt(template: &'static str) -> CommandLine {
    subject().suki_opt(template)
}

/// Returns a command of `kubectl` or `suki-opt` that selects the context and the namespace of the subject.
pub fn in_cluster(words: &'static str) -> CommandLine {
    subject().in_cluster(CommandLine::new(words))
}

/// Returns a command of `kubectl` that selects the context of the subject, but no namespace.
pub fn in_context(words: &'static str) -> CommandLine {
    CommandLine::new(words).in_cluster(subject().context.as_deref(), None)
}

impl Subject {
    fn in_cluster(&self, line: CommandLine) -> CommandLine {
        line.in_cluster(self.context.as_deref(), self.namespace.as_deref())
    }

    fn suki_opt(&self, template: &'static str) -> CommandLine {
        // A Rust program names itself, and standard input has no name.
        let is_named = |file: &&Path| *file != Path::new("-") && std::env::var_os(DELEGATED_VARIABLE).is_none();
        let file = self.file.as_deref().filter(is_named);
        // Of the advised commands, only this one reaches other hosts.
        let hosts = if template.starts_with("member list ") { &self.hosts[..] } else { &[] };
        let data = self.data.as_deref().filter(|_| hosts.len() == self.hosts.len());
        let fill = |line: CommandLine, placeholder, value: Option<&Path>| match value {
            Some(value) => line.arg(value),
            None => line.words(placeholder),
        };
        let add = |line: CommandLine, word: &'static str| match (word, &self.deployment) {
            ("FILE", _) => fill(line, "FILE", file),
            ("NAME", name) => self.in_cluster(fill(line, "NAME", name.as_deref().map(Path::new))),
            ("SERVICE", Some(name)) => self.in_cluster(line.flag("--deployed", name)),
            ("SERVICE" | "DIR", _) => fill(line, "DIR", data),
            _ => line.words(word),
        };
        let line = template.split(' ').fold(CommandLine::new("suki-opt"), add);
        let line = hosts.iter().fold(line, |line, host| line.flag("--host", host));
        if !template.starts_with("deploy ") {
            return line;
        }
        self.in_cluster(self.deployment.iter().fold(line, |line, name| line.flag("--name", name)))
    }
}

#[cfg(test)]
mod tests {
    use super::Subject;

    #[track_caller]
    fn check(subject: &Subject, template: &'static str, expected: &str) {
        assert_eq!(subject.suki_opt(template).to_string(), format!("suki-opt {expected}"));
    }

    #[test]
    fn advice_repeats_the_paths() {
        let local = Subject { data: Some("my data".into()), file: Some("it's.ir".into()), ..Subject::default() };
        check(&local, "upgrade DIR FILE", r"upgrade 'my data' 'it'\''s.ir'");
        check(&local, "quarantine list SERVICE", "quarantine list 'my data'");
        check(&Subject::default(), "upgrade DIR FILE", "upgrade DIR FILE");
    }

    #[test]
    fn a_directory_on_other_hosts_is_named_only_with_them() {
        let remote = Subject { data: Some("/d".into()), hosts: vec!["a".into(), "me@b".into()], ..Subject::default() };
        check(&remote, "member list SERVICE", "member list /d --host a --host me@b");
        check(&remote, "state DIR", "state DIR");
    }

    #[test]
    fn advice_repeats_the_deployment_and_its_cluster() {
        let deployed = Subject {
            context: Some("my test".into()),
            namespace: Some("shop".into()),
            deployment: Some("kvs".into()),
            ..Subject::default()
        };
        let cluster = "--context 'my test' --namespace shop";
        check(&deployed, "member list SERVICE", &format!("member list --deployed kvs {cluster}"));
        check(&deployed, "status NAME", &format!("status kvs {cluster}"));
        check(&deployed, "deploy FILE", &format!("deploy FILE --name kvs {cluster}"));
    }
}
