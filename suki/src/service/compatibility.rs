//! Checks stored values and pending calls against the types of the running version, and records what it would lose.

use super::Services;
use super::agenda::Message;
use super::arguments::encode;
use super::call::{MethodCall, Parts};
use super::describe::{Method, Returned, Type};
use super::migration::Loss;
use std::collections::BTreeMap;
use suki_runtime::wire::named::{self, Change, Field};

/// Decodes a value with its new type, and encodes it again.
type Recode<'a> = &'a mut dyn FnMut(&[u8]) -> Returned;

/// The effect of a new type on a stored value.
#[derive(Default)]
pub(super) struct Fit {
    /// The reasons why it cannot be decoded.
    pub errors: Vec<String>,
    pub changes: Vec<Change>,
    pub discarded: BTreeMap<Field, u64>,
}

impl Fit {
    pub fn of(stored: &[u8], recode: Recode<'_>) -> Fit {
        let recoded = match recode(stored) {
            Ok(recoded) if recoded == stored => return Fit::default(),
            Ok(recoded) => recoded,
            Err(why) => return Fit::of_unreadable(stored, recode, why),
        };
        let (_, mut seen) = named::observe(&[], || recode(stored));
        if !seen.unknown_fields.is_empty() {
            seen.forget_fields_of(&named::observe(&[], || recode(&recoded)).1);
        }
        match named::changes(stored, &recoded, &seen) {
            Ok(changes) => Fit { errors: Vec::new(), changes, discarded: seen.unknown_fields },
            Err(why) => Fit { errors: vec![why.to_string()], ..Fit::default() },
        }
    }

    /// Serde stops at the first error. To find the problems behind it, this hides one failing field after the other.
    fn of_unreadable(stored: &[u8], recode: Recode<'_>, first: String) -> Fit {
        let (mut fit, mut hidden) = (Fit { errors: vec![first], ..Fit::default() }, Vec::new());
        loop {
            let (result, seen) = named::observe(&hidden, || recode(stored));
            for (field, count) in seen.unknown_fields.into_iter().filter(|((owner, _), _)| !owner.is_empty()) {
                fit.discarded.entry(field).and_modify(|known| *known = count.max(*known)).or_insert(count);
            }
            // Hiding a field makes it missing, possibly under another name.
            fit.errors.extend(result.err().filter(|why| !hidden.is_empty() && !why.contains("missing field `")));
            let Some(failed) = seen.failed.filter(|failed| !hidden.contains(failed)) else { return fit };
            hidden.push(failed);
        }
    }

    /// Records the losses, and returns whether there are any.
    ///
    /// The fields of a type without a name are attributed to the `service`, and changed values to their `place`.
    pub fn record(&self, service: &str, place: &str, key: &str) -> bool {
        for ((of, field), count) in &self.discarded {
            Loss::Field { key: key.into() }
                .record(format!("{}.{field}", if of.is_empty() { service } else { of }), *count);
        }
        for Change { field, count, why } in &self.changes {
            let name = field.map_or_else(|| format!("{place}/values"), |field| format!("{place}.{field}/values"));
            Loss::Values { key: key.into(), why: why.clone() }.record(name, *count as u64);
        }
        !self.discarded.is_empty() || !self.changes.is_empty()
    }
}

/// Checks a timer, message or effect, and removes the parts that are lost. Returns false if the user has dropped the whole call.
pub(super) fn retains(services: Services, message: &mut Message, is_effect: bool) -> bool {
    let is_dropped = |call: Parts<'_>, why| Loss::Call { key: call.key.into(), why }.record(call.to_string(), 1);
    match check_call(services, &mut message.call, is_effect, None) {
        Ok(result) => {
            message.then.take_if(|then| {
                check_call(services, then, false, Some(result)).is_err_and(|why| {
                    let source = message.call.parts();
                    is_dropped(
                        then.parts(),
                        format!("{why}; it awaits the result of `{source}`, which still runs if it is dropped"),
                    )
                })
            });
            true
        }
        Err(why) => !is_dropped(message.call.parts(), why),
    }
}

/// Checks a call, and returns the type of its result. A continuation lacks its last argument, which will have the type `awaited`.
fn check_call(
    services: Services,
    stored: &mut MethodCall,
    is_effect: bool,
    awaited: Option<Type>,
) -> Result<Type, String> {
    let call = stored.parts();
    let (service, name, arguments, result) = if is_effect {
        let (service, effect) = services.find_effect(call)?;
        (service, effect.name, check_value(call, effect.value, call.arguments)?, effect.result)
    } else {
        let (service, method) = services.find(call)?;
        (service, method.name, check_arguments(call, method, awaited)?, method.result)
    };
    service.check_key(call.key)?;
    *stored = MethodCall::new(service.name, call.key, name, &arguments)?;
    Ok(result)
}

/// Returns the arguments without their lost parts.
fn check_arguments(call: Parts<'_>, method: &Method, awaited: Option<Type>) -> Returned {
    let (stored, none) = (named::fields(call.arguments)?, encode(&())?);
    for (name, ty) in method.parameters.iter().filter(|(name, _)| stored.iter().all(|(field, _)| field != name)) {
        (ty.recode)(&none).map_err(|_| format!("it has no value for the parameter `{name}`"))?;
    }
    let (mut count, mut fields) = (0, Vec::new());
    for (name, value) in stored {
        let ty = method.parameters.iter().find(|(known, _)| *known == name).map(|(_, ty)| *ty);
        let value = match (ty, awaited.filter(|_| value.is_empty())) {
            (Some(ty), Some(awaited)) if ty.name == awaited.name => Vec::new(),
            (_, Some(awaited)) => return Err(format!("its result needs the parameter `{name}: {}`", awaited.name)),
            (Some(ty), None) => check_value(call, ty, value).map_err(|why| format!("the parameter `{name}`: {why}"))?,
            (None, None) => {
                if value != none {
                    Loss::Parameter.record(format!("{call}.{name}"), 1);
                }
                continue;
            }
        };
        named::encode(&name, &mut fields)?;
        fields.extend(value);
        count += 1;
    }
    let mut head = Vec::new();
    named::begin_struct(count, &mut head);
    Ok([head, fields].concat())
}

/// Returns a value without its lost parts. If it has none it stays as it is, so that the earlier version can still read it.
fn check_value(call: Parts<'_>, ty: Type, stored: &[u8]) -> Returned {
    let fit = Fit::of(stored, &mut |bytes| (ty.recode)(bytes));
    if !fit.errors.is_empty() {
        return Err(fit.errors.join("; "));
    }
    let has_lost = fit.record(&String::from_utf8_lossy(call.service), &call.to_string(), call.key);
    if has_lost { (ty.recode)(stored) } else { Ok(stored.into()) }
}
