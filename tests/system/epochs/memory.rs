//! The time and memory of a job on large files.

use super::Generated;
use crate::support::run;
use harness::{Process, Service};
use std::collections::BTreeMap;
use std::fs;
use std::io::Write;
use std::time::Duration;

/// Counts the words of 125, 250, 500 and 1,000 MB with 50,000 distinct words, and prints the time and the memory of each run.
#[test]
#[ignore = "campaign: reads 2 GB"]
fn long_campaign_of_word_count_in_bounded_memory() {
    const WORDS: u64 = 50_000;
    let word = |n: u64| format!("w{:05}{}", n * 7_919 % WORDS, if n % 10 == 9 { '\n' } else { ' ' });
    let (block, back_end) = ((0..WORDS).map(word).collect::<String>(), Generated("release"));
    let folder = back_end.folder("large", &[("book.txt", b"")]);
    // As written, the program sends every word, so only backpressure bounds its memory.
    let as_written = ["--plan", "source"];
    assert_eq!(run(back_end.example("word_count", &folder).args(as_written)).code, 0);
    let mut book = fs::File::options().append(true).open(folder.join("book.txt")).expect("it exists");
    let (mut blocks, mut ticks_per_mb) = (0, Vec::new());
    for mb in [125, 250, 500, 1_000] {
        while blocks * block.len() < mb * 1_000_000 {
            book.write_all(block.as_bytes()).expect("the disk has room");
            blocks += 1;
        }
        let totals = fs::File::create(folder.join("totals")).expect("the folder can be written");
        let mut job = Service::of(back_end.example("word_count", &folder).args(as_written).stdout(totals));
        let mut usages = BTreeMap::new();
        while !job.has_exited() {
            usages.extend(job.processes("").iter().filter_map(|process| Some((process.id, usage(process)?))));
            std::thread::sleep(Duration::from_millis(20));
        }
        let expected: String = (0..WORDS).map(|n| format!("w{n:05}\t{blocks}\n")).collect();
        assert!(
            job.wait().code() == Some(0) && fs::read_to_string(folder.join("totals")).is_ok_and(|it| it == expected)
        );
        let (peak_kib, ticks) = usages.values().fold((0, 0), |sum, one| (sum.0 + one.0, sum.1 + one.1));
        println!("{mb} MB: {} ms of CPU time, {} MiB in {} processes", 10 * ticks, peak_kib >> 10, usages.len());
        assert!(usages.len() == 2 && peak_kib << 10 < 100_000_000);
        ticks_per_mb.push(ticks as f64 / mb as f64);
    }
    assert!(ticks_per_mb[3] < 1.5 * ticks_per_mb[0], "{ticks_per_mb:?}");
    fs::remove_dir_all(folder).expect("it is ours");
}

/// Returns the peak resident memory of a process in KiB, and its CPU time in ticks of 10 ms.
fn usage(process: &Process) -> Option<(u64, u64)> {
    let (peak_kib, stat) = (process.memory_kib("VmHWM")?, process.read("stat")?);
    let times = stat.rsplit_once(')')?.1.split_whitespace().skip(11).take(2);
    Some((peak_kib, times.filter_map(|ticks| ticks.parse::<u64>().ok()).sum()))
}
