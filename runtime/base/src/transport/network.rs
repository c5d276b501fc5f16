//! The network between simulated machines. Like TCP, a connection delays and splits its bytes, and loses some only when it breaks.

use super::memory::Pipe;
use super::{Address, Reading, Writing};
use crate::environment::simulated::Machine;
use crate::limits::CONNECT_MS_MAX;
use std::cell::RefCell;
use std::collections::{BTreeMap, VecDeque};
use std::io::{self, ErrorKind};
use std::rc::{Rc, Weak};
use std::time::Duration;
use tokio::sync::Notify;
use tokio::task::JoinHandle;
use tokio::time::timeout;

thread_local! {
    static PORTS: RefCell<BTreeMap<String, Rc<Port>>> = const { RefCell::new(BTreeMap::new()) };
    static ROUTES: RefCell<Vec<Weak<Route>>> = const { RefCell::new(Vec::new()) };
}

struct Port {
    machine: Rc<Machine>,
    backlog: RefCell<VecDeque<(Reading, Writing)>>,
    arrived: Notify,
}

/// A bound address.
#[derive(Debug)]
pub struct Listener(String);

impl Listener {
    /// Listens at `address`, unless it is in use.
    pub fn bind(machine: Rc<Machine>, address: &Address) -> io::Result<Listener> {
        let address = address.to_string();
        if port(&address).is_ok() {
            return Err(ErrorKind::AddrInUse.into());
        }
        let port = Port { machine, backlog: RefCell::default(), arrived: Notify::new() };
        PORTS.with_borrow_mut(|ports| ports.insert(address.clone(), Rc::new(port)));
        Ok(Listener(address))
    }

    /// Waits for the next connection.
    pub async fn accept(&self) -> (Reading, Writing) {
        let port = port(&self.0).expect("it is bound");
        loop {
            if let Some(halves) = port.backlog.borrow_mut().pop_front() {
                return halves;
            }
            port.arrived.notified().await;
        }
    }
}

impl Drop for Listener {
    fn drop(&mut self) {
        PORTS.with_borrow_mut(|ports| ports.remove(&self.0));
    }
}

fn port(address: &str) -> io::Result<Rc<Port>> {
    PORTS.with_borrow(|ports| ports.get(address).cloned()).ok_or_else(|| ErrorKind::ConnectionRefused.into())
}

/// Starts to connect, if the caller is simulated. The attempt is a task of its own, so that the caller's future can be `Send`.
pub fn connect(address: &Address) -> Option<JoinHandle<io::Result<(Reading, Writing)>>> {
    let (from, address) = (Machine::current()?, address.to_string());
    from.world.clone().spawn(async move {
        let to = port(&address)?.machine.clone();
        let handshake = async {
            from.reach(&to).await;
            to.reach(&from).await;
        };
        timeout(Duration::from_millis(CONNECT_MS_MAX), handshake).await?;
        let port = port(&address)?;
        let (out, back) = (Route::open(&from, &port.machine), Route::open(&port.machine, &from));
        port.backlog.borrow_mut().push_back((Reading::Memory(out.clone()), Writing::Memory(back.clone())));
        port.arrived.notify_one();
        Ok((Reading::Memory(back), Writing::Memory(out)))
    })
}

/// Breaks the connections between `machine` and each other one that `is_selected`. Bytes in flight are lost.
pub fn reset(machine: &Machine, is_selected: impl Fn(&Machine) -> bool) {
    for route in ROUTES.with_borrow(|all| all.iter().filter_map(Weak::upgrade).collect::<Vec<_>>()) {
        let ends = [(&route.from, &route.to), (&route.to, &route.from)];
        if ends.iter().any(|(one, other)| one.number == machine.number && is_selected(other)) {
            route.pipe.close();
        }
    }
}

/// One direction of a connection.
struct Route {
    from: Rc<Machine>,
    to: Rc<Machine>,
    pipe: Pipe,
}

impl Route {
    fn open(from: &Rc<Machine>, to: &Rc<Machine>) -> Pipe {
        let pipe = Pipe::new(from.world.conditions.get().window_bytes);
        let route = Rc::new(Route { from: from.clone(), to: to.clone(), pipe: pipe.clone() });
        ROUTES.with_borrow_mut(|all| {
            all.retain(|other| other.strong_count() > 0);
            all.push(Rc::downgrade(&route));
        });
        from.world.spawn(async move { route.carry().await });
        pipe
    }

    async fn carry(&self) {
        let world = &self.from.world;
        loop {
            let count = self.pipe.in_flight().await;
            self.from.reach(&self.to).await;
            if count == 0 {
                return self.pipe.close();
            }
            let count =
                self.pipe.deliver(if world.below(8) == 0 { 1 + world.below(count as u64) as usize } else { count });
            self.to.trace_detail("receives", || format!("{count} bytes from {}", self.from.name));
        }
    }
}
