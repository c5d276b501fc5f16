//! Block files under power cuts and disk errors.

use super::*;
use crate::disk::simulated::scenario::*;

const LOG: &str = "/new/data/process/log";
const BLOCKS: u64 = 3;

/// Returns a block that spans several sectors, with room for its header.
fn numbered(number: u64) -> Vec<u8> {
    vec![number as u8 + 1; 700]
}

/// Opens a log, and checks that it has all acknowledged blocks. A process acts on the blocks that it reads, which acknowledges them.
fn reopen(path: &str) -> Outcome<BlockFile> {
    let (path, mut blocks) = (Path::new(path), Vec::new());
    let (file, _) = BlockFile::open(open_locked(path)?, path, MAGIC, false, &mut |block| {
        blocks.push(block);
        Ok(())
    })?;
    let is_prefix = (0..).zip(&blocks).all(|(number, block)| *block == numbered(number)[BLOCK_HEADER_BYTES..]);
    ensure(is_prefix && blocks.len() as u64 >= acknowledged(), blocks.len())?;
    acknowledge(blocks.len() as u64);
    Ok(file)
}

/// Appends blocks until the log has `count` of them.
fn fill(path: &str, count: u64) -> Outcome {
    let mut file = reopen(path)?;
    for number in acknowledged()..count {
        file.append(&mut numbered(number))?;
        acknowledge(number + 1);
    }
    Ok(())
}

const APPEND: Scenario = Scenario { prepare: || Ok(()), run: || fill(LOG, BLOCKS), recover: || fill(LOG, 1) };

const BEGIN: Scenario = Scenario {
    prepare: || Ok(()),
    run: || Ok(BlockFile::begin(Path::new("/log"), MAGIC, &mut [1; 100]).map(|_| acknowledge(1))?),
    recover: || {
        let path = Path::new("/log");
        let length = BlockFile::open(open_locked(path)?, path, MAGIC, false, &mut |_| Ok(()))?.0.length();
        ensure(length > 100 * acknowledged(), length)
    },
};

const CUT: Scenario = Scenario {
    prepare: || Ok(reopen("/log")?.file.write_all(b"torn")?),
    run: || reopen("/log").map(|_| acknowledge(1)),
    recover: || {
        let [in_log, in_copy] =
            ["/log", "/log.cut-16"].map(|path| disk::read(Path::new(path)).is_ok_and(|bytes| bytes.ends_with(b"torn")));
        ensure(if in_log { acknowledged() == 0 } else { in_copy }, (in_log, in_copy))
    },
};

#[test]
fn appended_blocks_survive_in_a_new_data_directory() {
    APPEND.assert_recovers();
}

#[test]
fn appended_blocks_survive_at_a_relative_path() {
    Scenario { run: || fill("data/log", 1), recover: || fill("data/log", 1), ..APPEND }.assert_recovers();
}

#[test]
fn a_new_file_survives() {
    BEGIN.assert_recovers();
}

#[test]
fn truncated_bytes_survive_beside_the_file() {
    CUT.assert_recovers();
}

#[test]
fn every_sync_is_needed() {
    let sources = [
        ("block_file.rs", include_str!("../../block_file.rs")),
        ("new_directory.rs", include_str!("../../new_directory.rs")),
    ];
    assert_syncs_are_needed(&[BEGIN, CUT, APPEND], &sources);
}
