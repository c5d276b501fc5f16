//! The heads of 0.1.1, which have no marker and no writer, and are encoded with the codec.

use super::Head;
use crate::Plan;
use crate::wire::{Codec, Wire};
use twox_hash::XxHash3_64;

/// Decodes such a head.
pub fn decode(block: &[u8]) -> Option<Head> {
    let (process, plan, shape, incarnation, recovered) = Wire::decode(block).ok()?;
    Some(Head { process, plan, shape, incarnation, recovered, writer: None })
}

/// Computes the shape in such a head, which is a hash of the text that is spelled out here.
pub fn shape(plan: &Plan) -> u64 {
    fn list<T>(items: &[T], text: impl Fn(&T) -> String) -> String {
        format!("[{}]", items.iter().map(text).collect::<Vec<_>>().join(", "))
    }
    let lists = [
        list(plan.processes, |it| {
            format!("Process {{ name: {:?}, members: {}, parts: {} }}", it.name, it.members, it.parts)
        }),
        list(plan.roles, |it| {
            let process = it.process.map_or_else(|| "None".into(), |process| format!("Some({process})"));
            format!("({:?}, {process}, {}, {})", it.name, it.members, it.parts)
        }),
        list(plan.channels, |it| format!("({:?}, {}, {})", it.name, it.from, it.to)),
        list(plan.timers, |it| format!("({:?}, {})", it.name, it.role)),
        list(plan.logs, |it| format!("Log {{ name: {:?}, role: {} }}", it.name, it.role)),
    ];
    XxHash3_64::oneshot(format!("({})", lists.join(", ")).as_bytes())
}
