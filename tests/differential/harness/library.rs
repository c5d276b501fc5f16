// Types that cases share. Each batch of cases includes this file, so that rustc expands its derives only once.
//
// `case.rs` copies a paragraph into a program if the program mentions the name that the paragraph declares. It drops derives
// and `impl Wire`, and enables the text under `cfg(program)`. `Wire` states what the `serde` attributes do to a value.
// Each item and each field of `Req` must stay on a line of its own.

use std::collections::BTreeMap;

use std::collections::BTreeSet;

use std::collections::HashMap;

use std::collections::HashSet;

use std::cmp::Ordering;

#[derive(Clone, Debug, PartialEq)]
struct Req {
    seq: u64,
    user: u64,
    team: u64,
    r#type: u64,
    level: u8,
    width: u64,
    pair: (u64, u64),
    boxed: Box<u64>,
    maybe: Option<u64>,
    name: String,
    digits: String,
    tags: Vec<u64>,
    op: Op,
    id: Id,
    nick: Nick,
    label: Label,
    slot: Slot,
}
impl Wire for Req {}

#[derive(Clone, Debug, PartialEq)]
enum Op { Get(u64), Put { at: u64, value: u64 } }
impl Wire for Op {}

#[derive(Clone, Debug, PartialEq)]
struct Id { serial: u64, version: u64 }
impl std::ops::Deref for Id { type Target = u64; fn deref(&self) -> &u64 { &self.serial } }
impl Wire for Id {}

#[derive(Clone, Debug)]
struct Nick(String);
impl PartialEq for Nick { fn eq(&self, other: &Self) -> bool { self.0.eq_ignore_ascii_case(&other.0) } }
impl Eq for Nick {}
impl PartialOrd for Nick { fn partial_cmp(&self, other: &Self) -> Option<std::cmp::Ordering> { Some(self.cmp(other)) } }
impl Ord for Nick { fn cmp(&self, other: &Self) -> std::cmp::Ordering { self.0.to_lowercase().cmp(&other.0.to_lowercase()) } }
impl std::hash::Hash for Nick { fn hash<H: std::hash::Hasher>(&self, state: &mut H) { state.write(self.0.to_lowercase().as_bytes()) } }
impl Wire for Nick {}

#[derive(Clone, Debug, PartialEq)]
struct Label { shown: u64, hidden: u64 }
impl std::fmt::Display for Label { fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result { write!(f, "{}", self.shown) } }
impl Wire for Label {}

#[derive(Clone, Debug, PartialEq)]
struct Slot { row: u64, column: u64 }
impl std::ops::Rem<u64> for Slot { type Output = u64; fn rem(self, by: u64) -> u64 { self.row / by } }
impl Wire for Slot {}

#[derive(Clone, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
struct Point { across: u64, down: u64 }
impl Wire for Point {}

#[derive(Clone, Debug, PartialEq)]
enum Event { Load(u64), Ask(ClientId, u64, u64) }
impl Wire for Event {}

#[derive(Clone, Debug, PartialEq)]
enum Order { Use(ClientId, u64, u64, u64), Set(u64, u64), Sweep(u64) }
impl Wire for Order {}

#[derive(Clone, Debug, PartialEq)]
struct Cached { kept: u64, #[cfg_attr(program, serde(skip))] cache: u64 }
impl Wire for Cached { fn received(self) -> Self { Cached { cache: 0, ..self } } }

#[derive(Clone, Debug, PartialEq)]
struct Parcel { content: Cached }
impl Wire for Parcel { fn received(self) -> Self { Parcel { content: self.content.received() } } }

type Memo = Cached;

#[derive(Clone, Debug, PartialEq)]
enum Hint { Known(#[cfg_attr(program, serde(skip_serializing, skip_deserializing))] u64) }
impl Wire for Hint { fn received(self) -> Self { Hint::Known(0) } }

#[derive(Clone, Debug, PartialEq)]
struct Draft { #[cfg_attr(program, cfg_attr(all(), serde(skip)))] note: u64, page: u64 }
impl Wire for Draft { fn received(self) -> Self { Draft { note: 0, ..self } } }

#[derive(Clone, Debug, PartialEq)]
#[cfg_attr(program, serde(from = "u8", into = "u8"))] struct Narrow(u64);
impl From<u8> for Narrow { fn from(byte: u8) -> Self { Narrow(byte.into()) } }
impl From<Narrow> for u8 { fn from(narrow: Narrow) -> Self { narrow.0 as u8 } }
impl Wire for Narrow { fn received(self) -> Self { u8::from(self).into() } }

#[derive(Clone, Debug, PartialEq)]
struct Even(u64);
#[cfg(program)] impl serde::Serialize for Even { fn serialize<S: serde::Serializer>(&self, to: S) -> Result<S::Ok, S::Error> { to.serialize_u64(self.0 & !1) } }
impl Wire for Even { fn received(self) -> Self { Even(self.0 & !1) } }
