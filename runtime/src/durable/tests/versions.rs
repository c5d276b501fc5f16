//! Folders that other code wrote. Each test rewrites the head of a log, as another build would have written it.

use super::*;
use crate::block_file::{self, BLOCK_HEADER_BYTES, BlockFile};
use crate::control::{Inspection, Origin};
use crate::op::old_data::{SEMANTICS, Semantics};
use crate::turn_log::writer::Writer;
use crate::turn_log::{Head, MAGIC};
use crate::wire::{Codec, Wire};

/// Encodes a head of [`PLAN`] as the releases without a [`Writer`] did. They hashed this text for its shape.
pub fn first_head(head: &Head) -> Vec<u8> {
    let shape = concat!(
        r#"([Process { name: "adder", members: 1, parts: 1 }, Process { name: "listener", members: 1, parts: 1 }], "#,
        r#"[("adder", Some(0), 1, 1), ("clients", None, 1, 1), ("listener", Some(1), 1, 1)], "#,
        r#"[("numbers", 1, 0), ("sums", 0, 1), ("told", 0, 2), ("itself", 0, 0)], [], [Log { name: "numbers", role: 0 }])"#,
    );
    let fields =
        (head.process(), head.plan(), XxHash3_64::oneshot(shape.as_bytes()), head.incarnation, &head.recovered);
    let mut bytes = Vec::new();
    Wire::encode(&fields, &mut bytes).expect("it has an encoding");
    bytes
}

/// Returns a function that encodes a head after `change` has edited its writer.
fn written_by(change: impl Fn(&mut Writer)) -> impl Fn(&Head) -> Vec<u8> {
    move |head| {
        let (mut head, mut bytes) = (head.clone(), Vec::new());
        head.writer.iter_mut().for_each(&change);
        head.encode(&mut bytes).expect("it has an encoding");
        bytes
    }
}

/// Crashes a process of `plan` after one request, and replaces the head of its log. Returns the folder and the state.
fn crashed(name: &str, plan: &'static Plan, head: impl Fn(&Head) -> Vec<u8>) -> (Folder, (Adder, Vec<Vec<u8>>)) {
    let folder = Folder::roomy(name);
    let mut running = Running::of(plan, &folder).expect("it is new");
    running.add(1, 5);
    let state = running.state();
    drop(running);
    replace_head(&folder, head);
    (folder, state)
}

fn replace_head(folder: &Folder, head: impl Fn(&Head) -> Vec<u8>) {
    let (path, mut blocks) = (folder.file("turns.0"), Vec::new());
    let read = block_file::read(&File::open(&path).expect("it is there"), MAGIC, false, &mut |block| {
        let block = if blocks.is_empty() { head(&Head::decode(&block).expect("it is a head")) } else { block };
        blocks.push([&[0; BLOCK_HEADER_BYTES], &block[..]].concat());
        Ok(())
    });
    read.expect("it is whole");
    std::fs::remove_file(&path).expect("it is there");
    let mut file = BlockFile::begin(&path, MAGIC, &mut blocks[0]).expect("it is new");
    blocks[1..].iter_mut().for_each(|block| file.append(block).expect("it can be written"));
}

fn inspected(plan: &Plan, folder: &Folder) -> Result<Inspection, ServeError> {
    let folder = folder.0.path().join("data");
    inspect(plan, &crate::rejoin::Layout::NONE, false, &Origin { folder, ..Origin::default() })
}

/// Checks that a process of `plan` refuses the folder for this reason, and leaves its log unchanged.
#[track_caller]
fn check_refused(plan: &'static Plan, folder: &Folder, why: &str) {
    let log = || std::fs::read(folder.file("turns.0")).expect("it is there");
    let before = log();
    let error = Running::of(plan, folder).err().expect("it must not start").to_string();
    assert!(error.contains(why), "{error}");
    assert!(log() == before && !folder.file("turns.1").exists());
}

#[test]
fn the_log_of_another_executable_is_never_extended() {
    let other = written_by(|writer| writer.executable = Some(1));
    let first: &dyn Fn(&Head) -> Vec<u8> = &first_head;
    let heads = [(first, "adder-0000000000000005"), (&other, "adder-0000000000000005-0000000000000001")];
    for (head, name) in heads {
        let (folder, state) = crashed(name, &PLAN, head);
        let data = folder.0.path().join("data");
        let [kept, unused] = [name, "adder-0000000000000004"].map(|name| data.join("programs").join(name));
        std::fs::create_dir(data.join("programs")).expect("it is new");
        [&kept, &unused].iter().for_each(|path| std::fs::write(path, "earlier").expect("it can be written"));
        keep_program(&PLAN, ME, &data, None).expect("there is room");
        assert_eq!((std::fs::read(&kept).ok(), unused.exists()), (Some(b"earlier".into()), false));
        let found = inspected(&PLAN, &folder).expect("it can be read");
        assert!(found.is_own && found.has_other_writer && !found.restless.is_empty(), "{found:?}");
        assert_eq!(found.processes[0].program.as_ref(), Some(&kept));

        let log = std::fs::read(folder.file("turns.0")).expect("it is there");
        let mut running = Running::start(&folder).expect("it sends the same bytes");
        assert_eq!(running.state(), state);
        running.add(1, 6);
        drop(running);
        assert_eq!(std::fs::read(folder.file("turns.0")).ok(), Some(log));
        let found = inspected(&PLAN, &folder).expect("it can be read");
        assert!(!found.has_other_writer && found.processes[0].program.as_ref().is_some_and(|path| *path != kept));
    }
}

/// Subtracts each number from a balance, and sends nothing, so that no checksum shows another result.
#[derive(Default)]
struct Balance<const WRAPS: bool, const IS_GUARDED: bool>(u64);

impl<const WRAPS: bool, const IS_GUARDED: bool> Node for Balance<WRAPS, IS_GUARDED> {
    fn receive(&mut self, _: u16, _: Sender, payload: &[u8]) -> Result<(), WireError> {
        let amount: u64 = decode(payload)?;
        let rest = || if WRAPS { self.0.wrapping_sub(amount) } else { self.0.strict_sub(amount) };
        self.0 = if IS_GUARDED { crate::poison::catch(rest).unwrap_or(self.0) } else { rest() };
        Ok(())
    }

    fn turn(&mut self, _: &mut Net) {}
}

/// Returns the folder of a process that has crashed after it has withdrawn 5 from 0.
fn overdrawn<N: Node + Default>() -> Folder {
    let folder = Folder::roomy("overdrawn");
    Running::<N>::with(&PLAN, &folder.options()).expect("it is new").add(1, 5);
    folder
}

#[test]
fn an_overflow_that_has_wrapped_is_neither_undone_nor_quarantined() {
    let folder = overdrawn::<Balance<true, false>>();
    replace_head(&folder, written_by(|writer| writer.checks_overflow = false));
    let plain = Running::<Balance<false, false>>::with(&PLAN, &folder.options()).err();
    let guarded = Running::<Balance<false, true>>::with(&PLAN, &folder.options()).err();
    for refusal in [plain, guarded] {
        let refusal = refusal.expect("it must not start").to_string();
        assert!(refusal.contains("turn 1: the program overflows"), "{refusal}");
    }
    assert!(!folder.file("quarantine").exists());
    let writer = Running::<Balance<true, false>>::with(&PLAN, &folder.options()).expect("the log is whole");
    assert_eq!(writer.node.0, 5u64.wrapping_neg());
}

#[test]
fn an_overflow_that_a_guard_has_caught_is_replayed() {
    let folder = overdrawn::<Balance<false, true>>();
    replace_head(&folder, written_by(|writer| writer.executable = Some(1)));
    let running = Running::<Balance<false, true>>::with(&PLAN, &folder.options()).expect("its writer had checks");
    assert_eq!(running.node.0, 0);
}

/// Records the semantics of the operators at each request.
#[derive(Default)]
struct Observer(Vec<Semantics>);

impl Node for Observer {
    fn receive(&mut self, _: u16, _: Sender, _: &[u8]) -> Result<(), WireError> {
        self.0.push(SEMANTICS.get());
        Ok(())
    }

    fn turn(&mut self, _: &mut Net) {}
}

#[test]
fn each_file_is_replayed_with_the_semantics_of_its_writer() {
    let folder = Folder::roomy("semantics");
    let open = || Running::<Observer>::with(&PLAN, &folder.options()).expect("it is whole");
    open().add(1, 5);
    replace_head(&folder, written_by(|writer| writer.checks_overflow = false));
    open().add(2, 5);
    assert_eq!(open().node.0, [Semantics::JoinsIgnoreRepeats, Semantics::Current]);
}

#[test]
fn other_channel_names_need_a_migration() {
    static RENAMED: Plan = Plan {
        channels: &[
            channel("send_1", CLIENTS, 0),
            channel("sums", 0, CLIENTS),
            channel("told", 0, LISTENER),
            channel("itself", 0, 0),
        ],
        ..PLAN
    };
    for (folder, _) in [crashed("names", &PLAN, written_by(|_| {})), crashed("first-names", &PLAN, first_head)] {
        check_refused(&RENAMED, &folder, "different channel or timer names");
        assert!(!inspected(&RENAMED, &folder).expect("it can be read").is_own);
    }
}

#[test]
fn another_partition_hash_needs_a_migration_if_the_plan_is_partitioned() {
    static SPLIT: Plan =
        Plan { processes: &[process("adder"), crate::Process { parts: 2, ..process("listener") }], ..PLAN };
    let (folder, _) = crashed("split", &SPLIT, written_by(|writer| writer.partitioning ^= 1));
    check_refused(&SPLIT, &folder, "assigns keys to different partitions");
    assert!(!inspected(&SPLIT, &folder).expect("it can be read").is_own);
    let (folder, state) = crashed("whole", &PLAN, written_by(|writer| writer.partitioning ^= 1));
    assert_eq!(Running::start(&folder).expect("it has no partitions").state(), state);
}

#[test]
fn another_codec_or_a_later_format_is_refused() {
    let (folder, _) = crashed("codec", &PLAN, written_by(|writer| writer.codec = "morse".into()));
    check_refused(&PLAN, &folder, "with the codec morse");
    assert!(inspected(&PLAN, &folder).is_err());
    check_refused(&PLAN, &crashed("later", &PLAN, |_| b"sukihed3".into()).0, "a later version of suki-opt");
}
