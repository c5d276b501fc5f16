//! Requests to stop: Ctrl-C, SIGTERM, or a closed terminal.

use crate::{Error, IoContext, Result};
use signal_hook::consts::{SIGHUP, SIGINT, SIGTERM};
use signal_hook::flag::{register_conditional_default, register_usize};
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, PoisonError, Weak};
use suki_runtime_base::signal::is_ignored;

/// The one set of signal handlers of this process, and the listener that uses them.
static HANDLERS: Mutex<Option<(Flags, Weak<Listener>)>> = Mutex::new(None);

/// The state that the signal handlers share with the listener.
#[derive(Clone, Debug, Default)]
struct Flags {
    signal: Arc<AtomicUsize>,
    /// Whether a signal ends this process instead of being recorded.
    is_fatal: Arc<AtomicBool>,
}

impl Flags {
    fn install() -> Result<Self> {
        let flags = Self::default();
        for signal in [SIGINT, SIGTERM, SIGHUP].into_iter().filter(|signal| !is_ignored(*signal)) {
            register_conditional_default(signal, Arc::clone(&flags.is_fatal))
                .and_then(|_| register_usize(signal, Arc::clone(&flags.signal), signal as usize))
                .context("install", "signal handlers")?;
        }
        Ok(flags)
    }
}

#[derive(Debug, Default)]
struct Listener(Flags);

impl Drop for Listener {
    fn drop(&mut self) {
        // No code is left that polls for a signal.
        self.0.is_fatal.store(true, Ordering::SeqCst);
    }
}

/// Records a request to stop. The default value installs no handlers, so signals keep their usual effect.
#[derive(Clone, Debug, Default)]
pub struct StopSignal(Arc<Listener>);

impl StopSignal {
    /// Returns a handle to the one listener of this process. Once all handles are dropped, a signal ends the process again.
    ///
    /// A signal that is ignored, as under `nohup`, stays so.
    pub fn listen() -> Result<Self> {
        let mut handlers = HANDLERS.lock().unwrap_or_else(PoisonError::into_inner);
        let (flags, current) = match &mut *handlers {
            Some(installed) => installed,
            absent => absent.insert((Flags::install()?, Weak::new())),
        };
        let listener = current.upgrade().unwrap_or_else(|| {
            flags.is_fatal.store(false, Ordering::SeqCst);
            Arc::new(Listener(flags.clone()))
        });
        *current = Arc::downgrade(&listener);
        Ok(Self(listener))
    }

    fn flags(&self) -> &Flags {
        &self.0.0
    }

    /// Records Ctrl-C without a signal, which would reach the other tests.
    #[cfg(test)]
    pub(crate) fn interrupt(&self) {
        self.flags().signal.store(SIGINT as usize, Ordering::Relaxed);
    }

    /// Makes every later signal end the process immediately.
    pub fn make_fatal(&self) {
        self.flags().is_fatal.store(true, Ordering::SeqCst);
    }

    /// Runs slow `work` that never polls for a stop, such as planning. A signal meanwhile ends the process.
    pub fn interruptible<T, E: From<Error>>(&self, work: impl FnOnce() -> Result<T, E>) -> Result<T, E> {
        let was_fatal = self.flags().is_fatal.swap(true, Ordering::SeqCst);
        let result = self.check().map_err(E::from).and_then(|()| work());
        self.flags().is_fatal.store(was_fatal, Ordering::SeqCst);
        result
    }

    /// Returns a word for the signal, if one has arrived.
    pub fn received(&self) -> Option<&'static str> {
        match self.flags().signal.load(Ordering::Relaxed) as i32 {
            0 => None,
            SIGINT => Some("interrupted"),
            SIGTERM => Some("terminated"),
            _ => Some("hung up"),
        }
    }

    /// Returns whether the terminal has been closed, which the user may not have meant as a request to stop.
    pub(crate) fn is_hangup(&self) -> bool {
        self.flags().signal.load(Ordering::Relaxed) == SIGHUP as usize
    }

    /// Fails with [`Error::Interrupted`] if a signal has arrived.
    pub fn check(&self) -> Result<()> {
        self.received().map_or(Ok(()), |word| Err(Error::Interrupted(word)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use signal_hook::low_level::raise;
    use std::os::unix::process::ExitStatusExt;
    use std::process::Command;

    /// The test runs itself again, in a process that it signals. The two signals show which of them has ended that process.
    #[test]
    fn a_signal_is_fatal_only_while_there_is_no_listener() {
        const CHILD: &str = "SUKI_TEST_DROPS_LISTENERS";
        if std::env::var_os(CHILD).is_some() {
            let listen = || StopSignal::listen().expect("the handlers can be installed");
            listen().make_fatal();
            let outer = listen();
            drop(listen());
            raise(SIGHUP).expect("it is a signal");
            drop(outer);
            raise(SIGTERM).expect("it is a signal");
            return;
        }
        let mut child = Command::new(std::env::current_exe().expect("it has a path"));
        let output = child.arg("a_signal_is_fatal_only_while").env(CHILD, "1").output().expect("it starts");
        assert_eq!(output.status.signal(), Some(SIGTERM), "{output:?}");
    }

    /// The test runs itself again, in a process that ignores two of the signals.
    #[test]
    fn ignored_signals_stay_ignored() {
        const CHILD: &str = "SUKI_TEST_IGNORES_SIGNALS";
        if std::env::var_os(CHILD).is_some() {
            let stop = StopSignal::listen().expect("the handlers can be installed");
            for (signal, expected) in [(SIGHUP, None), (SIGINT, None), (SIGTERM, Some("terminated"))] {
                raise(signal).expect("it is a signal");
                assert_eq!(stop.received(), expected);
            }
            return;
        }
        let mut shell = Command::new("sh");
        shell.args(["-c", r#"trap '' HUP INT; exec "$0" ignored_signals_stay_ignored"#]).env(CHILD, "1");
        let output = shell.arg(std::env::current_exe().expect("it has a path")).output().expect("there is a shell");
        assert!(String::from_utf8_lossy(&output.stdout).contains(" 1 passed"), "{output:?}");
    }
}
