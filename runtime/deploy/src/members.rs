//! Lists, replaces and adds the members of a deployed service.
//!
//! The decisions are those of [`suki_supervisor::members`]. No supervisor runs in the cluster, so the command takes the steps itself,
//! in rounds. A round makes the StatefulSets match the record, observes the members, and stores the next record unless another
//! command was faster. It remembers nothing from earlier rounds, and deletes no volume. So any number of commands may run at once, and
//! each continues what an interrupted one has begun.
//!
//! The name of a volume claim contains the ID of its member, so a command with an outdated view cannot destroy state.

use crate::objects::{self, differs, is_lost, is_set, is_started, last_exit, storage};
use crate::record::Record;
use crate::volumes::Volumes;
use crate::wait::Workloads;
use crate::{Deployed, Error, Kubectl, Patches, Result, image, name_of, pod_name, unix_time};
use serde_json::Value;
use std::cell::Cell;
use std::collections::BTreeMap;
use std::convert::Infallible;
use std::time::Duration;
use suki_codegen::deploy::Deployment;
use suki_runtime_base::rejoin::MembersStatus;
use suki_supervisor::members::request::{Request, Status};
use suki_supervisor::members::{Cluster, Member, MemberRecord, Observation, Phase, Refusal, Slot, Step};
use suki_supervisor::{StopSignal, in_parallel};

/// The annotation of pods whose change makes their nodes update the mounted record. Otherwise that takes a minute or more.
const REFRESHED: &str = "suki-opt/refreshed";
const CONCURRENT_QUERIES: usize = 16;
/// The time that a pod gets to report its members, including the connection to it.
const QUERY_TIMEOUT: Duration = Duration::from_secs(10);
/// The number of restarts after which a process that has exited again counts as failing.
const RESTARTS_MAX: u64 = 2;

/// The members of a deployment.
pub struct Members<'a> {
    kubectl: &'a Kubectl,
    /// The names of its objects.
    deployment: Deployment,
    /// Whether this command has decided which members are down.
    has_reviewed: Cell<bool>,
}

/// A deployment as one round sees it.
struct Round<'a> {
    kubectl: &'a Kubectl,
    record: Record,
    clusters: Vec<Cluster>,
    deployment: Deployment,
    /// The StatefulSets of the recorded members, and all pods.
    all: Workloads,
    /// The StatefulSets of earlier members, as `KIND/NAME`.
    former: Vec<String>,
    /// The StatefulSets and disruption budgets that are missing or outdated.
    needed: Vec<Value>,
}

impl<'a> Members<'a> {
    /// Returns the members of a deployment.
    pub fn of(deployed: &Deployed<'a>) -> Self {
        Members { kubectl: deployed.kubectl, deployment: deployed.deployment.clone(), has_reviewed: Cell::new(false) }
    }

    /// Observes the members, and changes nothing.
    pub fn list(&self) -> Result<Status> {
        let round = self.read()?;
        Ok(round.status(round.members(&round.observe()), None))
    }

    /// Records the change that a `request` asks for, if any, and takes the steps that are due. Call it with [`Request::List`] until
    /// the change is complete.
    ///
    /// # Errors
    /// Fails during a rollout, and if the record cannot be read or written. A step that fails is reported in the status instead.
    pub fn advance(&self, request: &Request, stop: &StopSignal) -> Result<Result<Status, Refusal>> {
        loop {
            stop.check()?;
            let round = self.read()?;
            round.record.check_finished()?;
            let (before, clusters) = (&round.record.members, &round.clusters);
            let (mut error, observation) = (round.reconcile().err(), round.observe());
            let (members, mut next) = (round.members(&observation), before.clone());
            if !self.has_reviewed.get() {
                next.forget_failures();
            }
            let is_outdated = next.note_failures(clusters, &members);
            if !is_outdated {
                let noted = next.clone();
                if let Err(refusal) = request.apply(&mut next, clusters, &members) {
                    round.refresh_lagging(&observation);
                    return Ok(Err(refusal));
                }
                // The observation is of no use for a record that the request has changed.
                if next == noted {
                    error = error.or(round.take_steps(&mut next, &members).err());
                }
            }
            if next == *before {
                self.has_reviewed.set(true);
                round.refresh_lagging(&observation);
                return round.progress(members, error).map(Ok);
            }
            let mut record = round.record.clone();
            record.set_members(next);
            match record.replace(&round.record, self.kubectl, None) {
                Err(Error::Concurrent(_)) => continue,
                stored => drop(stored?),
            }
            self.has_reviewed.set(true);
            if record.members.is_changing() || is_outdated {
                refresh_pods(self.kubectl, &self.deployment);
            }
            if !is_outdated {
                return self.follow_up(observation, error).map(Ok);
            }
        }
    }

    /// Makes the StatefulSets match a record that was just stored. The status is based on the `earlier` observation.
    fn follow_up(&self, mut earlier: Observation, error: Option<Error>) -> Result<Status> {
        let round = self.read()?;
        for Step { cluster, slot, .. } in round.record.members.creations(&round.clusters) {
            // These are about the predecessor.
            earlier.lost.remove(&cluster.root(slot));
            earlier.failures.remove(&cluster.root(slot));
        }
        let reconciled = round.record.check_finished().and_then(|()| round.reconcile());
        round.progress(round.members(&earlier), reconciled.err().or(error))
    }

    /// Returns the volume claims that no process uses any more.
    pub fn unused_claims(&self) -> Result<Vec<String>> {
        let claims = self.kubectl.list("persistentvolumeclaims", &self.deployment.selector())?;
        let Round { record: Record { manifest, .. }, deployment, .. } = &self.read()?;
        let used: Vec<String> =
            deployment.instances(manifest).filter_map(|it| deployment.claim_name(manifest, &it)).collect();
        Ok(claims.iter().map(|claim| name_of(claim).to_string()).filter(|name| !used.contains(name)).collect())
    }

    fn read(&self) -> Result<Round<'a>> {
        // The objects come first. One that the later record lacks is then a former member's, never that of a later one.
        let (kubectl, name) = (self.kubectl, &self.deployment.name);
        let kinds = "statefulsets,pods,services,poddisruptionbudgets";
        let present = kubectl.list(kinds, &self.deployment.selector())?;
        let record = Record::read(kubectl, name)?;
        if !present.iter().any(|object| object["kind"] == "Service") {
            return Err(Error::Undeployed(name.clone()));
        }
        let (clusters, manifest) = (record.clusters(), &record.manifest);
        let (mut deployment, mut wanted, mut patches) = (self.deployment.clone(), Vec::new(), Patches::default());
        if manifest.has_rejoin() {
            let settings = record.settings()?;
            deployment = Deployment { slots: slots(&record.members, &clusters, |_| true), ..settings.deployment };
            wanted = deployment.sets(manifest);
            wanted.retain(|set| storage(set).is_some());
            image::configure_for(&settings.architecture, &mut wanted, &settings.pull_secrets);
            patches = settings.patches;
            patches.apply(&mut wanted);
        }
        let former = former_sets(&present, &wanted);
        let mut budgets = if wanted.is_empty() { Vec::new() } else { deployment.budgets(manifest) };
        patches.apply(&mut budgets);
        budgets.retain(|budget| differs(budget, &present));
        let mut all = Workloads::default();
        for object in present {
            if object["kind"] == "Pod" {
                all.pods.push(object);
            } else if is_set(&object) && !former.contains(&objects::id(&object)) {
                all.sets.push(object);
            }
        }
        let needed = wanted.into_iter().filter(|set| all.set(name_of(set)).is_none()).chain(budgets).collect();
        Ok(Round { kubectl, record, clusters, deployment, all, former, needed })
    }
}

impl Round<'_> {
    /// Stops the members that the record does not list, and starts the pods of those that it does.
    fn reconcile(&self) -> Result<()> {
        self.kubectl.delete(&self.former)?;
        self.kubectl.apply(&self.needed).map(drop)
    }

    fn pod(&self, process: &str) -> Option<&Value> {
        self.all.current_pod(&self.deployment.set_name(process))
    }

    /// Asks the root processes for their status, and reads from the pods why processes have exited.
    fn observe(&self) -> Observation {
        let (mut observation, mut roots) = (Observation::default(), Vec::new());
        for cluster in &self.clusters {
            for (at, slot) in self.record.members.slots(cluster) {
                let root = cluster.root(at);
                for (process, pod) in cluster.processes(at).iter().filter_map(|it| Some((it, self.pod(it)?))) {
                    let Some(exit) = last_exit(pod) else { continue };
                    let line = exit["message"].as_str().and_then(|log| log.lines().next_back());
                    let restarts = objects::main_status(pod)["restartCount"].as_u64();
                    if is_lost(pod) {
                        observation.lost.insert(root.clone(), line.unwrap_or("its volume lacks its state").into());
                    } else if !is_started(pod) && restarts >= Some(RESTARTS_MAX) {
                        let (code, line) = (&exit["exitCode"], line.map_or(String::new(), |line| format!(": {line}")));
                        observation.failures.insert(root.clone(), format!("{process} exited with code {code}{line}"));
                    }
                }
                // The pod of a member that has yet to be created runs no process.
                if slot.pending.is_none() && self.pod(&root).is_some_and(is_started) {
                    roots.push(root);
                }
            }
        }
        let (kubectl, deployment) = (self.kubectl, &self.deployment);
        let ask = |root: &String| Ok::<_, Infallible>(query(kubectl, deployment, root).map(|it| (root.clone(), it)));
        let Ok(statuses) = in_parallel(&roots, CONCURRENT_QUERIES, ask);
        Observation { statuses: statuses.into_iter().flatten().collect(), ..observation }
    }

    fn members(&self, observation: &Observation) -> Vec<Member> {
        observation.members(&self.record.members, &self.clusters)
    }

    /// Completes in `record` the steps that are due, and creates the members whose pods run.
    ///
    /// A member that is removed or replaced stops only once the record is stored.
    fn take_steps(&self, record: &mut MemberRecord, members: &[Member]) -> Result<()> {
        for step in record.steps(&self.clusters, members) {
            record.complete(step);
        }
        let (mut creations, mut processes) = (Vec::new(), Vec::new());
        for step @ Step { cluster, slot, .. } in record.creations(&self.clusters) {
            let own = cluster.processes(slot);
            if own.iter().all(|name| self.pod(name).is_some_and(|pod| is_started(pod) || !cluster.has_disk)) {
                creations.push(step);
                processes.extend(own.into_iter().filter(|_| cluster.has_disk));
            }
        }
        Volumes { kubectl: self.kubectl, deployment: &self.deployment }.create(&self.record.manifest, &processes)?;
        creations.into_iter().for_each(|step| record.complete(step));
        Ok(())
    }

    /// Makes the nodes update the mounted record, if a process has an earlier version or a created member has not started.
    fn refresh_lagging(&self, Observation { statuses, .. }: &Observation) {
        let record = &self.record.members;
        let waits = |cluster: &Cluster| {
            let mut created = record.slots(cluster).into_iter().filter(|(_, it)| it.pending.is_none());
            created.any(|(at, slot)| slot.phase != Phase::Active && !statuses.contains_key(&cluster.root(at)))
        };
        if statuses.values().any(|status| status.wanted < record.version) || self.clusters.iter().any(waits) {
            refresh_pods(self.kubectl, &self.deployment);
        }
    }

    /// Returns the status during a change. Fails with the `error` if no change is left whose next round would try again.
    fn progress(&self, members: Vec<Member>, error: Option<Error>) -> Result<Status> {
        match error {
            Some(error) if !self.record.members.is_changing() => Err(error),
            error => Ok(self.status(members, error)),
        }
    }

    /// Returns the status with the `error` of this round, or else with the reason why a pod does not run.
    fn status(&self, members: Vec<Member>, error: Option<Error>) -> Status {
        let obstacle = |process: &String| {
            let set = self.deployment.set_name(process);
            Some(format!("pod {set}-0: {}", self.all.obstacle(&set)?))
        };
        let error = error.map(|error| [vec![error.to_string()], error.details()].concat().join(": "));
        let error = error.or_else(|| self.deployment.processes(&self.record.manifest).iter().find_map(obstacle));
        Status::new(&self.record.members, &self.clusters, members, error)
    }
}

/// Returns the [`Deployment::slots`] with the members of `record` that are `selected`.
pub fn slots(
    record: &MemberRecord,
    clusters: &[Cluster],
    selected: impl Fn(&Slot) -> bool,
) -> BTreeMap<String, BTreeMap<u32, Option<u64>>> {
    let mut all = BTreeMap::new();
    for cluster in clusters.iter().filter(|cluster| cluster.founders.is_some()) {
        let slots = record.slots(cluster).into_iter().filter(|(_, slot)| selected(slot));
        let ids: BTreeMap<_, _> =
            slots.map(|(at, slot)| (at, slot.id.or(slot.pending.map(|identity| identity.incarnation.id)))).collect();
        all.extend(cluster.names.iter().map(|name| (name.clone(), ids.clone())));
    }
    all
}

/// Returns the StatefulSets among the `present` objects that belong to other members than the `wanted` ones, as `KIND/NAME`.
pub(crate) fn former_sets(present: &[Value], wanted: &[Value]) -> Vec<String> {
    let is_former = |set: &&Value| match (storage(set), objects::find(wanted, set).map(storage)) {
        (None, _) | (_, Some(None | Some(""))) => false,
        (Some(found), Some(Some(id))) => found != id,
        (Some(_), None) => true,
    };
    present.iter().filter(is_former).map(objects::id).collect()
}

/// Returns the view that a process has of the members, if it responds.
pub fn query(kubectl: &Kubectl, deployment: &Deployment, process: &str) -> Option<MembersStatus> {
    serde_json::from_str(&kubectl.query_pod_within(&pod_name(deployment, process), "members", QUERY_TIMEOUT).ok()?).ok()
}

/// Makes the nodes update the mounted record now. Gateways need it too, because they connect only to the wanted slots.
pub(crate) fn refresh_pods(kubectl: &Kubectl, deployment: &Deployment) {
    let selector = deployment.selector();
    // A failure only delays the update.
    let _ = kubectl.run(&[
        "annotate",
        "--overwrite",
        "pods",
        "-l",
        &selector,
        &format!("{REFRESHED}={}", unix_time().as_millis()),
    ]);
}
