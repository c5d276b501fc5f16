//! The head of a snapshot or log file: its process, its plan, and the code that wrote it.
//!
//! In a log file, the head is `MARKER` followed by MessagePack, which does not depend on the codec.

mod old_data;

use super::writer::Writer;
use crate::ids::random_id;
use crate::{Place, Plan, Recovered, msgpack, route};
use serde::{Deserialize, Serialize};
use twox_hash::XxHash3_64;

/// The name of the format; its last byte is the version.
const MARKER: [u8; 8] = *b"sukihed2";

/// The beginning of each file.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Head {
    /// The name of the process.
    process: String,
    /// The hash of the plan that began the file.
    plan: u64,
    /// The hash of its processes, channels, timers and logs.
    shape: u64,
    /// The process keeps it for ever: it is how peers know that nothing is lost.
    pub incarnation: u64,
    /// By log: how many elements were there before the first turn. `recover` gives only these.
    pub recovered: Vec<u64>,
    /// The code that began the file; none in the first format.
    pub writer: Option<Writer>,
}

impl Head {
    /// Creates the head of a process that starts for the first time.
    pub fn new(plan: &Plan, me: Place, recovered: &Recovered) -> Head {
        let first =
            Head { process: plan.name(me), incarnation: random_id(), recovered: recovered.counts(), ..Head::default() };
        first.next(plan)
    }

    /// Returns this head for a process that continues the sessions of `before`.
    pub fn following(self, before: &Head) -> Head {
        Head { incarnation: before.incarnation, ..self }
    }

    /// Returns the head of the next file that this executable writes for the same process.
    pub fn next(&self, plan: &Plan) -> Head {
        Head { plan: plan.hash, shape: shape(plan), writer: Some(Writer::current()), ..self.clone() }
    }

    /// Appends the head to the first block of a log file.
    ///
    /// # Errors
    /// Fails only if MessagePack cannot represent a field.
    pub fn encode(&self, block: &mut Vec<u8>) -> Result<(), msgpack::Error> {
        block.extend(MARKER);
        msgpack::encode(self, block)
    }

    /// Reads the first block of a log file, in either format.
    ///
    /// # Errors
    /// Fails if a later version or another codec wrote it.
    pub fn decode(block: &[u8]) -> Result<Head, String> {
        if let Some(mut fields) = block.strip_prefix(&MARKER) {
            return msgpack::decode(&mut msgpack::Input::new(&mut fields)).map_err(|error| error.to_string());
        }
        if block.starts_with(&MARKER[..MARKER.len() - 1]) {
            return Err(
                "a later version of suki-opt wrote it. Use that version, or restore a backup of the folder".into()
            );
        }
        old_data::decode(block)
            .ok_or_else(|| "its header cannot be decoded. Build the program with the codec that wrote it".into())
    }

    /// The name of the process.
    pub fn process(&self) -> &str {
        &self.process
    }

    /// Its kind: the name without member and part.
    pub fn kind(&self) -> &str {
        self.process.split('/').next().unwrap_or_default()
    }

    /// The hash of the plan that began the file.
    pub fn plan(&self) -> u64 {
        self.plan
    }

    /// Returns the description of the code that began the file.
    pub fn writer(&self) -> Writer {
        self.writer.clone().unwrap_or_else(Writer::unrecorded)
    }

    /// Whether the running executable began the file, with this plan.
    pub fn is_current(&self, plan: &Plan) -> bool {
        self.plan == plan.hash && self.writer == Some(Writer::current())
    }

    /// Whether the numbers of processes, channels, timers and logs in the file mean the same in `plan`.
    pub fn has_shape_of(&self, plan: &Plan) -> bool {
        self.shape == if self.writer.is_some() { shape(plan) } else { old_data::shape(plan) }
    }

    /// Whether `plan` is partitioned, and this build assigns keys to other partitions than the writer did.
    pub fn has_other_partitioning(&self, plan: &Plan) -> bool {
        is_split(plan) && self.writer().partitioning != route::fingerprint()
    }

    /// Checks that the process can continue from the file without a migration. The replay of a log also compares the output of
    /// each turn. `has_same_forms`: all channels have the schema fingerprints that they had.
    ///
    /// # Errors
    /// Returns the difference, and what to do about it.
    pub fn fits(&self, plan: &Plan, me: Place, has_same_forms: bool) -> Result<(), String> {
        if self.process != plan.name(me) {
            return Err(format!("it is the state of {}", self.process));
        }
        self.writer().check_codec()?;
        // With other keys, the state of one partition would belong to another.
        let why = if !self.has_shape_of(plan) || (self.plan != plan.hash && is_split(plan) && !has_same_forms) {
            "it is the state of a different plan, or of code with different channel or timer names"
        } else if self.has_other_partitioning(plan) {
            "it was written by code that assigns keys to different partitions"
        } else {
            return Ok(());
        };
        Err(format!(
            "{why}. Migrate it with `suki-opt upgrade`, start the program that wrote it, or choose another --data"
        ))
    }
}

fn is_split(plan: &Plan) -> bool {
    plan.processes.iter().any(|process| process.parts > 1)
}

/// Hashes everything in a plan that log entries refer to. The result is stored, so the encoding is fixed.
fn shape(plan: &Plan) -> u64 {
    let mut bytes = Vec::new();
    let mut add = |tag: u8, name: &str, numbers: &[u32]| {
        bytes.push(tag);
        bytes.extend([name.len() as u32].iter().chain(numbers).flat_map(|number| number.to_le_bytes()));
        bytes.extend(name.as_bytes());
    };
    plan.processes.iter().for_each(|it| add(b'p', it.name, &[it.members, it.parts]));
    plan.roles
        .iter()
        .for_each(|it| add(b'r', it.name, &[it.process.map_or(u32::MAX, u32::from), it.members, it.parts]));
    plan.channels.iter().for_each(|it| add(b'c', it.name, &[it.from.into(), it.to.into()]));
    plan.timers.iter().for_each(|it| add(b't', it.name, &[it.role.into()]));
    plan.logs.iter().for_each(|it| add(b'l', it.name, &[it.role.into()]));
    XxHash3_64::oneshot(&bytes)
}
