//! Members that come and go: sessions, changes, identities and fencing.

use crate::cluster::eventually;
use crate::relay::{DIRECT, FRONT, HELPED, Service, worker};
use harness::{Folder, copy_folder};
use std::rc::Rc;
use std::time::{Duration, Instant};
use suki_runtime::rejoin::{Identity, Storage};
use suki_runtime::{Address, Change, ExitReason, Incarnation, MemberId, Membership, Place};

fn wanted(version: u64, slots: &[u32]) -> Change<()> {
    Change::Wanted { version, slots: slots.iter().copied().map(MemberId::new).collect() }
}

#[test]
fn workers_join_and_leave_and_elements_for_vacant_or_lost_slots_are_dropped() {
    let service = Service::new(&DIRECT, Storage::None);
    let _front = service.start(FRONT);
    let mut client = service.client();
    assert!(service.cluster.get(FRONT, "/ready").contains("200 OK"), "readiness does not wait for members");
    let (_zero, one) = (service.start(worker(0)), service.start(worker(1)));
    assert_eq!((service.joined(0).id, service.joined(1).id), (0, 0), "the first start without disks is a founder's");
    assert_eq!(service.take_changes(), [wanted(0, &[0, 1])]);
    client.send(2, 100, 0);
    assert_eq!(client.ask(1, 1).1, 1);

    service.want(1, &[0, 1, 2]);
    let _two = service.start(worker(2));
    assert_ne!(service.joined(2).id, 0);
    eventually("ready", || service.status(worker(0)).has_completed(1).then_some(()));
    eventually("wanted", || service.status(FRONT).has_completed(1).then_some(()));
    assert!(!service.status(worker(0)).has_completed(2));
    assert_eq!(service.take_changes(), [wanted(1, &[0, 1, 2])]);
    assert_eq!(client.ask(2, 1).1, 1);

    assert_eq!(one.stop(), ExitReason::Stopped);
    service.lost(1);
    let joined: Vec<bool> = service.status(FRONT).clusters["workers"].iter().map(|slot| slot.is_joined).collect();
    assert_eq!(joined, [true, false, true]);
    client.send(1, 100, 0);
    assert_eq!(client.ask(0, 0).0, 0);
    let _one = service.start(worker(1));
    assert_ne!(service.joined(1).id, 0, "a restart without a disk is a new member");
    assert_eq!(client.ask(1, 5).1, 5, "it is empty, and the element for its predecessor is dropped");
}

#[test]
fn a_member_joins_when_all_helpers_have_sessions_and_restarts_as_a_whole() {
    let service = Service::new(&HELPED, Storage::Lazy);
    let (out, helper) = (Place { process: 2, ..FRONT }, Place { process: 3, ..worker(0) });
    let _front = (service.start(FRONT), service.start(out));
    let root = service.start(worker(0));
    service.lost(0);
    let first_helper = service.start(helper);
    assert_eq!(service.joined(0), Incarnation { generation: 1, id: 0 });
    assert_eq!(service.status(helper).incarnation, Some(Incarnation { generation: 1, id: 0 }));
    let mut client = service.client();
    assert_eq!(client.ask(0, 7).1, 7);

    assert_eq!(first_helper.stop(), ExitReason::Stopped);
    let _helper = service.start(helper);
    assert_eq!(root.ended(), ExitReason::DomainLost("workers_in/0/0".into()));
    let _root = service.start(worker(0));
    assert_eq!(service.joined(0), Incarnation { generation: 2, id: 0 });
    assert_eq!(client.ask(0, 1), (0, 8, 7 + 2));
}

#[test]
fn a_durable_member_keeps_its_session_across_a_restart_and_its_state_across_a_long_absence() {
    let service = Service::new(&DIRECT, Storage::Durable);
    let (front, zero) = (service.start(FRONT), service.start(worker(0)));
    assert_eq!(service.joined(0), Incarnation::FOUNDER);
    let mut client = service.client();
    assert_eq!(client.ask(0, 1).1, 1);
    assert_eq!(zero.stop(), ExitReason::Stopped);
    let zero = service.start(worker(0));
    assert_eq!(client.ask(0, 2).1, 3);

    assert_eq!(zero.stop(), ExitReason::Stopped);
    client.send(0, 100, 0);
    service.lost(0);
    let _zero = service.start(worker(0));
    assert_eq!(service.joined(0), Incarnation::FOUNDER);
    assert_eq!(client.ask(0, 4).1, 7);

    // The front has logged its changes, and its replay checks that it sends the same bytes.
    let (folder, crashed) = (service.data().join("front-0-0"), Folder::new());
    copy_folder(&folder, &crashed);
    assert_eq!(front.stop(), ExitReason::Stopped);
    copy_folder(&crashed, &folder);
    let front = service.start(FRONT);
    assert_eq!(service.client().ask(0, 1).1, 8);
    let of_zero =
        |change: &Change<()>| matches!(change, Change::Joined(slot, _) | Change::Lost(slot) if slot.index() == 0);
    let joined = Change::Joined(MemberId::new(0), Incarnation::FOUNDER);
    let replayed: Vec<_> = service.take_changes().into_iter().filter(of_zero).collect();
    assert!(replayed.ends_with(&[joined.clone(), Change::Lost(MemberId::new(0)), joined]), "{replayed:?}");

    // A snapshot has the sessions and the view, so nothing is announced again.
    assert_eq!(front.stop(), ExitReason::Stopped);
    let _front = service.start(FRONT);
    assert_eq!(service.client().ask(0, 1).1, 9);
    assert!(!service.take_changes().iter().any(|change| of_zero(change) || matches!(change, Change::Wanted { .. })));
}

#[test]
fn a_replaced_member_that_still_runs_is_fenced() {
    let service = Service::new(&DIRECT, Storage::Lazy);
    let (_front, zombie) = (service.start(FRONT), service.start(worker(0)));
    service.joined(0);
    let mut client = service.client();
    assert_eq!(client.ask(0, 9).1, 9);

    // The replacement runs on another machine, with a list of addresses.
    let (other, identity) = (Folder::new(), Identity::draw(1));
    identity.create(&other, "workers/0/0").expect("it is new");
    let (data, front) = (other.to_path_buf(), service.cluster.folder.join("front-0-0.sock"));
    let _new = service.start_with(worker(0), move |options| {
        let list = format!("[addresses]\n\"front/0/0\" = \"unix:{}\"\n", front.display());
        std::fs::write(data.join("members.toml"), list).expect("it can be written");
        options.membership = Rc::new(Membership::read(&data.join("members.toml")).expect("it is valid"));
        (options.listen, options.admin) = (Some(Address::Unix(data.join("new.sock"))), None);
        options.data = Some(data);
    });
    assert_eq!(service.joined(0).id, identity.incarnation.id);
    assert_eq!(zombie.ended(), ExitReason::Fenced("front/0/0".into()));
    assert_eq!(client.ask(0, 1).1, 1);
}

#[test]
fn an_old_copy_of_a_folder_is_fenced_for_good() {
    for storage in [Storage::Lazy, Storage::Durable] {
        let (service, copy) = (Service::new(&DIRECT, storage), Folder::new());
        let (_front, zero) = (service.start(FRONT), service.start(worker(0)));
        service.joined(0);
        assert_eq!(zero.stop(), ExitReason::Stopped);
        copy_folder(&service.folder(0), &copy);
        let zero = service.start(worker(0));
        if storage == Storage::Lazy {
            service.joined(0);
        }
        assert_eq!(service.client().ask(0, 1).1, 1);
        assert_eq!(zero.stop(), ExitReason::Stopped);
        copy_folder(&copy, &service.folder(0));
        assert_eq!(service.start(worker(0)).ended(), ExitReason::Fenced("front/0/0".into()));
        assert!(service.refusal(worker(0)).contains("the folder is an old copy"));
    }
}

#[test]
fn a_member_with_a_disk_starts_only_on_its_state() {
    let service = Service::new(&DIRECT, Storage::Lazy);
    assert!(service.refusal(worker(2)).contains("workers-2-0: the folder is missing or empty"));
    assert!(!service.folder(2).exists());
    let zero = service.start(worker(0));
    service.status(worker(0));
    assert_eq!(zero.stop(), ExitReason::Stopped);
    assert!(Identity::founder().create(&service.data(), "workers/0/0").is_err());

    let (file, kept) = (service.folder(0).join(Identity::FILE), Folder::new());
    std::fs::rename(&file, kept.join(Identity::FILE)).expect("it exists");
    assert_eq!(Identity::read(&service.data(), "workers/0/0").expect("it is readable"), Some(Identity::founder()));
    std::fs::write(&file, "{\"format\": 2}").expect("it can be written");
    assert!(service.refusal(worker(0)).contains("a later version of suki-opt"));
    copy_folder(&kept, &service.folder(0));
    assert!(service.refusal(worker(0)).contains("its log is missing"));
}

#[test]
fn a_stalled_member_does_not_stop_the_others_and_joins_again() {
    let service = Service::new(&DIRECT, Storage::None);
    let _all = [FRONT, worker(0), worker(1)].map(|place| service.start(place));
    let (_, before) = (service.joined(0), service.joined(1));
    let (mut client, gate) = (service.client(), service.shared.gate.lock());
    let mut longest = Duration::ZERO;
    for _ in 0..100 {
        let start = Instant::now();
        client.send(1, 0, 1 << 20);
        assert_eq!(client.ask(0, 0).0, 0);
        longest = longest.max(start.elapsed());
    }
    assert!(longest < Duration::from_millis(1_500), "{longest:?}");
    service.lost(1);
    drop(gate);
    assert_eq!(service.joined(1), before);
    assert_eq!(client.ask(1, 3).1, 3);
}

#[test]
fn a_silent_member_is_lost() {
    let service = Service::new(&DIRECT, Storage::None);
    let _all = [FRONT, worker(0), worker(1)].map(|place| service.start(place));
    assert_eq!([0, 1].map(|slot| service.joined(slot).id), [0, 0]);
    let gate = service.shared.gate.lock();
    service.lost(1);
    assert!(service.status(FRONT).clusters["workers"][0].is_joined, "an idle member is not silent");
    drop(gate);
    service.joined(1);
}

#[test]
fn a_member_follows_a_predecessor_whose_generation_exceeds_every_clock() {
    let service = Service::new(&DIRECT, Storage::Lazy);
    let _front = service.start(FRONT);
    let run = |identity: Identity, has_disk: bool| {
        std::fs::remove_dir_all(service.folder(0)).expect("it exists");
        service.create(0, identity);
        let member = service.start_with(worker(0), move |options| options.durable = has_disk);
        let joined = service.joined(0);
        assert_eq!(member.stop(), ExitReason::Stopped);
        joined.generation
    };
    let generations = [
        run(Identity::joining(1), true),
        run(Identity::unordered(), true),
        run(Identity::founder(), false),
        run(Identity::joining(2), true),
    ];
    assert!(generations.is_sorted_by(|a, b| a < b), "{generations:?}");
}
