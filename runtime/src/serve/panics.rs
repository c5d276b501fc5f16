//! The panic hook of a process.

use crate::log::{Level, Logger};
use crate::poison;
use crate::quarantine;
use std::backtrace::{Backtrace, BacktraceStatus};
use std::cell::OnceCell;
use std::fmt::Display;
use std::panic::PanicHookInfo;
use std::sync::Once;

const OVERFLOW_HELP: &str =
    "to reject such a value, use a method such as `checked_add`; to wrap on purpose, use one such as `wrapping_add`";

/// Logs panics as JSON lines of the process called `name`. A panic that no guard catches ends the process, also where panics
/// unwind: without its event loop the process would only seem to live.
///
/// A durable process first saves the message that has caused the panic, if it knows it, and then exits with code 6.
/// [`serve`](crate::serve) installs this hook; callers of [`run`](crate::run) do so themselves.
pub fn install_panic_hook(name: String) {
    std::panic::set_hook(Box::new(move |panic| report(&name, panic)));
}

/// Treats the panics of this thread as those of the process called `name`. Other threads keep the hook that they have.
pub fn install_for_thread(name: String) {
    thread_local!(static NAME: OnceCell<String> = const { OnceCell::new() });
    static INSTALLED: Once = Once::new();
    NAME.with(|own| drop(own.set(name)));
    INSTALLED.call_once(|| {
        let previous = std::panic::take_hook();
        std::panic::set_hook(Box::new(move |panic| match NAME.try_with(|name| name.get().cloned()) {
            Ok(Some(name)) => report(&name, panic),
            Ok(None) | Err(_) => previous(panic),
        }));
    });
}

fn report(name: &str, panic: &PanicHookInfo<'_>) {
    let log = Logger::new(name.into(), 0);
    let (why, at) = (poison::message(panic.payload()), panic.location().map(ToString::to_string).unwrap_or_default());
    let label = poison::MethodLabel::current();
    let mut fields: Vec<(&str, &dyn Display)> = vec![("why", &why), ("at", &at)];
    if let Some(([service, method], key)) = &label {
        fields.push(("service", service));
        fields.push(("method", method));
        fields.push(("key", key));
    }
    if poison::is_overflow(panic.payload()) {
        fields.push(("help", &OVERFLOW_HELP));
    }
    if poison::catches_panic() {
        // A replayed turn has logged its failures before.
        if !crate::answers::is_repeated() {
            log.line(Level::Warn, "request_failed", &fields);
        }
        return;
    }
    let backtrace = Backtrace::capture();
    if backtrace.status() == BacktraceStatus::Captured {
        fields.push(("backtrace", &backtrace));
    }
    log.line(Level::Warn, "panic", &fields);
    // Skipping the message would let a wrong plan continue.
    if crate::guard::has_fired() {
        std::process::abort();
    }
    // A missing program or a full disk is not the fault of a message.
    let is_to_blame = !poison::is_external();
    if let Some((id, is_skipped)) = quarantine::blame(why, &at, is_to_blame).filter(|_| is_to_blame) {
        let fate = if is_skipped { "is skipped" } else { "is held until the program is fixed or it is skipped" };
        let why = format!("message {id} causes a panic at {at}, and {fate}: {why}");
        log.line(Level::Warn, "quarantined", &[("id", &id), ("why", &why)]);
        std::process::exit(quarantine::EXIT_CODE);
    }
    std::process::abort();
}
