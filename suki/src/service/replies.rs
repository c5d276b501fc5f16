//! The stored results of calls with idempotency keys.
//!
//! A retry may reach a later version, which encodes the same arguments differently. A record therefore has the arguments besides their
//! hash, so that this version can read both calls and compare them. Its bytes are the result, [`FORMAT`], the name of the method, and the
//! arguments unless they are large. A record in the first format has only the result, and its readers ignore the rest.

use super::arguments::{Encoded, decode, encode, fingerprint, sparse_fingerprint};
use super::call::Parts;
use super::command::{self, Outcome};
use super::compatibility::Fit;
use super::describe::Method;
use super::digest::ENCODED_BYTES_MAX;
use super::migration::Loss;
use super::{Phase, Services};
use serde::de::IgnoredAny;
use serde::{Deserialize, Deserializer, Serialize};
use suki_runtime::idempotency::IdempotencyTable;
use suki_runtime::wire::named;

/// The version of the part of a record that follows the result.
const FORMAT: u8 = 2;
/// The size of the arguments in a record, at most.
const ARGUMENT_BYTES_MAX: usize = 1_024;
/// The expired records that one command frees, at most.
const EXPIRED_MAX: usize = 8;
/// The records in one digest, at most. They never change, so earlier digests have sampled the older ones.
const COMPARED_MAX: usize = 256;

/// The records of a shard, by [`KeyedCall::name`].
#[derive(Default, Serialize, Deserialize)]
#[serde(transparent)]
pub(super) struct Replies(IdempotencyTable<String, Encoded>);

/// A call with an idempotency key.
pub(super) struct KeyedCall<'a> {
    /// The service, the key, the caller and the idempotency key as JSON. One caller must not get the replies of another.
    name: String,
    method: &'a Method,
    arguments: &'a [u8],
    fingerprint: u64,
}

impl<'a> KeyedCall<'a> {
    /// Fails if the arguments are malformed.
    pub fn new(call: Parts<'a>, method: &'a Method, caller: Option<&str>, key: &str) -> Result<Self, String> {
        let name = serde_json::to_string(&(String::from_utf8_lossy(call.service), call.key, caller, key))
            .map_err(|error| error.to_string())?;
        let hash = if call.arguments.len() > ARGUMENT_BYTES_MAX { sparse_fingerprint } else { fingerprint };
        Ok(KeyedCall { name, method, arguments: call.arguments, fingerprint: hash(method.name, call.arguments)? })
    }

    /// Returns whether it repeats the call of a `record` with the fingerprint `stored`, although its encoding differs.
    fn is_equivalent(&self, record: &Record<'_>, stored: u64) -> bool {
        let Method { name, names, recode_arguments, .. } = *self.method;
        let Some(first) = record.arguments else {
            return [fingerprint, sparse_fingerprint].iter().any(|hash| hash(name, self.arguments) == Ok(stored));
        };
        let hash = |arguments| fingerprint(name, &recode_arguments(names, arguments)?);
        record.method.as_deref() == Some(name) && hash(first).is_ok_and(|first| hash(self.arguments) == Ok(first))
    }
}

struct Record<'a> {
    result: &'a [u8],
    method: Option<String>,
    arguments: Option<&'a [u8]>,
}

impl<'a> Record<'a> {
    fn parse(Encoded(bytes): &'a Encoded) -> Self {
        let (result, rest) = named::split(bytes).unwrap_or((bytes, &[]));
        let (method, arguments) = rest.strip_prefix(&[FORMAT]).and_then(|rest| named::split(rest).ok()).unzip();
        Record {
            result,
            method: method.and_then(|it| decode(it).ok()),
            arguments: arguments.filter(|it| !it.is_empty()),
        }
    }

    /// Checks that a retry of `call` would get the result.
    fn check(&self, services: Services, call: Parts<'_>) -> Result<(), String> {
        let (_, method) = services.find_public(call)?;
        if method.is_read {
            return Err(format!("`{call}` has become a read, which ignores idempotency keys"));
        }
        if let Some(arguments) = self.arguments {
            (method.recode_arguments)(method.names, arguments)
                .map_err(|why| format!("the arguments of `{call}`: {why}"))?;
        }
        let Fit { errors, changes, discarded } = Fit::of(self.result, &mut |bytes| (method.result.recode)(bytes));
        let discarded = discarded.into_keys().map(|(_, field)| format!("this version lacks the field `{field}`"));
        let first = errors.into_iter().chain(discarded).chain(changes.into_iter().map(|change| change.why)).next();
        first.map_or(Ok(()), |why| Err(format!("the result of `{call}`: {why}")))
    }
}

impl Replies {
    /// Returns the outcome of a call whose idempotency key has a record.
    pub fn find(&self, call: &KeyedCall<'_>, now_ms: u64) -> Option<Outcome> {
        let (stored, record) = self.0.get(&call.name, now_ms)?;
        let record = Record::parse(record);
        let is_retry = stored == call.fingerprint || call.is_equivalent(&record, stored);
        Some(if is_retry { Outcome::Returned(Encoded(record.result.into())) } else { Outcome::KeyReused })
    }

    /// Stores the result of a call until `expires_ms`.
    pub fn insert(&mut self, call: KeyedCall<'_>, result: &[u8], expires_ms: u64) {
        let method = encode(&call.method.name).expect("a name has an encoding");
        let arguments = if call.arguments.len() > ARGUMENT_BYTES_MAX { &[] } else { call.arguments };
        self.0.insert(
            call.name,
            call.fingerprint,
            Encoded([result, &[FORMAT], &method, arguments].concat()),
            expires_ms,
        );
    }

    /// Returns the results that replicas compare.
    pub fn latest(&self, now_ms: u64) -> impl Iterator<Item = &[u8]> {
        self.0
            .latest(now_ms)
            .take(COMPARED_MAX)
            .filter_map(|Encoded(record)| Some(named::split(&record[..record.len().min(ENCODED_BYTES_MAX)]).ok()?.0))
    }

    /// Frees a few expired records.
    pub fn expire(&mut self, now_ms: u64) {
        self.0.expire(now_ms, EXPIRED_MAX);
    }

    /// Deserializes the records, and reports to a migration those whose retries the new version could not answer.
    pub fn deserialize_checked<'de, D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        let mut replies = Self::deserialize(from)?;
        if Services::phase() == Phase::Migration {
            // The time of an idle shard stands still.
            let now_ms = command::now_ms().unwrap_or(0);
            replies.0.retain(|name, record, expires_ms| migrate(name, record, expires_ms <= now_ms));
        }
        Ok(replies)
    }
}

/// Checks a record against the new version. Returns false if no call can name its key any more, and it is expired or dropped.
/// Both cases must have one result, because each replica migrates at its own time.
///
/// Any other dropped record stays in the first format, which has no signature to check, so that its retry is not applied again.
fn migrate(name: &str, bytes: &mut Encoded, is_expired: bool) -> bool {
    let (record, services) = (Record::parse(bytes), Services::current());
    let Ok((service, key, ..)) = serde_json::from_str::<(String, String, IgnoredAny, IgnoredAny)>(name) else {
        return true;
    };
    if let Some(Err(why)) = services.get(service.as_bytes()).map(|service| service.check_key(&key)) {
        return !is_expired && !Loss::Result { key, why }.record(format!("{service}/results"), 1);
    }
    let Some(method) = record.method.as_ref().filter(|_| !is_expired) else { return true };
    let call = Parts { service: service.as_bytes(), method: method.as_bytes(), ..Parts::default() };
    if let Err(why) = record.check(services, call)
        && (Loss::Result { key, why }).record(format!("{call}/results"), 1)
    {
        *bytes = Encoded(record.result.into());
    }
    true
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::service::Service;
    use crate::service::arguments::Arguments;

    #[suki::data]
    #[derive(Default)]
    struct Inbox(usize);

    #[suki::service]
    impl Inbox {
        pub fn push(&mut self, text: String) {
            self.0 += text.len();
        }
    }

    #[test]
    fn a_record_in_the_first_format_answers_its_retries() {
        let of = |value: &serde_json::Value| (value,).encode(&["text"]).expect("bytes");
        for bytes in [1, 2 * ARGUMENT_BYTES_MAX] {
            let [first, other] = ["x", "y"].map(|it| of(&serde_json::json!({ "a": it.repeat(bytes), "b": null })));
            let mut replies = Replies::default();
            let hash = fingerprint("push", &first).expect("it is valid");
            replies.0.insert(r#"["Inbox","a",null,"k"]"#.into(), hash, Encoded(vec![7]), 1);
            let find = |arguments| {
                let call = Parts { service: b"Inbox", method: b"push", key: "a", arguments };
                replies.find(&KeyedCall::new(call, &Inbox::descriptor().methods[0], None, "k").expect("it is valid"), 0)
            };
            assert!(matches!(find(&first), Some(Outcome::Returned(Encoded(result))) if result == [7]));
            assert!(matches!(find(&other), Some(Outcome::KeyReused)));
        }
    }

    #[suki::data]
    #[derive(Default)]
    struct Locker(bool);

    #[suki::service(key = u32)]
    impl Locker {
        pub fn close(&mut self) {
            self.0 = true;
        }
    }

    #[test]
    fn the_time_of_a_migration_does_not_decide_which_records_remain() {
        Locker::service().begin_migration(&["Locker/results".to_string()]);
        for is_expired in [false, true] {
            let names = [r#"["Locker","1",null,"k"]"#, r#"["Locker","a",null,"k"]"#];
            assert_eq!(names.map(|name| migrate(name, &mut Encoded(vec![7]), is_expired)), [true, false]);
        }
    }
}
