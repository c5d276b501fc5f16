//! Plays a script: sends its requests instead of those of the workload, and collects the outputs.

use super::connect::connect_all;
use super::write::write;
use super::{IdleTime, Shared, block_on, run_timers, wait};
use crate::application::Error;
use crate::check::Spec;
use crate::driver::{Driver, Output};
use crate::json;
use crate::load::Load;
use crate::program::Program;
use crate::script::{Script, ScriptLine};
use crate::think::TICK;
use std::rc::Rc;
use std::time::Duration;
use tokio::task::spawn_local;
use tokio::time::sleep;

/// The time to settle, divided by the pause that lets a request without an answer take effect before the next line.
const PAUSES_PER_SETTLE: u32 = 10;

/// The error for a connection that has ended with requests in an unknown state.
const CUT: &str = "a process has closed its connection, so requests may be lost; it does so if it cannot decode a request, \
    as when a type needs a self-describing format";

/// Sends the requests of a script instead of the workload, and returns all outputs as lines of JSON. It ends when every
/// request has an answer, or when no answer has arrived for the time to settle.
///
/// # Errors
/// Describes why it cannot run, or which input or output may be lost.
pub fn play<P, S>(
    program: P,
    spec: S,
    load: Load,
    script: Vec<impl Into<ScriptLine<P::Request>>>,
) -> Result<Vec<String>, String>
where
    P: Program,
    S: Spec<Request = P::Request, Reply = P::Reply>,
{
    let (outputs, failure) = play_lines(program, spec, load, script.into_iter().map(Into::into).collect())?;
    failure.map_or(Ok(outputs), Err)
}

/// Plays a script like [`play`]. Returns the outputs even if an input or output may be lost, together with the first such error.
pub(crate) fn play_lines<P, S>(
    program: P,
    spec: S,
    load: Load,
    script: Script<P::Request>,
) -> Result<(Vec<String>, Option<String>), String>
where
    P: Program,
    S: Spec<Request = P::Request, Reply = P::Reply>,
{
    let is_one_way: Vec<bool> = script.iter().map(|line| !program.expects_answer(&line.request)).collect();
    let settle = load.settle;
    // Without a workload, any request may have an answer that is not recognized as one.
    let pause = if program.drives() { settle / PAUSES_PER_SETTLE } else { settle };
    let shared = Shared::new(program, spec, load)?;
    shared.driver.borrow_mut().outputs = Some(Vec::new());
    block_on(async {
        connect_all(&shared).await?;
        spawn_local(write(Rc::clone(&shared)));
        spawn_local(run_timers(Rc::clone(&shared)));
        // No line waits again for the requests and deliveries that an earlier one has waited for.
        let (mut waited, mut undelivered) = (0, 0);
        for (at, ScriptLine { client, request, wait }) in script.into_iter().enumerate() {
            while !shared.driver.borrow_mut().ask_for(client, request.clone()) {
                sleep(TICK).await;
            }
            shared.dirty.notify_one();
            if !wait {
                continue;
            }
            if !until(&shared, settle, |driver| missing(driver, waited, undelivered) == 0).await {
                let (count, sent) = (missing(&shared.driver.borrow(), waited, undelivered), at + 1);
                crate::log::plain(&format!(
                    "warning: the script continues after its input {sent}, although {count} expected outputs have not arrived within {settle:?}"
                ));
            }
            let has_one_way = is_one_way[waited..=at].contains(&true);
            until(&shared, pause, |driver| !has_one_way && driver.outstanding_after(waited, true) == 0).await;
            (waited, undelivered) = (at + 1, shared.driver.borrow().undelivered());
        }
        await_acknowledgements(&shared, settle).await;
        // The processes may be stopped next, and nothing shows whether an input without an answer has had all its effects.
        let has_one_way = is_one_way.contains(&true);
        until(&shared, settle, |driver| !has_one_way && driver.waiting() + driver.outstanding_after(0, true) == 0)
            .await;
        let count = missing(&shared.driver.borrow(), waited, undelivered);
        if count > 0 {
            crate::log::plain(&format!(
                "warning: the script ends, although {count} expected outputs have not arrived within {settle:?}"
            ));
        }
        // A process closes the connection on a request that it cannot decode, and no missing answer may show that.
        if shared.driver.borrow().has_lost_link && (has_one_way || count > 0) {
            shared.driver.borrow_mut().failed_with(&CUT);
        } else {
            check_acknowledgements(&mut shared.driver.borrow_mut());
        }
        check_json_forms(&mut shared.driver.borrow_mut());
        shared.driver.borrow_mut().close();
        let outputs = shared.driver.borrow_mut().outputs.take().unwrap_or_default();
        let line = |output: &Output| {
            let Output { client, port, value } = output;
            format!(r#"{{"port":{},"client":{client},"value":{value}}}"#, json::write(port))
        };
        Ok((outputs.iter().map(line).collect(), shared.driver.borrow_mut().transfer_error.take()))
    })
}

/// Waits until all inputs are acknowledged, or until no acknowledgement has arrived for the time `idle`.
async fn await_acknowledgements<P, S>(shared: &Shared<P, S>, idle: Duration)
where
    P: Program,
    S: Spec<Request = P::Request, Reply = P::Reply>,
{
    let bytes = |driver: &Driver<P, S>| driver.unacknowledged().map(|(_, bytes)| bytes).sum::<u64>();
    loop {
        let before = bytes(&shared.driver.borrow());
        if before == 0 || !until(shared, idle, |driver| bytes(driver) < before).await {
            return;
        }
    }
}

/// Fails the script if a process has not acknowledged an input.
fn check_acknowledgements<P, S>(driver: &mut Driver<P, S>)
where
    P: Program,
    S: Spec<Request = P::Request, Reply = P::Reply>,
{
    let Some((place, _)) = driver.unacknowledged().next() else { return };
    let process = driver.program.plan().name(driver.routes.places[place]);
    let why = "it is down or too slow, or cannot decode a line of the script".into();
    driver.failed_with(&Error::Unacknowledged { process, why });
}

/// Fails the script if an output has no JSON form.
fn check_json_forms<P, S>(driver: &mut Driver<P, S>)
where
    P: Program,
    S: Spec<Request = P::Request, Reply = P::Reply>,
{
    let failure = driver.outputs.iter().flatten().find_map(|Output { port, value, .. }| {
        json::failure(value).map(|why| format!("an element of `{port}` has no JSON form: {why}"))
    });
    if let Some(failure) = failure {
        driver.failed_with(&failure);
    }
}

/// Counts the expected outputs that have not arrived, apart from those of the first `waited` requests and `undelivered` deliveries.
fn missing<P, S>(driver: &Driver<P, S>, waited: usize, undelivered: usize) -> usize
where
    P: Program,
    S: Spec<Request = P::Request, Reply = P::Reply>,
{
    driver.outstanding_after(waited, false) + driver.undelivered().saturating_sub(undelivered)
}

/// Waits until `is_done` holds, or until no answer has arrived for the time `idle`. Returns whether it holds.
async fn until<P: Program, S: Spec>(
    shared: &Shared<P, S>,
    idle: Duration,
    is_done: impl Fn(&Driver<P, S>) -> bool,
) -> bool {
    let mut idle = IdleTime::new(idle);
    wait(shared, Duration::MAX, &mut |_| {}, |driver| is_done(driver) || idle.is_too_long(driver)).await;
    is_done(&shared.driver.borrow())
}
