//! Tests the decisions against observed members, and the folders that they lead to.

use super::request::{Outcome, Request, Status};
use super::*;
use crate::{Error, Manifest};
use serde_json::json;
use std::collections::BTreeMap;
use std::path::PathBuf;
use suki_runtime_base::rejoin::{Identity, MembersStatus, Obstacle, SlotStatus};
use tempfile::TempDir;

/// Returns a plan with `nodes`, which has a helper of two partitions, and a fixed cluster `front`.
fn manifest(founders: Option<u32>, slots: u32) -> Manifest {
    let rejoin = founders.map(|founders| json!({ "founders": founders, "lazy": true, "reports_ready": true }));
    let process = |name: &str, members: u32, parts: u32, rejoin: &Option<_>| json!({ "name": name, "members": members, "parts": parts, "roles": [name], "rejoin": rejoin });
    let role = |name: &str, domain: &str, members: u32| {
        json!({ "name": name, "crate_name": name, "family": domain, "is_cluster": true, "members": members, "parts": 1,
            "restartable": false, "inspects": false })
    };
    let plan = json!({ "format": 1, "program": "p", "hash": "0", "channels": [], "timers": [], "logs": [], "ports": [],
        "processes": [process("nodes", slots, 1, &rejoin), process("help", slots, 2, &rejoin), process("front", 2, 1, &None)],
        "roles": [role("nodes", "nodes", slots), role("help", "nodes", slots), role("front", "front", 2)] });
    serde_json::from_value(plan).expect("it is a manifest")
}

fn draw() -> Identity {
    Identity::draw(0)
}

fn lost() -> Health {
    Health::Lost("gone".into())
}

/// A service with three founders in seven slots, whose members are ready unless `health` has an entry.
struct Service {
    clusters: Vec<Cluster>,
    record: MemberRecord,
    health: BTreeMap<u32, Health>,
}

impl Service {
    fn new() -> Service {
        let (clusters, mut record) = (Cluster::all(&manifest(Some(3), 7), true), MemberRecord::default());
        record.adopt(&clusters, true, |_, _| None, draw);
        let mut service = Service { clusters, record, health: BTreeMap::new() };
        assert_eq!(service.advance(), "create 0, create 1, create 2");
        service
    }

    fn members(&self) -> Vec<Member> {
        let member = |(slot, Slot { id, phase, .. })| {
            let health = self.health.get(&slot).cloned().unwrap_or(Health::Ready);
            Member { cluster: "nodes".into(), slot, can_rejoin: true, id, phase, health }
        };
        self.record.slots(&self.clusters[0]).into_iter().map(member).collect()
    }

    fn replace(&mut self, slot: u32) -> Result<(), Refusal> {
        let members = self.members();
        self.record.replace(&self.clusters, &members, ("nodes", slot), draw())
    }

    fn scale(&mut self, count: u32) -> Result<(), Refusal> {
        let members = self.members();
        self.record.scale(&self.clusters, &members, ("nodes", count), draw)
    }

    fn note_failures(&mut self) -> bool {
        let members = self.members();
        self.record.note_failures(&self.clusters, &members)
    }

    fn status(&self) -> Status {
        Status::new(&self.record, &self.clusters, self.members(), None)
    }

    /// Completes one round of steps, and describes them.
    fn advance(&mut self) -> String {
        let mut steps = self.record.creations(&self.clusters);
        if steps.is_empty() {
            steps = self.record.steps(&self.clusters, &self.members());
        }
        steps.iter().for_each(|step| self.record.complete(*step));
        let word = |step: &Step<'_>| match step.action {
            Action::Create(_) => format!("create {}", step.slot),
            action => format!("{action:?} {}", step.slot).to_lowercase(),
        };
        steps.iter().map(word).collect::<Vec<_>>().join(", ")
    }

    /// Completes all steps that are due, and describes them.
    fn finish(&mut self) -> String {
        let rounds = std::iter::from_fn(|| Some(self.advance()).filter(|steps| !steps.is_empty()));
        rounds.collect::<Vec<_>>().join("; ")
    }

    fn wanted(&self) -> (u64, Vec<u32>) {
        (self.record.version, self.record.wanted().slots("nodes", 3).into_iter().collect())
    }
}

#[test]
fn the_version_of_a_replacement_rises_only_once_it_has_been_met() {
    let mut service = Service::new();
    service.health.insert(1, lost());
    assert_eq!(service.replace(1), Ok(()));
    service.health.insert(1, Health::Connecting);
    assert_eq!((service.finish(), service.wanted()), ("create 1".into(), (0, vec![0, 1, 2])));
    service.health.extend([(1, Health::Behind), (0, Health::Behind)]);
    assert_eq!((service.finish(), service.wanted()), ("announce 1".into(), (1, vec![0, 1, 2])));
    service.health.remove(&1);
    assert_eq!(service.finish(), "", "member 0 has not completed the version");
    service.health.clear();
    assert_eq!(service.finish(), "admit 1");
    assert!(service.members()[1].id != Some(0) && !service.record.is_changing());
}

#[test]
fn a_repeated_command_changes_nothing() {
    let mut service = Service::new();
    assert_eq!((service.replace(1), service.advance(), service.scale(5)), (Ok(()), "create 1".into(), Ok(())));
    let before = service.record.clone();
    assert_eq!((service.replace(1), service.scale(5), &service.record), (Ok(()), Ok(()), &before));
}

#[test]
fn state_is_not_destroyed_while_another_member_is_not_ready() {
    for health in [lost(), Health::Failing("x".into()), Health::Unreachable, Health::Connecting, Health::Behind] {
        let mut service = Service::new();
        service.health.insert(0, health.clone());
        let (before, others) = (service.record.clone(), vec![service.members()[0].clone()]);
        assert_eq!(service.replace(1), Err(Refusal::NotReady { others }), "{health:?}");
        assert_eq!(service.record, before);
        // A member that is down is the one that retires.
        assert_eq!(service.scale(2).is_ok(), health.is_down(), "{health:?}");
    }
    let mut service = Service::new();
    assert_eq!((service.replace(1), service.advance()), (Ok(()), "create 1".into()));
    assert!(matches!(service.replace(2), Err(Refusal::NotReady { .. })), "member 1 is still joining");
}

#[test]
fn state_is_not_destroyed_unless_the_others_are_a_majority() {
    for count in [1, 2] {
        let mut service = Service::new();
        assert_eq!(service.scale(count), Ok(()));
        service.finish();
        let before = service.record.clone();
        assert_eq!(service.replace(0), Err(Refusal::Minority { cluster: "nodes".into() }));
        assert_eq!(service.record, before);
    }
}

#[test]
fn two_lost_members_of_five_are_replaced_one_at_a_time() {
    let mut service = Service::new();
    assert_eq!((service.scale(5), service.finish()), (Ok(()), "create 3, create 4; admit 3, admit 4".into()));
    service.health.extend([(0, lost()), (1, lost())]);
    assert_eq!((service.note_failures(), service.replace(0)), (false, Ok(())));
    service.health.remove(&0);
    assert_eq!(service.finish(), "create 0; announce 0; admit 0");
}

#[track_caller]
fn assert_stalled(outcome: Result<(), Refusal>) {
    assert!(matches!(outcome, Err(Refusal::Stalled { .. })), "{outcome:?}");
}

#[test]
fn a_minority_must_complete_a_new_version_before_a_lost_member_is_given_up() {
    for second in [lost(), Health::Failing("x".into())] {
        let mut service = Service::new();
        service.health.extend([(0, lost()), (1, second)]);
        assert_stalled(service.replace(0));
        assert_eq!([service.note_failures(), service.note_failures()], [true, false]);
        service.health.insert(2, Health::Behind);
        let before = service.record.clone();
        [service.replace(0), service.scale(1), service.scale(2)].into_iter().for_each(assert_stalled);
        assert_eq!((&service.record, service.wanted()), (&before, (1, vec![0, 1, 2])));
        service.health.remove(&2);
        assert_eq!(service.replace(0), Ok(()), "one replica may be enough");
    }
}

#[test]
fn an_unreachable_member_does_not_count_towards_the_majority() {
    let mut service = Service::new();
    service.health.extend([(0, lost()), (1, Health::Unreachable), (2, Health::Behind)]);
    service.note_failures();
    assert_stalled(service.replace(0));
    service.health.insert(1, Health::Behind);
    assert_eq!(service.replace(0), Ok(()));
}

#[test]
fn a_member_that_is_lost_again_raises_the_version_again() {
    let mut service = Service::new();
    service.health.extend([(0, lost()), (1, lost())]);
    assert!(service.note_failures());
    service.health.remove(&1);
    assert!(!service.note_failures());
    service.health.insert(1, lost());
    assert!(service.note_failures());
    service.health.insert(2, lost());
    assert!(service.note_failures());
    assert_stalled(service.replace(0));
}

#[test]
fn members_that_are_joining_do_not_count_towards_the_majority() {
    let mut service = Service::new();
    service.health.extend([(0, lost()), (1, lost())]);
    assert_eq!((service.scale(7), service.advance()), (Ok(()), "create 3, create 4, create 5, create 6".into()));
    service.health.extend((2..7).map(|slot| (slot, Health::Behind)));
    service.note_failures();
    assert_stalled(service.replace(0));
}

#[test]
fn workers_that_do_not_report_ready_are_replaced_without_a_majority() {
    let mut service = Service::new();
    service.clusters[0].reports_ready = false;
    service.health.extend((0..3).map(|slot| (slot, lost())));
    assert_eq!((service.note_failures(), service.replace(0)), (false, Ok(())));
}

#[test]
fn a_later_resize_supersedes_an_unfinished_change() {
    let (mut service, scale) = (Service::new(), |count| Request::Scale { cluster: "nodes".into(), count });
    let replace = Request::Replace { cluster: "nodes".into(), slot: 2 };
    assert_eq!((service.replace(2), service.scale(5)), (Ok(()), Ok(())));
    let status = service.status();
    assert_eq!(replace.outcome(&status), Outcome::Waiting(vec![&status.members[2]]));
    assert_eq!(service.scale(2), Ok(()));
    assert_eq!(scale(5).outcome(&service.status()), Outcome::Superseded(2));
    service.finish();
    let status = service.status();
    assert_eq!([scale(5), replace].map(|it| it.outcome(&status)), [Outcome::Superseded(2), Outcome::Superseded(2)]);
    assert_eq!(scale(2).outcome(&status), Outcome::Complete);
}

#[test]
fn a_retiring_member_runs_until_all_others_are_ready() {
    let mut service = Service::new();
    assert_eq!((service.scale(5), service.finish()), (Ok(()), "create 3, create 4; admit 3, admit 4".into()));
    assert_eq!((service.scale(3), service.wanted()), (Ok(()), (2, vec![0, 1, 2])));
    for health in [Health::Behind, lost()] {
        service.health.insert(2, health);
        assert_eq!(service.finish(), "");
    }
    let members = service.members();
    assert_eq!(blocker(&members[4], &members), Some(&members[2]));
    service.health.clear();
    assert_eq!(service.finish(), "remove 3, remove 4");
}

#[test]
fn an_unfinished_resize_can_be_undone() {
    let mut service = Service::new();
    assert_eq!(service.scale(1), Ok(()));
    service.health.extend([(0, Health::Behind), (2, lost())]);
    assert_eq!((service.scale(3), service.finish()), (Ok(()), "".into()), "even member 2 keeps its state");
    service.health.clear();
    assert_eq!((service.finish(), service.scale(5)), ("admit 1, admit 2".into(), Ok(())));
    service.health.insert(0, Health::Behind);
    assert_eq!((service.scale(3), service.wanted()), (Ok(()), (4, vec![0, 1, 2])));
}

#[test]
fn impossible_changes_are_refused() {
    let mut service = Service::new();
    for count in [0, 8] {
        assert_eq!(service.scale(count), Err(Refusal::Size { cluster: "nodes".into(), count, slots: 7 }));
    }
    assert_eq!(service.replace(3), Err(Refusal::Vacant { cluster: "nodes".into(), slot: 3 }));
    let mut replace = |name| service.record.replace(&service.clusters, &[], (name, 0), draw());
    assert_eq!(replace("front"), Err(Refusal::Fixed { cluster: "front".into() }));
    assert!(matches!(replace("help"), Err(Refusal::UnknownCluster { known, .. }) if known == ["nodes", "front"]));
}

#[test]
fn a_new_program_must_keep_the_founders_and_the_occupied_slots() {
    let mut service = Service::new();
    assert_eq!(service.scale(5), Ok(()));
    let conflicts = |founders, slots| service.record.conflicts(&Cluster::all(&manifest(founders, slots), true)).len();
    assert_eq!([conflicts(Some(3), 9), conflicts(Some(3), 5)], [0, 0]);
    assert_eq!([conflicts(Some(3), 4), conflicts(Some(5), 7), conflicts(None, 7)], [1, 1, 1]);
}

#[test]
fn a_member_is_not_ready_while_an_observer_knows_only_its_predecessor() {
    let status = |own: Identity, seen: Identity| {
        let slot = SlotStatus { slot: 1, is_wanted: true, is_joined: true, incarnation: Some(seen.incarnation) };
        let clusters = [("nodes".into(), vec![slot])].into();
        MembersStatus { incarnation: Some(own.incarnation), wanted: 1, clusters, ..MembersStatus::default() }
    };
    let (old, new) = (Identity::founder(), draw());
    let health = |version, seen| Health::of("nodes", 1, version, &status(new, new), &[&status(old, seen)]);
    assert_eq!([health(1, old), health(1, new), health(2, new)], [Health::Connecting, Health::Ready, Health::Behind]);
}

/// A data directory, which is removed on drop.
struct Data {
    path: PathBuf,
    _parent: TempDir,
}

impl Data {
    fn new() -> Data {
        let parent = tempfile::tempdir().expect("a temporary directory");
        Data { path: parent.path().join("data"), _parent: parent }
    }

    /// Opens it as a supervisor does, and returns the slots that are lost.
    fn open(&self) -> Vec<u32> {
        let clusters = Cluster::all(&manifest(Some(3), 7), true);
        let mut record = folders::open_record(&self.path, "p", &clusters).expect("it can be read");
        for step in record.creations(&clusters) {
            let Action::Create(identity) = step.action else { unreachable!() };
            folders::create(&self.path, step.cluster, step.slot, identity).expect("it can be written");
            record.complete(step);
        }
        folders::write_record(&self.path, &record).expect("it can be written");
        let slots = record.slots(&clusters[0]).into_iter();
        slots
            .filter(|(at, slot)| folders::defect(&self.path, &clusters[0], *at, slot.id).is_some())
            .map(|(at, _)| at)
            .collect()
    }

    fn remove(&self, name: &str) {
        let path = self.path.join(name);
        std::fs::remove_dir_all(&path).or_else(|_| std::fs::remove_file(&path)).expect("it is there");
    }
}

#[test]
fn founders_are_created_only_once() {
    let data = Data::new();
    assert_eq!(data.open(), [0; 0]);
    data.remove("help-1-1");
    assert_eq!(data.open(), [1]);
    data.remove(suki_runtime_base::data_directory::MEMBERS);
    assert_eq!(data.open(), [1], "a directory without a record may be that of a release");
    for slot in 0..3 {
        Cluster::all(&manifest(Some(3), 7), true)[0].processes(slot).iter().for_each(|name| {
            folders::set_aside(&data.path, name).expect("it can be moved");
        });
    }
    assert_eq!(data.open(), [0, 1, 2]);
}

#[test]
fn an_interrupted_creation_keeps_the_folder_that_it_has_set_aside() {
    let (data, cluster, identity) = (Data::new(), &Cluster::all(&manifest(Some(3), 7), true)[0], draw());
    data.open();
    (0..2).for_each(|_| folders::create(&data.path, cluster, 1, identity).expect("it can be written"));
    let read = |dir: PathBuf| Identity::read(&dir, "help/1/1").expect("it can be read");
    assert_eq!(
        [read(data.path.clone()), read(data.path.join(suki_runtime_base::data_directory::RETIRED))],
        [Some(identity), Some(Identity::founder())]
    );
    assert_eq!(data.open(), [1], "the record names another member");
}

#[test]
fn init_creates_no_founder_beside_a_process_that_has_run() {
    let (data, one) = (Data::new(), [("nodes".to_string(), 1)]);
    let init = |named, joins| folders::init(&data.path, &manifest(Some(3), 7), named, joins);
    assert_eq!(init(&[], false).expect("it is new"), ["nodes/0", "nodes/1", "nodes/2"]);
    ["nodes-0-0", "nodes-1-0"]
        .iter()
        .for_each(|name| std::fs::write(data.path.join(name).join("lock"), "").expect("a file"));
    assert!(matches!(init(&one, true), Err(Error::Init { .. })), "it would destroy state");
    data.remove("nodes-1-0");
    assert!(matches!(init(&one, false), Err(Error::Init { .. })));
    assert_eq!(init(&one, true).expect("its folder is gone"), ["nodes/1"]);
    let ids = ["nodes/1/0", "help/1/0"]
        .map(|name| Identity::read(&data.path, name).ok().flatten().map(|it| it.incarnation.id));
    assert!(ids[0] == ids[1] && ids[0] > Some(0), "{ids:?}");
}

/// Returns an identity that was drawn while the clock was an hour ahead.
fn draw_ahead() -> Identity {
    Identity::draw(draw().incarnation.generation + 3_600_000_000)
}

#[test]
fn generations_rise_although_the_clock_is_set_back() {
    let mut service = Service::new();
    let create = |service: &mut Service| {
        let pending = service.record.slot("nodes", 2).and_then(|slot| slot.pending).expect("it is new");
        service.finish();
        service.record = folders::decode(folders::encode(&service.record).as_bytes()).expect("it is valid");
        pending.incarnation.generation
    };
    let members = service.members();
    assert_eq!(service.record.replace(&service.clusters, &members, ("nodes", 2), draw_ahead()), Ok(()));
    let first = create(&mut service);
    assert_eq!(service.replace(2), Ok(()));
    let replaced = create(&mut service);
    assert_eq!((service.scale(2), service.finish(), service.scale(3)), (Ok(()), "remove 2".into(), Ok(())));
    let (added, starts) = (create(&mut service), 100_000);
    assert!(first + starts < replaced && replaced + starts < added, "{first} {replaced} {added}");
}

#[test]
fn a_record_without_a_generation_takes_that_of_the_folders() {
    let (data, clusters, ahead) = (Data::new(), Cluster::all(&manifest(Some(3), 7), true), draw_ahead());
    folders::create(&data.path, &clusters[0], 1, ahead).expect("it can be written");
    let record = folders::open_record(&data.path, "p", &clusters).expect("it can be read");
    assert_eq!(record.generation, ahead.incarnation.generation);
}

#[test]
fn members_that_join_by_hand_are_ordered_by_version_and_not_by_time() {
    let data = Data::new();
    let [later, earlier, repeated, last] = [2, 1, 1, u32::MAX].map(|version| {
        folders::join(&data.path, &manifest(Some(3), 7), &[("nodes".into(), 1)], version).expect("it has not run");
        Identity::read(&data.path, "nodes/1/0").ok().flatten().expect("it exists").incarnation
    });
    assert!(draw_ahead().incarnation < earlier && earlier.generation + 100_000 < later.generation);
    assert!(repeated == earlier && last.generation < 1 << 53);
}

#[test]
fn the_others_must_complete_a_new_version_before_state_is_destroyed() {
    let prepare = |health: &[(u32, Health)]| {
        let mut service = Service::new();
        service.health.extend(health.iter().cloned());
        let members = service.members();
        let result = service.record.prepare_replacement(&service.clusters, &members, ("nodes", 1));
        assert!(!service.record.is_changing());
        (result.is_ok(), service.record.version)
    };
    assert_eq!(
        [prepare(&[]), prepare(&[(1, Health::Stalled)]), prepare(&[(1, lost())])],
        [(true, 1), (true, 1), (true, 0)]
    );
    assert_eq!([prepare(&[(0, Health::Stalled)]), prepare(&[(0, Health::Stalled), (1, lost())])], [(false, 0); 2]);
}

#[test]
fn a_version_from_the_past_does_not_make_a_member_ready() {
    let health = |obstacle| {
        let own = MembersStatus { reports_ready: true, ready: Some(0), obstacle, ..MembersStatus::default() };
        Health::of("nodes", 1, 0, &own, &[])
    };
    assert_eq!(
        [None, Some(Obstacle::Behind), Some(Obstacle::Stalled)].map(health),
        [Health::Ready, Health::Behind, Health::Stalled]
    );
}
