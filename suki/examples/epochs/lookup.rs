//! Joins events with a table. Both come from programs, which may pause.

use suki::prelude::*;

#[suki::process]
pub struct Reader;
#[suki::epoch(Reader, windows(100ms).idle_after(40ms))]
pub struct Pane;

/// Replaces the key of each `(key, time)` from `events.sh` by its value in `table.sh`.
#[suki::flow]
pub fn lookup(reader: Reader, pane: Pane) {
    let table = reader.read_from::<(u64, u64)>(suki::program("sh table.sh")).window(pane, |_| 0);
    let events = reader.read_from::<(u64, u64)>(suki::program("sh events.sh")).window(pane, |event| event.1);
    let _late = events.late();
    let _joined = events.join(table.persist()).map(|x| x.1).write_to(suki::csv("joined"));
}
