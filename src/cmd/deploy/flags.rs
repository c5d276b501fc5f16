//! Flags that no cluster could accept: it would refuse them only when everything is built.

use super::{Args, volumes};
use crate::args::Search;
use crate::cmd::compiled::Compiled;
use crate::cmd::read;
use crate::problem::Problem;

/// The longest name of an object.
const NAME_MAX: usize = 253;

impl Args {
    /// Whether a cluster can accept what the flags say, and there is a program.
    pub(super) fn check(&self) -> Result<(), Problem> {
        let wrong = |what: String, help: &str| Err(Problem::could_not_run(what).help(help));
        if !Compiled::is_at(&self.file) {
            read::source(&self.file)?;
        } else {
            let is_planning = self.search != Search::with(&[]);
            let flags = [(self.autoscale.is_some(), "--autoscale"), (is_planning, "flags for planning")];
            if let Some((_, flag)) = flags.iter().find(|(is_given, _)| *is_given) {
                let what =
                    format!("{flag}: not for {}, a program in Rust that is planned already", self.file.display());
                return wrong(what, "`cargo run -- plan`, with such flags, makes another plan for it");
            }
        }
        if let Some(image) = &self.image {
            let last = image.rsplit('/').next().unwrap_or_default();
            if let Some((_, tag)) = last.split_once([':', '@']) {
                let help = "each version of the program gets one of its own, so that nodes know them apart";
                return wrong(format!("--image: leave out the tag `{tag}`"), help);
            }
            let path = image.split_once('/').map_or(image.as_str(), |(_, path)| path);
            let is_allowed = |sign: char| matches!(sign, 'a'..='z' | '0'..='9' | '.' | '_' | '-');
            if path.split('/').any(|word| word.is_empty() || !word.chars().all(is_allowed)) {
                let help = "small letters, digits, `.`, `_` and `-`, as in `registry.example.com/team/name`";
                return wrong(format!("--image: no image can be called `{image}`"), help);
            }
        }
        if self.load.as_ref().is_some_and(|command| command.trim().is_empty()) {
            return wrong(
                "--load: there is no command".into(),
                "as in `--load \"ctr --namespace k8s.io images import\"`",
            );
        }
        if !volumes::is_size(&self.disk) {
            return wrong(format!("--disk: `{}` is no size", self.disk), "write it like `10Gi` or `500Mi`");
        }
        let issuer = self.cert_manager.as_deref().map(|issuer| issuer.split_once('/').unwrap_or(("Issuer", issuer)));
        if let Some((kind, _)) = issuer.filter(|(kind, _)| !["Issuer", "ClusterIssuer"].contains(kind)) {
            return wrong(
                format!("--cert-manager: there are no issuers of the kind `{kind}`"),
                "write `NAME` for one in the namespace, or `ClusterIssuer/NAME`",
            );
        }
        if self.name.as_ref().is_some_and(String::is_empty) {
            return wrong("--name: it is empty".into(), "without this flag, the deployment is called after the file");
        }
        let named = [
            ("--namespace", self.cluster.namespace.as_deref()),
            ("--storage-class", self.storage_class.as_deref()),
            ("--cert-manager", issuer.map(|(_, name)| name)),
        ];
        match named.into_iter().find(|(_, name)| name.is_some_and(|name| !is_name(name))) {
            None => Ok(()),
            Some((flag, name)) => wrong(
                format!("{flag}: nothing in a cluster can be called `{}`", name.unwrap_or_default()),
                "small letters, digits, `-` and `.`, with a letter or a digit at both ends",
            ),
        }
    }
}

/// Whether an object can be called so.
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
