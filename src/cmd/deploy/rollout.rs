//! Another program or plan takes over the state of the one that runs.
//!
//! It does so with a copy first, while the old one runs on: what does not fit is refused before anybody notices. Then all instances
//! pause: their pods keep the volumes and run nothing. The states come here, the new programs take them over, and the result goes to
//! the volumes beside what is there. Only then do new and old states change places. Before that, whatever goes wrong leaves the old
//! program as it was.

use super::kubectl::Kubectl;
use super::volumes::Volumes;
use super::wait::{Awaited, is_paused};
use crate::cmd::read;
use crate::cmd::run::folder::Folder;
use crate::cmd::run::signals::Asked;
use crate::cmd::scratch::Scratch;
use crate::cmd::upgrade::{MissingStreams, Succession, Successor};
use crate::problem::Problem;
use crate::ui::Ui;
use serde_json::{Value, json};
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::time::Duration;
use suki_codegen::Manifest;
use suki_codegen::deploy::{DATA, Deployment, PAUSED};

/// What is there while states change places: the plan whose states come. It is written to the deployment's ConfigMap.
const EXCHANGE: &str = "suki-opt/exchange";

/// A change of what runs.
pub struct Rollout<'a> {
    pub kubectl: &'a Kubectl,
    pub deployment: &'a Deployment,
    pub old: &'a Manifest,
    pub new: &'a Manifest,
    /// Where the new programs are.
    pub folder: &'a Folder,
    /// What becomes of streams that it does not have by their names.
    pub missing: &'a MissingStreams,
    pub timeout: Duration,
    pub asked: &'a Asked,
    pub ui: &'a Ui,
}

impl Rollout<'_> {
    /// Whether the new processes may take the places of the old ones: each goes on with its own state then, or does not start.
    pub fn is_in_place(&self, record: &Value, before: &[Value]) -> bool {
        let is_exchanging = !record["metadata"]["annotations"][EXCHANGE].is_null();
        self.old.is_similar(self.new) && self.missing.is_empty() && !is_exchanging && runs(before)
    }

    /// Lets the new program take over a copy of the state, while the old one runs on. Returns whether it can; false: that shows only
    /// when the old one has stopped.
    ///
    /// # Errors
    /// A state does not fit. Nothing has changed.
    pub fn rehearse(&self, before: &[Value]) -> Result<bool, Problem> {
        if !runs(before) {
            return Ok(false);
        }
        match self.rehearsed() {
            Ok(succession) => {
                self.ui.say(&self.ui.render(&succession));
                succession.check().map(|()| true)
            }
            Err(problem) if self.asked.to_stop().is_some() => Err(problem),
            Err(problem) => {
                // What is wrong with the old processes may be what this version mends.
                let what =
                    format!("whether the state fits shows only once all processes have stopped: {}", problem.message);
                self.ui.warning(&what, "if it does not, the old version starts again");
                Ok(false)
            }
        }
    }

    fn rehearsed(&self) -> Result<Succession, Problem> {
        let states = Scratch::new("rehearsal")?;
        let (from, to) = (states.path().join("from"), states.path().join("to"));
        let live = self.ui.live();
        live.say("looking whether the state fits");
        self.volumes().fetch(&names(self.old).collect::<Vec<_>>(), &from)?;
        self.successor().rehearse(&from, &to, self.missing)
    }

    fn volumes(&self) -> Volumes<'_> {
        Volumes { kubectl: self.kubectl, deployment: self.deployment }
    }

    fn successor(&self) -> Successor<'_> {
        Successor { manifest: self.new, folder: self.folder, asked: self.asked, ui: self.ui }
    }

    /// Moves the state. `before` are the sets of the old program; `is_told`: what becomes of it was said. Afterwards all instances
    /// pause, and the new ones can start with what is in their volumes.
    ///
    /// # Errors
    /// The new program cannot go on with the state: the old one runs again. Or something else went wrong: the same command goes
    /// on.
    pub fn run(&self, record: &Value, before: &[Value], is_told: bool) -> Result<(), Problem> {
        if is_interrupted(record, self.new)? {
            return self.exchange();
        }
        self.gateways("hold")?;
        self.pause(before)?;
        self.take_over(is_told).map_err(|problem| self.restore(before, problem))?;
        let mark = format!("{EXCHANGE}={}", self.new.hash);
        self.kubectl.run(&["annotate", "--overwrite", "configmap", &self.deployment.name, &mark])?;
        self.exchange()
    }

    /// Starts the old version again, since there is a problem with the new one.
    fn restore(&self, before: &[Value], problem: Problem) -> Problem {
        self.ui.live().say("starting the old version again");
        match self.gateways("go-on").and_then(|()| self.go_back(before)) {
            Ok(()) => problem,
            Err(other) => problem.notes(vec![format!("the old version does not start again: {}", other.message)]),
        }
    }

    /// All instances of both versions, each once.
    fn instances(&self) -> BTreeSet<String> {
        names(self.old).chain(names(self.new)).collect()
    }

    /// Has all gateways do `what`. When new ones are there, these end, and send whoever waits to them.
    fn gateways(&self, what: &str) -> Result<(), Problem> {
        let selector = format!("{},app.kubernetes.io/component=gateway", self.deployment.selector());
        let pods = self.kubectl.list("pods", &selector)?;
        let names: Vec<&str> = pods.iter().filter_map(|pod| pod["metadata"]["name"].as_str()).collect();
        std::thread::scope(|scope| {
            for name in names {
                // One that does not answer has no requests, or cannot be helped.
                scope.spawn(move || self.kubectl.run(&["exec", name, "-c", "main", "--", "suki-opt", "pod", what]));
            }
        });
        Ok(())
    }

    /// Stops all processes together, and keeps their volumes in reach.
    fn pause(&self, before: &[Value]) -> Result<(), Problem> {
        let pause = ["suki-opt", "pod", "wait", DATA].map(str::to_string).to_vec();
        let paused = Deployment { pause: Some(pause), ..self.deployment.clone() };
        let mut sets = paused.sets(self.new);
        let known: BTreeSet<String> = sets.iter().map(|set| set["metadata"]["name"].to_string()).collect();
        let gone =
            paused.sets(self.old).into_iter().filter(|set| !known.contains(&set["metadata"]["name"].to_string()));
        sets.extend(gone);
        keep_volumes(&mut sets, before);
        self.kubectl.apply(&sets)?;
        let awaited = Awaited {
            kubectl: self.kubectl,
            selector: self.deployment.selector(),
            sets: self.instances().iter().map(|name| self.deployment.set_name(name)).collect(),
            plan: PAUSED.into(),
            image: self.deployment.image.clone(),
            is_patient: true,
            timeout: self.timeout,
        };
        awaited.wait(self.asked, self.ui)
    }

    /// The sets are as they were before the pause. A version that paused already has nothing to go back to.
    fn go_back(&self, before: &[Value]) -> Result<(), Problem> {
        let before: Vec<Value> = before.iter().map(as_applied).collect();
        let ran: Vec<Value> = before.iter().filter(|set| !is_paused(set)).cloned().collect();
        if !ran.is_empty() {
            self.kubectl.apply(&ran)?;
        }
        let known: BTreeSet<&str> = before.iter().filter_map(|set| set["metadata"]["name"].as_str()).collect();
        let sets = self.instances().iter().map(|name| self.deployment.set_name(name)).collect::<Vec<_>>();
        let new: Vec<&str> = sets.iter().map(String::as_str).filter(|name| !known.contains(name)).collect();
        if new.is_empty() {
            return Ok(());
        }
        self.kubectl
            .run(&[&["delete", "statefulsets", "--ignore-not-found", "--wait=false"], &new[..]].concat())
            .map(drop)
    }

    fn take_over(&self, is_told: bool) -> Result<(), Problem> {
        let states = Scratch::new("states")?;
        let (from, to) = (states.path().join("from"), states.path().join("to"));
        let live = self.ui.live();
        let old: Vec<String> = names(self.old).collect();
        live.say(&format!("reading the state of {}", read::counted(old.len(), "process")));
        self.volumes().fetch(&old, &from)?;
        drop(live);
        if is_empty(&from) {
            return Ok(());
        }
        let succession = self.successor().take_over(&from, &to, self.missing)?;
        if !is_told {
            self.ui.say(&self.ui.render(&succession));
        }
        succession.check()?;
        let new: Vec<String> = names(self.new).collect();
        let live = self.ui.live();
        live.say(&format!("writing the state of {}", read::counted(new.len(), "process")));
        // A state that is its own already was not written anew.
        self.volumes().bring(&new, if succession.is_own { &from } else { &to })
    }

    /// The new states become the present ones. May be done again.
    fn exchange(&self) -> Result<(), Problem> {
        self.volumes().exchange(&names(self.new).collect::<Vec<_>>())
    }
}

/// Whether a program may go on with what runs, as far as that shows before it is built.
///
/// # Errors
/// A cluster has another number of members.
pub fn check_members(old: &Manifest, new: &Manifest) -> Result<(), Problem> {
    let homes = old.roles.iter().filter(|role| role.name == role.family && !role.is_external());
    let changed = homes.filter_map(|role| {
        let now = new.roles.iter().find(|new| new.family == role.name && new.members != role.members)?;
        Some(format!("`{}` has {} members and would have {}", role.name, role.members, now.members))
    });
    let changed: Vec<String> = changed.collect();
    if changed.is_empty() {
        return Ok(());
    }
    Err(Problem::failed(format!("{} cannot go on with the state of what runs; nothing has changed", new.program))
        .notes(changed)
        .help(
            "a new member knows nothing of what the others have promised; another --name deploys it beside the old one",
        ))
}

/// Whether these sets run a program.
fn runs(sets: &[Value]) -> bool {
    !sets.is_empty() && !sets.iter().any(is_paused)
}

/// Whether states were changing places for `new` when somebody interrupted that.
///
/// # Errors
/// It was for another version: some volumes have its states, others those before.
pub fn is_interrupted(record: &Value, new: &Manifest) -> Result<bool, Problem> {
    match record["metadata"]["annotations"][EXCHANGE].as_str() {
        None => Ok(false),
        Some(plan) if plan == new.hash => Ok(true),
        Some(plan) => Err(Problem::could_not_run("an upgrade was interrupted while states changed places")
            .notes(vec![format!("it was to the plan {plan}, this is {}", new.hash)])
            .help("deploy the version that it was to first")),
    }
}

/// Forgets that states have changed places, once the new version is recorded.
pub fn finish(kubectl: &Kubectl, deployment: &Deployment) -> Result<(), Problem> {
    let mark = format!("{EXCHANGE}-");
    kubectl.run(&["annotate", "configmap", &deployment.name, &mark]).map(drop)
}

/// The names of all processes of a program.
fn names(manifest: &Manifest) -> impl Iterator<Item = String> + '_ {
    manifest.instances().map(|it| it.name())
}

fn is_empty(folder: &Path) -> bool {
    let is_state = |path: PathBuf| path.file_name().is_some_and(|name| name != "programs");
    !std::fs::read_dir(folder).into_iter().flatten().flatten().any(|entry| is_state(entry.path()))
}

/// The volumes of a set cannot be changed: those that are there stay as they are.
pub fn keep_volumes(objects: &mut [Value], present: &[Value]) {
    for object in objects.iter_mut().filter(|object| object["kind"] == "StatefulSet") {
        if let Some(set) = present.iter().find(|set| set["metadata"]["name"] == object["metadata"]["name"]) {
            object["spec"]["volumeClaimTemplates"] = claims(set);
        }
    }
}

/// The volumes of a set, without what the cluster has added.
fn claims(set: &Value) -> Value {
    let claim = |claim: &Value| {
        let mut spec = json!({ "accessModes": claim["spec"]["accessModes"], "resources": claim["spec"]["resources"] });
        if let Some(class) = claim["spec"]["storageClassName"].as_str() {
            spec["storageClassName"] = json!(class);
        }
        let metadata = json!({ "name": claim["metadata"]["name"], "labels": claim["metadata"]["labels"] });
        json!({ "metadata": metadata, "spec": spec })
    };
    set["spec"]["volumeClaimTemplates"].as_array().into_iter().flatten().map(claim).collect()
}

/// A set as it was given to the cluster.
fn as_applied(set: &Value) -> Value {
    let given = set["metadata"]["annotations"]["kubectl.kubernetes.io/last-applied-configuration"].as_str();
    given.and_then(|text| serde_json::from_str(text).ok()).unwrap_or_else(|| {
        let metadata = json!({ "name": set["metadata"]["name"], "labels": set["metadata"]["labels"] });
        json!({ "apiVersion": "apps/v1", "kind": "StatefulSet", "metadata": metadata, "spec": set["spec"] })
    })
}
