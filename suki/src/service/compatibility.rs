//! Checks stored values and pending calls against the types of the running version, and records what it would lose.

use super::Services;
use super::agenda::Message;
use super::arguments::encode;
use super::call::{MethodCall, Parts};
use super::describe::{Method, Returned, Type};
use super::migration::Loss;
use suki_runtime::wire::named::{self, UnknownFields};

/// Records the fields of a stored value that its new type has discarded. Those of a type without a name are attributed to `owner`.
///
/// Some types use fields that they do not declare. So a field among `unknown` is lost only if it does not appear in `decode_again`, which
/// decodes the new encoding of the value. Returns whether any is lost.
pub(super) fn check_fields<T>(owner: &str, unknown: UnknownFields, decode_again: impl FnOnce() -> T) -> bool {
    if unknown.is_empty() {
        return false;
    }
    let (_, retained) = named::count_unknown(decode_again);
    for (place @ (of, field), count) in &unknown {
        let lost = count.saturating_sub(retained.get(place).copied().unwrap_or(0));
        if lost > 0 {
            Loss::Field.record(format!("{}.{field}", if of.is_empty() { owner } else { of }), lost);
        }
    }
    unknown != retained
}

/// Checks a timer, message or effect, and removes the parts that are lost. Returns false if the user has dropped the whole call.
pub(super) fn retains(services: Services, message: &mut Message, is_effect: bool) -> bool {
    let is_dropped = |call: Parts<'_>, why| Loss::Call { key: call.key.into(), why }.record(call.to_string(), 1);
    match check_call(services, &mut message.call, is_effect, None) {
        Ok(result) => {
            message.then.take_if(|then| {
                check_call(services, then, false, Some(result)).is_err_and(|why| is_dropped(then.parts(), why))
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

/// Returns a value without its lost fields. If it has none it stays as it is, so that the earlier version can still read it.
fn check_value(call: Parts<'_>, ty: Type, stored: &[u8]) -> Returned {
    let (recoded, unknown) = named::count_unknown(|| (ty.recode)(stored));
    let recoded = recoded?;
    let has_lost = check_fields(&String::from_utf8_lossy(call.service), unknown, || (ty.recode)(&recoded));
    Ok(if has_lost { recoded } else { stored.into() })
}
