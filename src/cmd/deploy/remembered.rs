//! The flags that a deployment remembers, so that omitting one removes nothing.
//!
//! The cluster stores them as words. They are merged with the command line and parsed again, so they pass the same validation.

use super::Args;
use crate::problem::Problem;
use crate::service::advice;
use crate::text::did_you_mean;
use crate::ui::Ui;
use clap::parser::ValueSource;
use clap::{Arg, ArgAction, ArgMatches, Command, FromArgMatches};
use std::ffi::OsString;
use suki_codegen::deploy::Deployment;
use suki_deploy::{Deployed, Error, Kubectl, stored_flags};

/// The flags that describe the deployment, and not one run of the command.
///
/// `--load` must never be among them, because a user who can edit the ConfigMap could then run a command on the deploying host.
#[rustfmt::skip]
const REMEMBERED: [&str; 29] = [
    "plan", "image", "image-pull-secret", "http", "cert-manager", "without-tls", "env", "env-from-secret", "memory", "volume",
    "callee", "disk", "storage-class", "fault-domain", "apart", "target", "profile", "objective", "max-machines", "max-latency",
    "min-throughput", "max-price", "time-limit", "prove", "flush", "colocate", "fixed-addresses", "patches", "rates",
];
/// A stored flag that no longer exists, because it has become the default.
const ROUTED: &str = "--routed";
/// The value of `--unset` that stands for every flag.
const ALL: &str = "all";

/// The flags of a command, each as `--NAME` or `--NAME=VALUE`.
#[derive(Clone, Debug, Default)]
pub(super) struct Flags {
    /// Those on the command line.
    given: Vec<OsString>,
    /// Those to store with the deployment.
    pub current: Vec<String>,
    /// The name of the deployment, and the flags that it had when the command began.
    recalled: Option<(String, Vec<String>)>,
}

impl Flags {
    /// Fails if another command has stored flags since they were recalled. This one would revert them.
    pub fn check_unchanged(&self, kubectl: &Kubectl, name: &str) -> Result<(), Error> {
        let Some((_, recalled)) = self.recalled.as_ref().filter(|(own, _)| own == name) else { return Ok(()) };
        let stored = stored_flags(kubectl, name)?;
        if stored == *recalled || stored == self.current { Ok(()) } else { Err(Error::Concurrent(name.into())) }
    }
}

fn command() -> Command {
    let mut command = <Args as clap::Args>::augment_args(Command::new("deploy").no_binary_name(true));
    command.build();
    command
}

/// Returns the name of the flag in a word, and its value up to any further `=`.
fn split(word: &str) -> (&str, Option<&str>) {
    let mut parts = word.trim_start_matches('-').split('=');
    (parts.next().unwrap_or_default(), parts.next())
}

/// Parses a value of `--unset`.
pub(super) fn unset(text: &str) -> Result<String, String> {
    match split(text).0 {
        flag if text == ALL || REMEMBERED.contains(&flag) => Ok(text.into()),
        flag => Err(format!("`{flag}` is not remembered; {}", did_you_mean(flag, "remembered flags", &REMEMBERED))),
    }
}

/// Returns whether a value of `--unset` selects a stored word.
fn selects(unset: &str, word: &str) -> bool {
    let ((flag, key), stored) = (split(unset), split(word));
    unset == ALL || (flag == stored.0 && key.is_none_or(|key| stored.1 == Some(key)))
}

/// Returns the `stored` words that the `given` ones neither replace nor exclude, and that are not `unset`.
fn retained(stored: &[String], given: &[String], unset: &[String]) -> Vec<String> {
    let command = command();
    let arg = |word: &str| command.get_arguments().find(|arg| arg.get_long() == Some(split(word).0));
    let excludes = |one: &Arg, other: &Arg| command.get_arg_conflicts_with(one).contains(&other);
    let overrides = |new: &str, old: &str| match (arg(new), arg(old)) {
        (Some(flag), Some(same)) if flag == same => {
            !matches!(flag.get_action(), ArgAction::Append) || split(new) == split(old)
        }
        // The autoscaler needs the optimizer.
        _ if (split(new).0, split(old).0) == ("autoscale", "plan") => true,
        (Some(new), Some(old)) => excludes(new, old) || excludes(old, new),
        _ => false,
    };
    let is_removed = |word: &str| {
        word == ROUTED || given.iter().any(|new| overrides(new, word)) || unset.iter().any(|it| selects(it, word))
    };
    stored.iter().filter(|word| !is_removed(word)).cloned().collect()
}

impl Args {
    /// Notes which flags are on the command line. The parsed values do not distinguish them from defaults.
    pub fn note_given(&mut self, matches: &ArgMatches) {
        for arg in command().get_arguments().filter(|arg| arg.get_id() != "help") {
            let (id, Some(long)) = (arg.get_id().as_str(), arg.get_long()) else { continue };
            if matches.value_source(id) != Some(ValueSource::CommandLine) {
                continue;
            }
            for value in matches.get_raw(id).into_iter().flatten() {
                let mut word = OsString::from(format!("--{long}"));
                if arg.get_action().takes_values() {
                    word.push("=");
                    word.push(value);
                }
                self.flags.given.push(word);
            }
        }
    }

    /// Returns these arguments with the flags that the deployment of `program` remembers.
    ///
    /// A dry run or a base reads the cluster only if `--context` names one.
    pub(super) fn recall(&self, program: &str, ui: &Ui) -> Result<Self, Problem> {
        if (self.dry_run || self.kustomize.is_some()) && self.cluster.context.is_none() {
            // A base stores its own flags.
            return self.merge(&[]).map(|(args, _)| args).map_err(Problem::could_not_run);
        }
        let name = Deployment::new(self.name.as_deref().unwrap_or(program), "").name;
        advice::record(|subject| {
            subject.deployment = Some(name.clone());
            subject.file = Some(self.file.clone());
        });
        let kubectl = self.cluster.connect(&[])?;
        let stored = stored_flags(&kubectl, &name)?;
        for unset in self.unset.iter().filter(|it| *it != ALL && !stored.iter().any(|word| selects(it, word))) {
            ui.say(&format!("--unset {unset} has no effect, because {name} does not remember it"));
        }
        let (mut args, retained) = self.merge(&stored).map_err(|cause| {
            Problem::could_not_run(format!("cannot use the flags that {name} remembers: {cause}"))
                .help("pass `--unset all`, together with every flag that the deployment needs")
        })?;
        if !retained.is_empty() {
            // The value of a variable may be confidential.
            let show = |word: &String| match split(word) {
                ("env", Some(variable)) => format!("--env={variable}=.."),
                _ => word.split_once('=').map_or(word.clone(), |(flag, value)| {
                    format!("{flag}={}", suki_supervisor::CommandLine::quote(value))
                }),
            };
            let shown = retained.iter().map(show).collect::<Vec<_>>().join(" ");
            ui.say(&format!("using the flags that {name} remembers: {shown}; `--unset FLAG` removes one"));
        }
        if let Ok(running) = Deployed::find(&kubectl, &name) {
            args.running_channels = running.manifest.channels.into_iter().map(|channel| channel.name).collect();
            args.running_plan = running.plan;
        }
        args.flags.recalled = Some((name, stored));
        Ok(args)
    }

    /// Parses the command line together with the `stored` words. Also returns those of them that it has added.
    fn merge(&self, stored: &[String]) -> Result<(Self, Vec<String>), String> {
        let is_remembered = |word: &String| word.starts_with("--") && REMEMBERED.contains(&split(word).0);
        let given: Vec<String> = self.flags.given.iter().map(|word| word.to_string_lossy().into()).collect();
        let retained = retained(stored, &given, &self.unset);
        if let Some(unknown) = retained.iter().find(|word| !is_remembered(word)) {
            return Err(format!("`{}` is not among those that this version remembers", split(unknown).0));
        }
        let words = retained.iter().map(OsString::from).chain(self.flags.given.iter().cloned());
        let matches = command().try_get_matches_from(words.chain(["--".into(), self.file.clone().into()]));
        let mut args = matches.and_then(|matches| Args::from_arg_matches(&matches)).map_err(|error| {
            error.to_string().lines().next().unwrap_or_default().trim_start_matches("error: ").to_string()
        })?;
        args.flags.current = retained.iter().cloned().chain(given.into_iter().filter(is_remembered)).collect();
        // The order of different flags has no meaning, and must not make the record differ.
        args.flags.current.sort_by_key(|word| split(word).0.to_string());
        Ok((args, retained))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn merge(stored: &str, given: &str) -> Result<Args, String> {
        let matches = command().try_get_matches_from(given.split_whitespace().chain(["app.ir"])).expect("it is valid");
        let mut args = Args::from_arg_matches(&matches).expect("it is valid");
        args.note_given(&matches);
        args.merge(&stored.split_whitespace().map(String::from).collect::<Vec<_>>()).map(|(args, _)| args)
    }

    #[track_caller]
    fn check(stored: &str, given: &str, expected: &str) {
        assert_eq!(merge(stored, given).expect("they can be merged").flags.current.join(" "), expected);
    }

    #[test]
    fn given_flags_replace_only_their_own_setting() {
        check("", "--http --plan source --load true --timeout 5", "--http --plan=source");
        check("--http --plan=source", "", "--http --plan=source");
        check("--http --plan=source", "--plan optimised", "--http --plan=optimised");
        check("--env=A=1 --env=B=2", "--env B=x=y --env C=", "--env=A=1 --env=B=x=y --env=C=");
        check("--env-from-secret=a", "--env-from-secret b", "--env-from-secret=a --env-from-secret=b");
        let merged = merge("--http --memory=1Gi", "--timeout 5").expect("they can be merged");
        assert_eq!((merged.http, merged.memory, merged.timeout), (true, Some(1_024), 5));
    }

    #[test]
    fn a_given_flag_removes_those_that_it_conflicts_with() {
        check("--without-tls", "--cert-manager ours", "--cert-manager=ours");
        check("--cert-manager=ours", "--without-tls", "--without-tls");
        check("--max-machines=3 --plan=source", "--http --autoscale 2..4", "--http");
    }

    #[test]
    fn unset_removes_a_flag_one_of_its_values_or_everything() {
        let stored = "--env=A=1 --env=B=2 --http";
        check(stored, "--unset http", "--env=A=1 --env=B=2");
        check(stored, "--unset env=A", "--env=B=2 --http");
        check(stored, "--unset env --env C=3", "--env=C=3 --http");
        check(stored, "--unset all --apart", "--apart");
        assert!(unset("htp").is_err_and(|error| error.contains("http")) && unset("load").is_err());
    }

    #[test]
    fn a_stored_flag_that_has_become_the_default_is_dropped() {
        check("--http --routed", "", "--http");
    }

    #[test]
    fn only_valid_settings_are_accepted_from_the_cluster() {
        for stored in ["--load=true", "--memory=much", "http"] {
            assert!(merge(stored, "").is_err() && merge(stored, "--unset all").is_ok(), "{stored}");
        }
        let command = command();
        for flag in REMEMBERED {
            assert!(command.get_arguments().any(|arg| arg.get_long() == Some(flag)), "{flag}");
        }
    }
}
