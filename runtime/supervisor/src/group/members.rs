//! Runs the members that the record lists: starts and stops fault domains, and leaves out those that have lost a folder.

use super::{Process, ProcessGroup};
use crate::directory::entry;
use crate::members::request::{Request, Response, Status};
use crate::members::{Action, Cluster, Health, Member, MemberRecord, Observation, Phase, Step, folders};
use crate::{Error, IoContext, Progress, Result, admin, in_parallel, request};
use std::collections::{BTreeMap, BTreeSet};
use std::convert::Infallible;
use std::path::PathBuf;
use std::time::{Duration, Instant};
use suki_runtime_base::rejoin::Wanted;

/// The time between two checks of the folders.
const CHECK_INTERVAL: Duration = Duration::from_millis(250);
/// The number of processes that are asked for their status at a time.
const QUERIES_MAX: usize = 32;

/// The state of a group's members.
#[derive(Default)]
pub(super) struct Members {
    record: MemberRecord,
    /// The version in the file that the processes read.
    published: Option<u64>,
    /// The members that cannot start on their folders, by the name of the root process, with the reason.
    lost: BTreeMap<String, String>,
    /// Whether a member without `#[rejoin]` must have a folder. At the first start of a service, it creates its own.
    expects_folders: bool,
    checked: Option<Instant>,
    /// The error of the last round, which has been reported.
    error: Option<String>,
}

impl Members {
    pub fn has_lost(&self) -> bool {
        !self.lost.is_empty()
    }
}

impl ProcessGroup<'_> {
    fn clusters(&self) -> Vec<Cluster> {
        Cluster::all(&self.manifest, self.context.dir.is_durable())
    }

    /// Starts all members of the plan. Creates the founders of a new service.
    pub(super) fn start_members(&mut self) -> Result<()> {
        let (clusters, data) = (self.clusters(), self.context.dir.data());
        let record = folders::open_record(&data, &self.manifest.program, &clusters)?;
        self.store_manifest()?;
        let expects_folders = request::had_gateway(&data).is_some() && folders::has_members(&data)?;
        self.members = Members { record, expects_folders, ..Members::default() };
        self.perform(self.members.record.creations(&clusters))?;
        let roots = self.startable(&clusters);
        for cluster in &clusters {
            let slots = self.members.record.slots(cluster);
            let lost = slots.keys().filter_map(|slot| self.members.lost.get(&cluster.root(*slot)));
            let reasons: Vec<String> = lost.cloned().collect();
            // The program decides how many members of a `#[rejoin]` cluster it needs, and a missing volume may still be mounted.
            if reasons.len() * if cluster.founders.is_some() { 1 } else { 2 } >= slots.len() {
                return Err(Error::TooFewMembers { cluster: cluster.name().into(), reasons });
            }
        }
        // Without a disk, a process takes an address that a killed run has left for a sign that it is no founder.
        for instance in self.manifest.instances().filter(|it| it.kind.rejoin.is_some()) {
            let _ = std::fs::remove_file(entry(&self.context.dir.addresses(), &instance.name()));
        }
        self.launch(&roots)
    }

    /// Returns the root processes of the members that should run and do not. Reports those that are lost instead.
    fn startable(&mut self, clusters: &[Cluster]) -> BTreeSet<String> {
        let (data, mut roots) = (self.context.dir.data(), BTreeSet::new());
        let running: BTreeSet<String> = self.roots().map(|process| process.root.clone()).collect();
        for cluster in clusters {
            let slots = self.members.record.slots(cluster).into_iter();
            for (at, slot) in slots.filter(|(at, slot)| slot.pending.is_none() && !running.contains(&cluster.root(*at)))
            {
                let is_checked = self.needs_folders(cluster);
                let Some(why) = is_checked.then(|| folders::defect(&data, cluster, at, slot.id)).flatten() else {
                    self.members.lost.remove(&cluster.root(at));
                    roots.insert(cluster.root(at));
                    continue;
                };
                if self.members.lost.insert(cluster.root(at), why.clone()).is_none() && slot.phase != Phase::Retiring {
                    let (member, can_rejoin) = (&cluster.member(at), cluster.founders.is_some());
                    self.context.report(Progress::MemberLost { member, why: &why, data: &data, can_rejoin });
                }
            }
        }
        roots
    }

    /// Returns whether a member of `cluster` must not start without its folders. A single process cannot be left out.
    fn needs_folders(&self, cluster: &Cluster) -> bool {
        cluster.has_disk && (cluster.founders.is_some() || (self.members.expects_folders && cluster.slots > 1))
    }

    /// Publishes the wanted slots, and starts the members with these root processes.
    fn launch(&mut self, roots: &BTreeSet<String>) -> Result<()> {
        let wanted = self.members.record.wanted();
        if !wanted.clusters.is_empty() && self.members.published != Some(wanted.version) {
            let path = Wanted::path(&self.context.dir.addresses());
            wanted.write(&path).context("write", &path)?;
            self.members.published = Some(wanted.version);
        }
        if roots.is_empty() {
            return Ok(());
        }
        let (manifest, bin, has_served) = (self.manifest.clone(), self.bin.clone(), self.has_served);
        let spawned = self.spawn(&manifest, &bin, |root| roots.contains(root));
        // A `#[rejoin]` member that cannot start never ends the run alone.
        let new = self.processes.iter_mut().filter(|process| roots.contains(&process.root));
        new.for_each(|process| process.restarts.has_served = has_served || process.kind.rejoin.is_some());
        spawned.inspect_err(|_| roots.iter().for_each(|root| self.dismiss(root)))
    }

    /// Kills the processes of a member, and does not restart them.
    fn dismiss(&mut self, root: &str) {
        for mut process in self.processes.extract_if(.., |process| process.root == root) {
            process.child.kill();
            process.withdraw(&self.context.dir);
        }
    }

    /// Stops the members that have lost a folder, and those that would restart on an unusable one.
    pub(super) fn dismiss_lost(&mut self) {
        let (clusters, data, mut has_dismissed) = (self.clusters(), self.context.dir.data(), false);
        // During a plan change, the names of helpers are those of two plans.
        if self.is_switching() {
            return;
        }
        for cluster in clusters.iter().filter(|cluster| self.needs_folders(cluster)).collect::<Vec<_>>() {
            for (at, slot) in self.members.record.slots(cluster) {
                let root = cluster.root(at);
                // Only a missing folder stops a running member: it may overcome a read error.
                let is_lost = |process: &mut Process| match process.child.exit_status() {
                    _ if !process.restarts.has_served => false,
                    Some(_) => folders::defect(&data, cluster, at, slot.id).is_some(),
                    None => folders::is_missing(&data, process.name()),
                };
                if self.domain(&root).any(is_lost) {
                    self.dismiss(&root);
                    has_dismissed = true;
                }
            }
        }
        if has_dismissed {
            self.startable(&clusters);
        }
    }

    /// Returns whether a member that is not lost lacks its root process.
    pub(super) fn lacks_member(&self) -> bool {
        self.clusters().iter().any(|cluster| {
            let slots = self.members.record.slots(cluster).into_iter().filter(|(_, slot)| slot.pending.is_none());
            let mut roots = slots.map(|(at, _)| cluster.root(at)).filter(|root| !self.members.lost.contains_key(root));
            roots.any(|root| !self.roots().any(|process| process.root == root))
        })
    }

    /// Returns the processes that nothing should wait for: those of vacant slots, lost members and failing `#[rejoin]` members.
    pub(super) fn absent(&self) -> BTreeSet<String> {
        let is_failing =
            |process: &&Process| process.kind.rejoin.is_some() && !process.is_ready && process.failure().is_some();
        let failing: BTreeSet<&String> =
            self.processes.iter().filter(is_failing).map(|process| &process.root).collect();
        let running: BTreeSet<&String> = self.roots().map(|process| &process.root).collect();
        let is_absent = |root: String| failing.contains(&root) || !running.contains(&root);
        self.manifest.instances().filter(|it| is_absent(self.manifest.root_of(it))).map(|it| it.name()).collect()
    }

    /// Fails if all members of a cluster are failing, unless a quarantined message is the cause.
    pub(super) fn check_members_run(&self) -> Result<()> {
        let absent = self.absent();
        for cluster in self.clusters() {
            let roots: Vec<String> = self.members.record.slots(&cluster).keys().map(|at| cluster.root(*at)).collect();
            let own = || self.processes.iter().filter(|process| roots.contains(&process.root));
            if roots.iter().all(|root| absent.contains(root)) && own().all(|process| !process.restarts.is_quarantined) {
                let reasons = own().filter_map(Process::failure).collect();
                return Err(Error::TooFewMembers { cluster: cluster.name().into(), reasons });
            }
        }
        Ok(())
    }

    /// Checks the folders, and advances the changes of members. A failed step is reported, and tried again in the next round.
    pub(crate) fn maintain_members(&mut self) {
        let is_due = self.members.checked.is_none_or(|checked| checked.elapsed() > CHECK_INTERVAL);
        if !self.context.dir.is_durable() || !(is_due || self.members.record.is_changing()) {
            return;
        }
        (self.members.checked, self.members.expects_folders) = (Some(Instant::now()), true);
        self.dismiss_lost();
        let error = self.advance().err().map(|error| error.to_string());
        if let Some(error) = error.as_ref().filter(|_| error != self.members.error) {
            self.context.report(Progress::Note(&format!("a change of members is delayed: {error}")));
        }
        self.members.error = error;
    }

    fn advance(&mut self) -> Result<()> {
        let clusters = self.clusters();
        let created = self.perform(self.members.record.creations(&clusters));
        let roots = self.startable(&clusters);
        self.launch(&roots).and(created)?;
        let is_failing = |process: &Process| process.kind.rejoin.is_some() && process.failure().is_some();
        let has_failures = self.members.has_lost() || self.processes.iter().any(is_failing);
        let record = &self.members.record;
        if record.is_changing() || record.has_failures() || (has_failures && self.manifest.has_rejoin()) {
            let members = self.review(&clusters)?;
            self.perform(self.members.record.steps(&clusters, &members))?;
        }
        self.launch(&BTreeSet::new())
    }

    /// Performs steps, and stores the record after each.
    fn perform(&mut self, steps: Vec<Step<'_>>) -> Result<()> {
        let data = self.context.dir.data();
        for step @ Step { cluster, slot, action } in steps {
            if matches!(action, Action::Create(_) | Action::Remove) {
                self.dismiss(&cluster.root(slot));
                self.members.lost.remove(&cluster.root(slot));
            }
            match action {
                Action::Create(identity) if cluster.has_disk => folders::create(&data, cluster, slot, identity)?,
                Action::Remove => {
                    cluster.processes(slot).iter().try_for_each(|name| folders::set_aside(&data, name))?
                }
                Action::Create(_) | Action::Announce | Action::Admit => {}
            }
            let mut record = self.members.record.clone();
            record.complete(step);
            self.store(record)?;
        }
        Ok(())
    }

    fn store(&mut self, record: MemberRecord) -> Result<()> {
        if record != self.members.record {
            folders::write_record(&self.context.dir.data(), &record)?;
            self.members.record = record;
        }
        Ok(())
    }

    /// Observes the members, and records those that have gone down or recovered.
    fn review(&mut self, clusters: &[Cluster]) -> Result<Vec<Member>> {
        let (members, mut record) = (self.observe(clusters), self.members.record.clone());
        let is_outdated = record.note_failures(clusters, &members);
        self.store(record)?;
        Ok(if is_outdated { self.observe(clusters) } else { members })
    }

    /// Asks all root processes for their status, and classifies the members.
    fn observe(&self, clusters: &[Cluster]) -> Vec<Member> {
        let sockets: Vec<_> = self.roots().map(|process| (&process.root, &process.admin)).collect();
        let ask = |(root, socket): &(&String, &PathBuf)| {
            Ok::<_, Infallible>(admin::members(socket).map(|status| ((*root).clone(), status)))
        };
        let Ok(answers) = in_parallel(&sockets, QUERIES_MAX, ask);
        let failures = self.processes.iter().rev().filter_map(|it| Some((it.root.clone(), it.failure()?))).collect();
        let (statuses, lost) = (answers.into_iter().flatten().collect(), self.members.lost.clone());
        Observation { statuses, lost, failures }.members(&self.members.record, clusters)
    }

    /// Returns the root processes of the `#[rejoin]` members that are ready.
    pub(super) fn ready_members(&self) -> Vec<String> {
        if !self.manifest.has_rejoin() {
            return Vec::new();
        }
        let clusters = self.clusters();
        let ready = self.observe(&clusters).into_iter().filter(|it| it.can_rejoin && it.health == Health::Ready);
        ready
            .filter_map(|it| Some(clusters.iter().find(|cluster| cluster.is_called(&it.cluster))?.root(it.slot)))
            .collect()
    }

    /// Handles the request of a command.
    pub(crate) fn respond(&mut self, request: Request) -> Response {
        // A folder may have been deleted just now.
        self.dismiss_lost();
        let clusters = self.clusters();
        let mut members = match self.review(&clusters) {
            Ok(members) => members,
            // The members can be listed even if the disk is full.
            Err(_) if matches!(request, Request::List) => self.observe(&clusters),
            Err(error) => return Response::Failed(error.to_string()),
        };
        let mut record = self.members.record.clone();
        if let Err(refusal) = request.apply(&mut record, &clusters, &members) {
            return Response::Refused(refusal);
        }
        if record != self.members.record {
            if let Err(error) = self.store(record) {
                return Response::Failed(error.to_string());
            }
            self.maintain_members();
            members = self.observe(&clusters);
        }
        Response::Accepted(Status::new(&self.members.record, &clusters, members, self.members.error.clone()))
    }
}
