//! The timers of the roles of this process.

use super::Core;
use crate::answers;
use crate::environment::choose_random;
use crate::ids::random_id;
use crate::limits::TIMER_DELAY_MS;
use crate::turn_log::Entry;
use std::rc::Rc;
use std::time::Duration;
use tokio::task::spawn_local;
use tokio::time::{MissedTickBehavior, interval_at, timeout};

const TIMER_DELAY: Duration = Duration::from_millis(TIMER_DELAY_MS);

/// Starts a task for each timer, unless a migration has stopped them.
pub fn start(core: &Rc<Core>) {
    if std::env::var_os(crate::control::TIMERS_STOPPED).is_some() {
        return;
    }
    let roles: Vec<u16> = core.plan.roles_at(core.me).map(|(role, _)| role).collect();
    for (index, timer) in core.plan.timers.iter().enumerate().filter(|(_, timer)| roles.contains(&timer.role)) {
        spawn_local(tick(core.clone(), index as u16, Duration::from_millis(timer.period_ms.max(1))));
    }
}

async fn tick(core: Rc<Core>, timer: u16, period: Duration) {
    let mut interval = interval_at(tokio::time::Instant::now() + period, period);
    interval.set_missed_tick_behavior(MissedTickBehavior::Skip);
    let mut delay = TIMER_DELAY;
    loop {
        while !core.node.borrow().is_armed(timer) {
            let armed = core.net.borrow().scopes.timers_armed.clone();
            armed.notified().await;
            interval.reset();
        }
        interval.tick().await;
        delay = if keep_pace(&core, delay).await { TIMER_DELAY } else { delay.saturating_mul(2) };
        // While a process of the fault domain is missing, timers do not fire: other locations must be able to detect the
        // failure by missing messages.
        let stands = {
            let net = core.net.borrow();
            net.peers.domain_stands() && !net.cx.stopping && !net.cx.is_isolated
        };
        if stands {
            on_simulated_machine!(machine => machine.fire(core.plan.timers[usize::from(timer)].name));
            let number = random_id();
            core.net.borrow_mut().cx.storage.note(Entry::Timer { timer, number }, true);
            choose_random(number);
            answers::hold_sources(core.net.borrow().peers.are_slow());
            core.node.borrow_mut().fire(timer);
            core.turn.notify_one();
        }
    }
}

/// Waits while a process cannot keep up with what it is sent, for at most `delay`: heartbeats become rare, but do not
/// end. Returns whether it keeps up.
async fn keep_pace(core: &Core, delay: Duration) -> bool {
    let keeps_up = || !core.net.borrow().peers.are_slow();
    let capacity_available = core.net.borrow().cx.capacity_available.clone();
    let wait = async {
        while !keeps_up() {
            capacity_available.notified().await;
        }
    };
    keeps_up() || timeout(delay, wait).await.is_ok()
}
