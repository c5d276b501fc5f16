//! What an interrupted write leaves is cut off, and damage is told.

mod power;

use super::*;
use tempfile::TempDir;

const MAGIC: [u8; 8] = *b"sukitest";

type Opened = (BlockFile, Vec<Vec<u8>>, Option<Cut>);

struct Folder(TempDir);

impl Folder {
    fn new() -> Folder {
        Folder(tempfile::tempdir().expect("a temporary directory"))
    }

    fn file(&self) -> PathBuf {
        self.0.path().join("blocks")
    }

    /// Opens the file: what is in it, and what was cut off.
    fn open(&self) -> Result<Opened, BlockError> {
        let file = File::new(&self.file(), Access::UpdateOrCreate)?;
        let mut found = Vec::new();
        let (file, cut) = BlockFile::open(file, &self.file(), MAGIC, false, &mut |block| {
            found.push(block);
            Ok(())
        })?;
        Ok((file, found, cut))
    }

    /// The bytes of a new file with these blocks.
    fn written(&self, blocks: &[&[u8]]) -> Vec<u8> {
        let _ = std::fs::remove_file(self.file());
        let (mut file, ..) = self.open().expect("it is new");
        blocks.iter().for_each(|block| append(&mut file, block));
        std::fs::read(self.file()).expect("it is there")
    }
}

fn append(file: &mut BlockFile, payload: &[u8]) {
    file.append(&mut [&[0; BLOCK_HEADER_BYTES], payload].concat()).expect("it is written");
}

#[test]
fn whatever_is_left_of_the_last_write_is_kept_beside_the_file() {
    let folder = Folder::new();
    let blocks: [&[u8]; 3] = [b"one", b"", b"the third"];
    let whole = folder.written(&blocks);
    let second = FILE_HEADER_BYTES + BLOCK_HEADER_BYTES + 3;
    let ends = [FILE_HEADER_BYTES, second, second + BLOCK_HEADER_BYTES, whole.len()];
    for length in 0..=whole.len() {
        std::fs::write(folder.file(), &whole[..length]).expect("it can be written");
        let count = ends.iter().filter(|end| **end <= length).count().saturating_sub(1);
        let (mut file, found, cut) = folder.open().expect("only the end is missing");
        assert_eq!(found, blocks[..count], "{length} bytes");
        let rest = if length < FILE_HEADER_BYTES { &[][..] } else { &whole[ends[count]..length] };
        assert_eq!(cut.as_ref().map_or(0, |cut| cut.bytes), rest.len() as u64);
        if let Some(kept) = cut.and_then(|cut| cut.kept) {
            assert_eq!(std::fs::read(kept).expect("it was written"), rest);
        }
        append(&mut file, b"more");
        let (_, found, cut) = folder.open().expect("it is whole");
        assert_eq!(
            (found, cut),
            ([&blocks[..count], &[b"more"]].concat().iter().map(|one| one.to_vec()).collect(), None)
        );
    }
}

#[test]
fn pages_of_the_last_write_may_be_missing() {
    let folder = Folder::new();
    let long: Vec<u8> = (0..9_000_u32).map(|at| at as u8 | 1).collect();
    let whole = folder.written(&[b"before", &long]);
    for from in [4_096, 8_192] {
        let mut bytes = whole.clone();
        bytes[from..from + 512].fill(0);
        std::fs::write(folder.file(), &bytes).expect("it can be written");
        let (_, found, cut) = folder.open().expect("only the last write is incomplete");
        assert_eq!(found, [b"before"]);
        assert!(cut.expect("it was cut off").kept.is_some());
    }
    std::fs::write(folder.file(), [&whole[..], &[0; 4_096]].concat()).expect("it can be written");
    let (_, found, cut) = folder.open().expect("the file system has made it longer");
    assert_eq!((found.len(), cut.expect("it was cut off").kept), (2, None));
}

#[test]
fn each_flipped_bit_before_the_last_block_is_found() {
    let folder = Folder::new();
    let whole = folder.written(&[b"first", b"second", b"third"]);
    let last = whole.len() - BLOCK_HEADER_BYTES - b"third".len();
    for bit in 0..last * 8 {
        let mut bytes = whole.clone();
        bytes[bit / 8] ^= 1 << (bit % 8);
        std::fs::write(folder.file(), &bytes).expect("it can be written");
        // The advice for a damaged end, to truncate the file, would lose the blocks that follow.
        assert!(matches!(folder.open(), Err(BlockError::Damaged | BlockError::Magic)), "bit {bit}");
        assert_eq!(std::fs::read(folder.file()).expect("it is there"), bytes, "it is unchanged");
    }
}

/// The second payload ends in zeros, as a torn write does.
#[test]
fn each_flipped_bit_in_the_last_block_is_found() {
    let folder = Folder::new();
    for payload in [b"second".to_vec(), [&b"second"[..], &[0; 24]].concat()] {
        let whole = folder.written(&[b"first", &payload]);
        let last = whole.len() - BLOCK_HEADER_BYTES - payload.len();
        for bit in last * 8..whole.len() * 8 {
            let mut bytes = whole.clone();
            bytes[bit / 8] ^= 1 << (bit % 8);
            std::fs::write(folder.file(), &bytes).expect("it can be written");
            assert!(matches!(folder.open(), Err(BlockError::DamagedEnd(at)) if at == last as u64), "bit {bit}");
            assert_eq!(std::fs::read(folder.file()).expect("it is there"), bytes, "it is unchanged");
        }
    }
}

#[test]
fn any_sector_of_the_last_write_may_be_missing() {
    let folder = Folder::new();
    // The sector boundary falls on each byte of the last block in turn.
    let payload = [7, 7, 7, 0, 1, 0];
    for last in 512 - BLOCK_HEADER_BYTES - payload.len() + 2..512 {
        let whole = folder.written(&[&vec![1; last - FILE_HEADER_BYTES - BLOCK_HEADER_BYTES], &payload]);
        for missing in [last..512, 512..whole.len()] {
            let mut bytes = whole.clone();
            bytes[missing.clone()].fill(0);
            std::fs::write(folder.file(), &bytes).expect("it can be written");
            let (_, found, _) = folder.open().unwrap_or_else(|error| panic!("{missing:?}: {error}"));
            assert_eq!(found.len(), 1, "{missing:?}");
        }
    }
}

#[test]
fn a_new_file_of_zeros_is_begun_again() {
    let folder = Folder::new();
    for length in [1, 16, 90, 4_096] {
        std::fs::write(folder.file(), vec![0; length]).expect("it can be written");
        let (mut file, ..) = folder.open().expect("nothing was in it");
        append(&mut file, b"one");
        assert_eq!(folder.open().expect("it is whole").1, [b"one"], "{length} bytes");
    }
    for bytes in [vec![0; 4_097], [&[0; 16][..], b"data"].concat()] {
        std::fs::write(folder.file(), bytes).expect("it can be written");
        assert!(matches!(folder.open(), Err(BlockError::Magic)), "it has had records");
    }
}

#[test]
fn payloads_that_look_like_blocks_are_none() {
    let folder = Folder::new();
    let inner = folder.written(&[b"inner"]);
    let whole = folder.written(&[b"before", &inner[FILE_HEADER_BYTES..], &inner]);
    std::fs::write(folder.file(), &whole[..whole.len() - 1]).expect("it can be written");
    let (_, found, _) = folder.open().expect("only the last write is incomplete");
    assert_eq!(found.len(), 2);
}

#[test]
fn an_incomplete_header_is_written_again() {
    let folder = Folder::new();
    let header = folder.written(&[]);
    for at in MAGIC.len()..FILE_HEADER_BYTES {
        let mut bytes = header.clone();
        bytes[at] ^= 4;
        std::fs::write(folder.file(), &bytes).expect("it can be written");
        let (mut file, ..) = folder.open().expect("nothing was in it");
        append(&mut file, b"one");
        drop(file);
        assert_eq!(folder.open().expect("it is whole").1, [b"one"], "byte {at}");
    }
}

/// Syncing a file does not sync its name. Valgrind shows the system calls of this very test.
#[test]
#[ignore = "slow: needs Valgrind"]
fn names_of_new_files_are_synced() {
    const FOLDER: &str = "SUKI_SYNCED_FOLDER";
    if let Some(folder) = std::env::var_os(FOLDER) {
        open_locked(&Path::new(&folder).join("new/log")).expect("it is made");
        return;
    }
    let folder = Folder::new();
    let mut valgrind = std::process::Command::new("valgrind");
    valgrind.args(["--tool=none", "--trace-syscalls=yes"]).arg(std::env::current_exe().expect("it runs"));
    valgrind
        .args(["--ignored", "--exact", "block_file::tests::names_of_new_files_are_synced"])
        .env(FOLDER, folder.0.path());
    let ended = valgrind.output().expect("this test needs Valgrind");
    let said = String::from_utf8_lossy(&ended.stderr);
    let calls: Vec<&str> =
        said.lines().filter(|line| ["sys_openat", "sys_fsync"].iter().any(|call| line.contains(call))).collect();
    for path in [folder.0.path().join("new"), folder.0.path().to_path_buf()] {
        let opened = format!("({})", path.display());
        let is_synced = calls.windows(2).any(|two| two[0].contains(&opened) && two[1].contains("sys_fsync"));
        assert!(is_synced, "{}:\n{said}", path.display());
    }
}
