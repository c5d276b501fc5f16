//! Counts the events of a file in windows, as far as the times from a program have advanced.

use suki::prelude::*;

#[suki::process]
pub struct Reader;
#[suki::epoch(Reader, windows(1s).late_after(100ms))]
pub struct Second;

/// Counts the times in `events.jsonl`, and those that `feed.sh` prints, by their last digits.
#[suki::flow]
pub fn paced(reader: Reader, second: Second) {
    let events = reader.read_from::<u64>(suki::json_lines("events.jsonl")).window(second, |time| *time);
    let pace = reader.read_from::<u64>(suki::program("sh feed.sh")).window(second, |time| *time);
    let _late = events.late().write_to(suki::csv("late.csv"));
    let _ignored = pace.late();
    let _digits = events.union(pace).key_by(|time| *time % 10).count().entries().write_to(suki::csv("digits"));
}
