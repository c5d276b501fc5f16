//! The requests of the command `admin`, and the client that sends them to the shards.
//!
//! They are calls of a service whose name is no identifier, so they get the order and the retries of all calls. Neither a gateway nor
//! a typed client can name that service.

use super::agenda::repair::{message_number, split_message_number};
use super::arguments::{decode, encode};
use super::call::{MethodCall, Parts, SHARDS, shard_of};
use super::command::Action;
use crate::Error;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use std::fmt::{self, Display, Formatter};
use std::str::FromStr;

/// The name of the service. Its digit is the version of the requests.
const SERVICE: &str = "$admin1";
const LIST: &str = "list";
const REPAIR: &str = "repair";
/// The items of a page, at most.
pub(crate) const LIMIT_MAX: usize = 1_000;
/// The size at which a page takes no further item.
pub(super) const PAGE_BYTES: usize = 4 << 20;

pub(super) fn is_request(call: Parts<'_>) -> bool {
    call.service == SERVICE.as_bytes()
}

pub(super) fn is_listing(call: Parts<'_>) -> bool {
    is_request(call) && call.method == LIST.as_bytes()
}

/// Returns the position of the overdue call that an operator's request decides, and whether that call is skipped.
pub(super) fn verdict(action: &Action) -> Option<(u64, bool)> {
    let Action::Call(envelope) = action else { return None };
    let call = Some(envelope.call.parts()).filter(|call| is_request(*call))?;
    let (repair, kind, position) = decode::<(Repair, Kind, u64)>(call.arguments).ok()?;
    (kind == Kind::Overdue).then_some((position, repair == Repair::Cancel))
}

/// The things that can be listed.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) enum Kind {
    Keys,
    Timers,
    Messages,
    Effects,
    Failed,
    Overdue,
}

impl Kind {
    /// Returns the name on the command line and in IDs.
    fn name(self) -> &'static str {
        ["keys", "timers", "messages", "effects", "failed", "overdue"][self as usize]
    }

    pub fn named(name: &str) -> Option<Kind> {
        [Kind::Keys, Kind::Timers, Kind::Messages, Kind::Effects, Kind::Failed, Kind::Overdue]
            .into_iter()
            .find(|it| it.name() == name)
    }
}

/// A change to pending or failed work.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) enum Repair {
    Cancel,
    Retry,
}

/// The name of an item, such as `timers/7/42` or `keys/7/Queue/mail`.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Id {
    pub kind: Kind,
    pub(super) shard: u8,
    pub(super) place: Place,
}

/// The place of an item in the order of its shard.
#[derive(Clone, Debug, PartialEq, PartialOrd, Serialize, Deserialize)]
pub(super) enum Place {
    Number(u64),
    Key { service: String, key: String },
}

impl Display for Id {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}/", self.kind.name(), self.shard)?;
        match &self.place {
            Place::Number(number) => write!(f, "{number}"),
            // No argument of a command can contain NUL.
            Place::Key { service, key } => write!(f, "{service}/{}", key.replace('%', "%25").replace('\0', "%00")),
        }
    }
}

impl FromStr for Id {
    type Err = String;

    fn from_str(text: &str) -> Result<Id, String> {
        let parse = || {
            let mut parts = text.splitn(4, '/');
            let (kind, shard) = (Kind::named(parts.next()?)?, parts.next()?.parse::<u8>().ok()?);
            let place = match kind {
                Kind::Keys => Place::Key {
                    service: parts.next()?.into(),
                    key: parts.next()?.replace("%00", "\0").replace("%25", "%"),
                },
                _ => Place::Number(parts.next()?.parse().ok()?),
            };
            (usize::from(shard) < SHARDS && parts.next().is_none()).then_some(Id { kind, shard, place })
        };
        parse().ok_or_else(|| format!("invalid ID `{text}`: use the `id` of a listed item"))
    }
}

/// The selection of a page.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Query {
    pub kind: Kind,
    pub service: Option<String>,
    pub key: Option<String>,
    pub after: Option<Id>,
    pub limit: usize,
}

impl Query {
    /// Selects the first page of all items of a kind.
    pub fn new(kind: Kind) -> Self {
        Query { kind, service: None, key: None, after: None, limit: 100 }
    }
}

/// Items, each with its JSON text.
pub(super) type Items = Vec<(Id, String)>;

/// A client, with the function that makes a call.
pub(crate) struct Admin<F>(pub F);

impl<F: Fn(MethodCall) -> Result<Vec<u8>, Error>> Admin<F> {
    fn ask<T: DeserializeOwned>(&self, shard: u8, method: &str, request: &impl Serialize) -> Result<T, Error> {
        // A call goes to the shard of its key.
        let key = (0..u32::MAX).map(|number| number.to_string()).find(|key| shard_of(key) == shard).unwrap_or_default();
        let call = encode(request).and_then(|request| MethodCall::new(SERVICE, &key, method, &request));
        decode(&(self.0)(call.map_err(Error::Rejected)?)?).map_err(Error::UnreadableResult)
    }

    /// Returns a page as JSON, with one line for each item. Each shard is read at its own time.
    pub fn list(&self, query: &Query) -> Result<String, Error> {
        // Messages are stored at their senders.
        let only = query.key.as_ref().filter(|_| query.kind != Kind::Messages).map(shard_of);
        let shards = query.after.as_ref().map_or(0, |id| id.shard)..SHARDS as u8;
        let (mut items, mut next) = (Items::new(), None);
        for shard in shards.filter(|shard| only.is_none_or(|only| only == *shard)) {
            items.extend(self.ask::<Items>(
                shard,
                LIST,
                &Query { limit: query.limit - items.len(), ..query.clone() },
            )?);
            if items.len() >= query.limit || items.iter().map(|(_, json)| json.len()).sum::<usize>() >= PAGE_BYTES {
                next = items.last().map(|(id, _)| id.to_string());
                break;
            }
        }
        let lines: Vec<String> = items.iter().map(|(_, json)| format!("\n  {json}")).collect();
        Ok(format!("{{\"format\":1,\"next\":{},\"items\":[{}\n]}}", serde_json::json!(next), lines.join(",")))
    }

    /// Cancels or retries an item. [`Error::Rejected`] means that nothing has changed.
    pub fn repair(&self, repair: Repair, id: &Id) -> Result<(), Error> {
        let Place::Number(number) = id.place else { return self.ask(id.shard, REPAIR, &(repair, id.kind, 0)) };
        if matches!(id.kind, Kind::Messages | Kind::Overdue) {
            // A shard would also accept the number of a message that has not been sent yet, or of any call.
            let after = number.checked_sub(1).map(|before| Id { place: Place::Number(before), ..id.clone() });
            let found: Items = self.ask(id.shard, LIST, &Query { after, limit: 1, ..Query::new(id.kind) })?;
            if found.first().is_none_or(|(found, _)| found.place != id.place) {
                return Err(Error::Rejected("it is not pending".into()));
            }
        }
        if id.kind != Kind::Messages {
            return self.ask(id.shard, REPAIR, &(repair, id.kind, number));
        }
        let (in_channel, to) = split_message_number(number);
        self.ask(to, REPAIR, &(repair, id.kind, message_number(in_channel, id.shard)))
    }
}
