//! The contents of a shard for its operator: pages of JSON, and metrics.

use super::Shard;
use super::culprit::Culprit;
use crate::service::Services;
use crate::service::admin::{Id, Items, Kind, LIMIT_MAX, PAGE_BYTES, Place, Query};
use crate::service::agenda::repair::Work;
use crate::service::arguments::{decode, encode};
use crate::service::call::MethodCall;
use crate::service::describe::Returned;
use serde_json::json;
use std::collections::BTreeMap;
use suki_runtime::clock::SPREAD_MS_MAX;
use suki_runtime::service_metrics;
use suki_runtime::wire::named;

/// The size of an encoded value that a listing shows, at most.
const VALUE_BYTES_MAX: usize = 1 << 20;

impl Shard {
    /// Answers an encoded [`Query`] with encoded [`Items`].
    pub(super) fn list(&self, services: Services, shard: u8, query: &[u8]) -> Returned {
        let mut query: Query = decode(query)?;
        if let Some(name) = query.service.as_ref().filter(|name| services.get(name.as_bytes()).is_none()) {
            return Err(format!("there is no service `{name}`, only {services:?}"));
        }
        query.limit = query.limit.min(LIMIT_MAX);
        let after = query.after.as_ref().filter(|id| id.shard == shard).map(|id| &id.place);
        let (mut items, mut bytes) = (Items::new(), 0);
        let mut add = |place, fields: String| {
            let id = Id { kind: query.kind, shard, place };
            let json = format!("{{\"id\":{},{fields}}}", json!(id.to_string()));
            bytes += json.len();
            items.push((id, json));
            items.len() < query.limit && bytes < PAGE_BYTES
        };
        match query.kind {
            Kind::Keys => self.list_keys(services, &query, after, &mut add)?,
            Kind::Overdue => {
                let found = self.overdue().filter(|(place, _)| Some(place) > after);
                found.into_iter().for_each(|(place, fields)| _ = add(place, fields));
            }
            _ => self.list_work(&query, after, &mut add),
        }
        encode(&items)
    }

    /// Passes the place and the fields of each selected key to `add`, until that returns false.
    fn list_keys(
        &self,
        services: Services,
        query: &Query,
        after: Option<&Place>,
        add: &mut dyn FnMut(Place, String) -> bool,
    ) -> Result<(), String> {
        let selected = services.iter().filter(|it| query.service.as_ref().is_none_or(|name| name == it.name));
        for (name, service) in selected.map(|it| (it.name, it)).collect::<BTreeMap<_, _>>() {
            let Some(table) = self.services.get(service) else { continue };
            let first = match after {
                Some(Place::Key { service, .. }) if service.as_str() > name => continue,
                Some(Place::Key { service, key }) if service == name => key,
                _ => "",
            };
            let only = query.key.as_deref();
            for key in table.keys_from(only.unwrap_or(first)).take_while(|key| only.is_none_or(|only| only == *key)) {
                let place = Place::Key { service: name.into(), key: key.clone() };
                let mut fields = format!("\"service\":{},\"key\":{}", json!(name), json!(key));
                if only.is_some() {
                    let state = table.read(key, &mut |state| {
                        let mut bytes = Vec::new();
                        (service.encode_state)(state, &mut bytes).map(|()| bytes)
                    });
                    fields += &value_field("state", &state?);
                }
                if Some(&place) > after && !add(place, fields) {
                    return Ok(());
                }
            }
        }
        Ok(())
    }

    /// Returns the place and the fields of the call that suspends the shard.
    fn overdue(&self) -> Option<(Place, String)> {
        let held = self.suspension.held();
        let (position, command) = self.suspension.awaited().zip(held.front())?;
        let call = self.culprit(position).map_or_else(String::new, |Culprit { call, kind, is_certain }| {
            format!("{},\"kind\":\"{kind}\",\"certain\":{is_certain},", call_fields(&call))
        });
        Some((Place::Number(position), format!("{call}\"accepted_ms\":{},\"held\":{}", command.now_ms, held.len())))
    }

    fn list_work(&self, query: &Query, after: Option<&Place>, add: &mut dyn FnMut(Place, String) -> bool) {
        let mut first = BTreeMap::new();
        for work in self.agenda.work(query.kind).filter(|work| Some(&Place::Number(work.number)) > after) {
            let call = work.message.call.parts();
            if query.service.as_ref().is_none_or(|name| name.as_bytes() == call.service)
                && query.key.as_ref().is_none_or(|key| key == call.key)
            {
                first.insert(work.number, work);
                if first.len() > query.limit {
                    first.pop_last();
                }
            }
        }
        for (number, work) in first {
            if !add(Place::Number(number), work_fields(&work)) {
                break;
            }
        }
    }

    pub(super) fn report_metrics(&self, shard: u8, now_ms: u64) {
        let [timers, messages, effects, failed] = self.agenda.counts();
        let gauges = [
            ("keys", "keys with a state", self.services.keys()),
            ("timers", "pending timers", timers),
            ("messages", "messages that are not acknowledged", messages),
            ("effects", "effects without a result", effects),
            ("failed_calls", "failed background calls that wait for an operator", failed),
            (
                "shards_ahead",
                "shards whose timers wait, because their time is ahead of the clocks",
                usize::from(self.now_ms > now_ms + SPREAD_MS_MAX),
            ),
            (
                "suspended_shards",
                "shards that wait for a verdict on an overdue write",
                self.suspension.awaited().iter().len(),
            ),
        ];
        service_metrics::report(shard, &gauges);
        suki_runtime::status::suspended(shard, self.suspension.awaited().is_some());
    }
}

fn work_fields(Work { message, details, .. }: &Work<'_>) -> String {
    let mut fields = call_fields(&message.call);
    for (name, value) in json!(details).as_object().into_iter().flatten() {
        fields += &format!(",\"{name}\":{value}");
    }
    if let Some(then) = &message.then {
        // The awaited result is shown as `null`.
        fields += &format!(",\"then\":{{{}}}", call_fields(&then.clone().completed(&encode(&()).unwrap_or_default())));
    }
    fields
}

fn call_fields(call: &MethodCall) -> String {
    let call = call.parts();
    let [service, key, method] =
        [call.service, call.key.as_bytes(), call.method].map(|it| json!(String::from_utf8_lossy(it)));
    format!("\"service\":{service},\"key\":{key},\"method\":{method}{}", value_field("arguments", call.arguments))
}

/// Formats a field after a comma. A value that is too large or too deep is replaced by its size.
fn value_field(name: &str, value: &[u8]) -> String {
    match (value.len() <= VALUE_BYTES_MAX).then(|| named::to_json(value)) {
        Some(Ok(json)) => format!(",\"{name}\":{json}"),
        _ => format!(",\"{name}_bytes\":{}", value.len()),
    }
}
