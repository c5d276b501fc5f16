//! The panic hook of a process.

use crate::log::{Level, Logger};
use crate::poison;
use std::backtrace::{Backtrace, BacktraceStatus};
use std::fmt::Display;
use std::panic::PanicHookInfo;

/// Logs panics as JSON lines of the process called `name`. A panic that no guard catches ends the process, also where panics
/// unwind: without its event loop the process would only seem to live.
pub fn install_hook(name: String) {
    std::panic::set_hook(Box::new(move |panic| {
        let log = Logger::new(name.clone(), 0);
        let (why, at) = (message(panic), panic.location().map(ToString::to_string).unwrap_or_default());
        let mut fields: Vec<(&str, &dyn Display)> = vec![("why", &why), ("at", &at)];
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
        std::process::abort();
    }));
}

fn message<'a>(panic: &'a PanicHookInfo<'_>) -> &'a str {
    let text = panic.payload().downcast_ref::<&str>().copied();
    text.or_else(|| panic.payload().downcast_ref::<String>().map(String::as_str)).unwrap_or("a panic without a message")
}
