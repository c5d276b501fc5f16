//! Validates the flags of `deploy`. The cluster would reject invalid values only after the build.

use super::Args;
use crate::args::Search;
use crate::input::read;
use crate::problem::Problem;
use crate::service::compiled::Compiled;
use suki_codegen::deploy::Environment;
use suki_deploy::{MIB, bytes};
use suki_runtime_base::exposure::{METRICS_SECRET, PROXY_SECRET, parse_secret};

/// The longest name of an object.
const NAME_MAX: usize = 253;

impl Args {
    /// Checks that the program exists, and that a cluster can accept the flags.
    pub(super) fn check(&self) -> Result<(), Problem> {
        let wrong = |what: String, help: &str| Err(Problem::could_not_run(what).help(help));
        if !Compiled::is_at(&self.file) {
            read::source(&self.file)?;
        } else {
            // These two also describe the machines and the load of an existing plan.
            let (target, profile) = (self.search.target.clone(), self.search.profile.clone());
            // The machines that its plan leaves are for gateways.
            let max_machines = self.search.max_machines.filter(|_| self.http);
            let is_planning = self.search != Search { target, profile, max_machines, ..Search::with(&[]) };
            let flags = [
                (self.autoscale.is_some(), "--autoscale"),
                (self.keep_plan, "--keep-plan"),
                (is_planning, "planning flags"),
            ];
            if let Some((_, flag)) = flags.iter().find(|(is_given, _)| *is_given) {
                let what = format!("cannot use {flag} with {}: a Rust program is already planned", self.file.display());
                return wrong(what, "pass planning flags to `cargo run -- plan`, then deploy again");
            }
        }
        if let Some(image) = &self.image {
            let last = image.rsplit('/').next().unwrap_or_default();
            if let Some((_, tag)) = last.split_once([':', '@']) {
                let help = "omit the tag; `deploy` derives one for each version, so that nodes can tell them apart";
                return wrong(format!("invalid --image: it has the tag `{tag}`"), help);
            }
            let path = image.split_once('/').map_or(image.as_str(), |(_, path)| path);
            let is_allowed = |sign: char| matches!(sign, 'a'..='z' | '0'..='9' | '.' | '_' | '-');
            if path.split('/').any(|word| word.is_empty() || !word.chars().all(is_allowed)) {
                let help = "use lowercase letters, digits, `.`, `_` and `-`, as in `registry.example.com/team/name`";
                return wrong(format!("invalid --image: `{image}` is not an image name"), help);
            }
        }
        if self.load.as_ref().is_some_and(|command| command.trim().is_empty()) {
            return wrong(
                "invalid --load: the command is empty".into(),
                "pass a command, as in `--load \"ctr --namespace k8s.io images import\"`",
            );
        }
        let Some(disk) = bytes(&self.disk) else {
            return wrong(
                format!("invalid --disk: `{}` is not a size", self.disk),
                "use a quantity such as `10Gi` or `500Mi`",
            );
        };
        if disk < MIB {
            return wrong(
                format!("invalid --disk: `{}` is too small, because it is less than 1Mi", self.disk),
                "give a unit, as in `10Gi` or `500Mi`; a plain number counts bytes",
            );
        }
        let issuer = self.cert_manager.as_deref().map(|issuer| issuer.split_once('/').unwrap_or(("Issuer", issuer)));
        if let Some((kind, _)) = issuer.filter(|(kind, _)| !["Issuer", "ClusterIssuer"].contains(kind)) {
            return wrong(
                format!("invalid --cert-manager: unknown issuer kind `{kind}`"),
                "use `NAME` for an issuer in the namespace, or `ClusterIssuer/NAME`",
            );
        }
        if self.name.as_ref().is_some_and(String::is_empty) {
            return wrong("invalid --name: it is empty".into(), "omit --name to name the deployment after the file");
        }
        let named = [
            ("--namespace", self.cluster.namespace.as_deref()),
            ("--volume", self.volume.as_deref()),
            ("--storage-class", self.storage_class.as_deref()),
            ("--cert-manager", issuer.map(|(_, name)| name)),
        ];
        let secrets = self.image_pull_secret.iter().map(|name| ("--image-pull-secret", Some(name.as_str())));
        let secrets = secrets.chain(self.env_from_secret.iter().map(|name| ("--env-from-secret", Some(name.as_str()))));
        match named.into_iter().chain(secrets).find(|(_, name)| name.is_some_and(|name| !is_name(name))) {
            None => Ok(()),
            Some((flag, name)) => wrong(
                format!("invalid {flag}: `{}` is not a Kubernetes name", name.unwrap_or_default()),
                "use lowercase letters, digits, `-` and `.`, with a letter or a digit at both ends",
            ),
        }
    }
}

/// Parses a value of `--env`.
pub(super) fn variable(text: &str) -> Result<(String, String), &'static str> {
    let is_valid = |name: &str| {
        name.starts_with(|first: char| !first.is_ascii_digit())
            && name.chars().all(|it| it.is_ascii_alphanumeric() || it == '_')
    };
    match text.split_once('=') {
        Some((name, _)) if Environment::RESERVED.contains(&name) => Err("`deploy` sets this variable itself"),
        Some((name @ (PROXY_SECRET | METRICS_SECRET), value)) if parse_secret(name, value).is_err() => {
            Err("the secret needs at least 16 ASCII characters without spaces")
        }
        Some((name, value)) if is_valid(name) => Ok((name.into(), value.into())),
        _ => Err("expected a name of letters, digits and `_`, and a value, such as REGION=eu"),
    }
}

/// Parses a value of `--callee`.
pub(super) fn callee(text: &str) -> Result<(String, String), &'static str> {
    let pair = text.split_once('=').filter(|(program, name)| !program.is_empty() && !name.is_empty());
    let expected = "expected a program and the name of its deployment, such as inventory=stock";
    pair.map(|(program, name)| (program.into(), name.into())).ok_or(expected)
}

/// Parses a value of `--memory`.
pub(super) fn mebibytes(text: &str) -> Result<u64, &'static str> {
    let mib = bytes(text).map(|bytes| bytes / MIB).filter(|mib| (1.0..=MIB * 1_024.0).contains(mib));
    mib.map(|mib| mib.ceil() as u64).ok_or("expected a size from 1Mi to 1Pi, such as 512Mi or 4Gi")
}

/// Returns whether `text` is a valid object name.
fn is_name(text: &str) -> bool {
    let is_plain = |letter: char| letter.is_ascii_lowercase() || letter.is_ascii_digit();
    let is_part = |part: &str| {
        part.starts_with(is_plain) && part.ends_with(is_plain) && part.chars().all(|sign| is_plain(sign) || sign == '-')
    };
    text.len() <= NAME_MAX && text.split('.').all(is_part)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_are_those_of_objects() {
        let check = |name: &str, expected: bool| assert_eq!(is_name(name), expected, "{name:?}");
        ["a", "0", "fast-ssd", "a.b-c.d", &"a".repeat(253)].into_iter().for_each(|name| check(name, true));
        ["", "A", "a b", "-a", "a-", "a..b", ".", "a_b", "ä", &"a".repeat(254)]
            .into_iter()
            .for_each(|name| check(name, false));
    }
}
