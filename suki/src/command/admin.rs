//! `admin`: lists the keys and the pending work of a running service, and cancels or retries that work.

use super::{Failure, application};
use crate::service::admin::{Admin, Id, Kind, LIMIT_MAX, Query, Repair};
use crate::service::{Connection, Envelope};
use crate::{Error, Flow, Options};
use std::fmt::Display;
use std::num::NonZeroU32;
use std::time::Duration;
use suki_runtime::client::application::Client;
use suki_runtime::{flag_values, log};

pub(super) const USAGE: &str = "\
Usage: cargo run -- admin keys|timers|messages|effects|failed|overdue DIR [FLAGS]
       cargo run -- admin cancel|retry DIR ID..

Lists the contents of a running service as JSON, or changes the items with these IDs, in order. DIR is the data directory of `run`,
or a directory or TOML file with the addresses of the nodes. For a service on Kubernetes, write `--deployed NAME` in its place, with
any --context and --namespace.

`failed` lists the timers, messages and results whose methods have panicked or exceeded the time limit. `retry` runs such a call, a
timer or the next attempt at an effect now. `cancel` discards an item and its `.then`, but does not interrupt a running attempt.

`overdue` lists the writes that suspend their shards, because they have exceeded the time limit or crashed a node. `cancel` makes one
fail, even if a member that has crashed or is absent has acknowledged it. `retry` runs it without protection: if it hangs or crashes
again, all nodes stop until an upgrade.

--service NAME      list only this service
--key KEY           list only this key; `keys` then includes its state
--limit N           items on a page, up to 1000 (100); a page also ends after about 4 MiB
--after ID          continue after the `next` of the previous page, until that is null
--tls FOLDER        directory with the client certificate: ca.crt, tls.crt and tls.key
--timeout S         time limit of each request (10)

Times are milliseconds since 1970. Arguments and states above 1 MiB are replaced by their size.";

enum Task {
    List(Query),
    Repair(Repair, Vec<Id>),
}

fn parse(arguments: &[String]) -> Result<(Task, Options), String> {
    let (words, flags) = arguments.split_at(arguments.iter().take_while(|it| !it.starts_with('-')).count());
    let [verb, dir, ids @ ..] = words else { return Err("`admin` needs a subcommand and a directory".into()) };
    let ids = ids.iter().map(|id| id.parse()).collect::<Result<Vec<Id>, _>>()?;
    let mut task = match (verb.as_str(), Kind::named(verb)) {
        ("cancel" | "retry", _) if ids.is_empty() => return Err(format!("`admin {verb}` needs an ID")),
        ("cancel", _) => Task::Repair(Repair::Cancel, ids),
        ("retry", _) => Task::Repair(Repair::Retry, ids),
        (_, Some(kind)) if ids.is_empty() => Task::List(Query::new(kind)),
        (_, Some(_)) => return Err(format!("`admin {verb}` takes no ID")),
        (_, None) => return Err(format!("unknown subcommand `{verb}`")),
    };
    let mut options = Options::new(dir);
    for (flag, value) in flag_values(flags.iter().cloned())? {
        let invalid = || format!("invalid value `{value}` for {flag}");
        match (flag.as_str(), &mut task) {
            ("--tls", _) => options.tls = Some(value.into()),
            ("--timeout", _) => {
                options.timeout = Duration::from_secs(value.parse::<NonZeroU32>().map_err(|_| invalid())?.get().into())
            }
            ("--service", Task::List(query)) => query.service = Some(value),
            ("--key", Task::List(query)) => query.key = Some(value),
            ("--limit", Task::List(query)) => {
                query.limit = value.parse().ok().filter(|it| (1..=LIMIT_MAX).contains(it)).ok_or_else(invalid)?
            }
            ("--after", Task::List(query)) => {
                query.after = Some(value.parse().ok().filter(|id: &Id| id.kind == query.kind).ok_or_else(invalid)?)
            }
            _ => return Err(format!("`admin {verb}` has no flag {flag}")),
        }
    }
    Ok((task, options))
}

/// Runs the command. It stops at the first item that cannot be changed.
pub(super) fn run(flow: &Flow, arguments: &[String]) -> Result<(), Failure> {
    let Some(services) = flow.services else {
        return Err(Failure::new("`admin` needs a program of services", "`state DIR` prints the state of any program"));
    };
    let (mut task, mut options) = parse(arguments).map_err(|why| Failure::new(why, "see `admin --help`"))?;
    if let Task::List(Query { service, key: Some(key), .. }) = &mut task {
        // Calls store a key as its type prints it. That is ambiguous if several services print it differently.
        let selected = services.iter().filter(|it| service.as_ref().is_none_or(|name| name == it.name));
        let texts: Vec<String> = selected.filter_map(|it| (it.canonical_key)(key).ok()).collect();
        if let Some(text) = texts.first().filter(|first| texts.iter().all(|text| text == *first)) {
            key.clone_from(text);
        }
    }
    let dir = options.membership.clone();
    let unreachable = |why: &dyn Display| {
        let help = "pass the data directory of a running `run`, or the `--membership` of the nodes";
        Failure::new(format!("cannot reach the service on {}: {why}", dir.display()), help)
    };
    options.membership = suki_supervisor::addresses::resolve(&dir).ok_or_else(|| unreachable(&"it is not running"))?;
    let runtime =
        tokio::runtime::Builder::new_current_thread().enable_all().build().map_err(|why| unreachable(&why))?;
    let clients = application::clients(Ok(flow.clone()), &options.membership);
    let client = clients.and_then(|clients| runtime.block_on(Client::connect_numbered(clients, options)));
    let _entered = runtime.enter();
    let connection = Connection::new(client.map_err(|why| unreachable(&why))?);
    let admin = Admin(|call| runtime.block_on(connection.send(Ok(Envelope { call, metadata: None }))));
    let failed = |what: &str, error| match error {
        Error::Rejected(why) => Failure::check(format!("cannot {what}: {why}")),
        error => Failure::new(format!("cannot {what}: {error}"), ""),
    };
    match task {
        Task::List(query) => log::product(&admin.list(&query).map_err(|error| failed("list the items", error))?),
        Task::Repair(repair, ids) => {
            let (verb, done) = if repair == Repair::Cancel { ("cancel", "cancelled") } else { ("retry", "due") };
            for id in ids {
                admin.repair(repair, &id).map_err(|error| failed(&format!("{verb} {id}"), error))?;
                log::product(&serde_json::json!({ "id": id.to_string(), "status": done }).to_string());
            }
        }
    }
    Ok(())
}
