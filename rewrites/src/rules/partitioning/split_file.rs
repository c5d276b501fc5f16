//! Lets partitions parse or format the blocks of a file. This module offers the formatting; the offers to parse, as below, are made in
//! `split_epoch`.
//!
//! ```text
//! before:
//!     epoch job at server: whole;
//!     let rows = server.read_from::<String>(lines("book.txt")).batch(job);
//! after:
//!     helper server_helper of server[4];
//!     epoch job at server: whole;
//!     let rows = server_helper.read_from::<String>(#[split] lines("book.txt")).batch(job);
//! ```

use super::split_epoch::{self, Request};
use crate::Sort;
use crate::analyses::epochs::FILE_NAME;
use crate::rules::{Apply, Rule};

pub(crate) const RULE: Rule = Rule {
    name: FILE_NAME,
    effect: Some("files whose rows the partitions parse or format"),
    statement: "a file => the concatenation of its blocks, whichever partitions parse or format them",
    condition: "a block ends with a row; one watermark gets the times of all blocks in order; ordered rows are collected \
                in the order in which they were dealt; outside the theorem: an input only feeds the epochs of a finite program",
    reason: "Rows are parsed and formatted independently.",
    counter_example: "A partition with its own watermark accepts a late element.",
    theorem: "split_file",
    armed_by: &[Sort::Source],
    apply: Apply::Placement(|encoded, demand| Request::of(encoded, demand).map_or(Vec::new(), Request::formatted_rows)),
    ..split_epoch::RULE
};
