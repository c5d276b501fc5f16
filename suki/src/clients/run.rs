//! The clients of a program that runs: requests on the way to its processes, and replies back.

use super::spec::Checked;
use super::{At, Number, Set, Workload};
use crate::Flow;
use crate::native::{Executable, Picks, SerdePath};
use std::collections::HashMap;
use std::sync::Arc;
use suki_calls::Part;
use suki_gateway::BadJson;
use suki_ir::{Clause, LocationKind, Op, Program as Source};
use suki_runtime::client::application::Error;
use suki_runtime::client::check::{Delivery, Invariant, View};
use suki_runtime::client::program::{Outbox, Program};
use suki_runtime::client::rng::Rng;
use suki_runtime::client::workload::{self, Call, Meaning};
use suki_runtime::wire::WireError;
use suki_runtime::{ClientId, Plan};

/// The clients of one program, as written or as planned.
#[derive(Clone)]
pub(crate) struct Clients {
    executable: Executable,
    workload: Workload,
    /// Members of the cluster that requests can choose from.
    targets: u32,
    names_clients: bool,
    atomic: &'static [&'static [&'static str]],
    keys: Keys,
    /// What an application does not say of its requests, by input. The load driver makes whole requests instead.
    numbers: Option<Arc<Numbers>>,
    /// The inputs on which an application's requests may have an idempotency key.
    keyed: Arc<[usize]>,
}

/// By port: the part by which a request and its answer are known.
type Keys = Arc<HashMap<usize, Picks>>;
/// By input: what fills in the numbers of a request.
type Numbers = HashMap<usize, Vec<Set>>;

impl Clients {
    pub fn new(flow: &Flow, executable: &Executable) -> Self {
        let closures = flow.program.operators.iter().flat_map(|operator| operator.op.closures());
        let names_clients = closures.into_iter().any(|closure| closure.mentions("ClientId"));
        // The runtime knows names for ever, and a process makes few of these.
        let logs = |logs: &Vec<String>| -> &'static [&'static str] {
            logs.iter().map(|log| &*log.clone().leak()).collect::<Vec<_>>().leak()
        };
        let atomic = flow.workload.atomic.iter().map(logs).collect::<Vec<_>>().leak();
        let targets = targets(&flow.program);
        let (executable, workload, keys) = (executable.clone(), flow.workload.clone(), Arc::new(keys(flow)));
        Self { executable, workload, targets, names_clients, atomic, keys, numbers: None, keyed: Arc::new([]) }
    }

    /// The same for an application, which makes its requests itself.
    pub fn of_application(flow: &Flow, executable: &Executable) -> Self {
        let numbers = Some(Arc::new(numbers(flow)));
        let keyed = inputs(flow).filter(|(port, ..)| suki_calls::accepts_idempotency_key(&flow.program, port));
        let keyed = keyed.map(|(port, ..)| flow.workload.port(port, true)).collect();
        Self { numbers, keyed, ..Self::new(flow, executable) }
    }

    /// Reads an element of a port from JSON.
    pub fn read(&self, port: usize, json: &str) -> Result<At, BadJson> {
        let no_port = || BadJson::new("unknown input", 1, 0);
        let of = self.workload.ports.get(port).ok_or_else(no_port)?;
        Ok(At { port, value: (of.from_json)(json)? })
    }

    /// Returns whether the input with this number honors idempotency keys.
    pub fn is_keyed(&self, port: usize) -> bool {
        self.keyed.contains(&port)
    }

    /// The number of a port.
    pub fn port(&self, name: &str, is_input: bool) -> usize {
        self.workload.port(name, is_input)
    }

    /// Whether there is such a port with elements of the type `T`.
    pub fn check_port<T: 'static>(&self, name: &str, is_input: bool) -> Result<(), Error> {
        let (what, ty) = (if is_input { "input" } else { "output" }, std::any::type_name::<T>());
        let Some(port) = self.workload.ports.get(self.port(name, is_input)) else {
            let known = self.workload.ports.iter().filter(|port| port.is_input == is_input);
            let known: Vec<String> = known.map(|port| format!("`{}`", port.name)).collect();
            return Err(Error::Program(format!("unknown {what} `{name}`: expected one of {}", known.join(", "))));
        };
        if port.ty == ty {
            return Ok(());
        }
        Err(Error::Program(format!("the {what} `{name}` has type `{}`, not `{ty}`", port.ty)))
    }

    /// What the clause `linearizable` asks of histories.
    pub fn specification(&self) -> Checked {
        Checked(self.workload.specification.clone())
    }
}

/// Returns the fields that match replies to requests. If a port has several, or serde may not show one, there are none, and each reply
/// is compared with all open requests.
fn keys(flow: &Flow) -> HashMap<usize, Picks> {
    let mut keys = HashMap::new();
    for clause in flow.program.clauses() {
        let Clause::Answer { input, output, matches } = clause else { continue };
        let ports = [flow.workload.port(input, true), flow.workload.port(output, false)];
        let Some(paths) = suki_calls::paths(matches).filter(|_| ports.iter().all(|port| !keys.contains_key(port)))
        else {
            return HashMap::new();
        };
        for (port, path) in ports.into_iter().zip(paths) {
            let path = flow.workload.ports.get(port).and_then(|port| SerdePath::of(port.ty, &path).ok());
            let Some(path) = path.filter(|path| !path.is_assumed) else { return HashMap::new() };
            keys.insert(port, Picks::One(path.segments));
        }
    }
    keys
}

/// What fills in the numbers of requests: the parts that the workload shows to be such.
fn numbers(flow: &Flow) -> Numbers {
    let mut numbers = Numbers::new();
    for (port, _, part) in inputs(flow) {
        let paths: Vec<String> = part.numbers().iter().map(|(path, _)| path.join(".")).collect();
        let is_meant = |number: &&Number| number.input == port && paths.iter().any(|path| path == number.path);
        let sets = flow.workload.numbers.iter().filter(is_meant).map(|number| number.set.clone());
        numbers.insert(flow.workload.port(port, true), sets.collect());
    }
    numbers
}

/// The inputs with what callers say of their elements.
pub(crate) fn inputs(flow: &Flow) -> impl Iterator<Item = (&str, syn::Type, Part)> {
    flow.program.operators.iter().filter_map(|operator| match &operator.op {
        Op::Input { port, element, .. } => {
            let element = syn::parse_str(element.text()).ok()?;
            let part = Part::of(&flow.program, port, &element);
            Some((port.as_str(), element, part))
        }
        _ => None,
    })
}

/// Returns the number of slots of the largest cluster that an input is dealt to.
fn targets(program: &Source) -> u32 {
    let readers = program.consumers();
    let inputs = program.operator_ids().filter(|id| matches!(program.operator(*id).op, Op::Input { .. }));
    let members = inputs.flat_map(|id| &readers[id.index()]).filter_map(|reader| match program.operator(*reader).op {
        Op::Demux { to, .. } => match program.location(program.root_of(to)).kind {
            LocationKind::Cluster { .. } => Some(program.slots(program.root_of(to))),
            _ => None,
        },
        _ => None,
    });
    members.max().unwrap_or(1)
}

impl workload::Workload for Clients {
    type Request = At;
    type Reply = At;

    fn request(&self, call: &Call, rng: &mut Rng) -> At {
        let drives = &self.workload.drives;
        let ends = &self.workload.weight_sums;
        let drawn = ends.last().filter(|_| drives.len() > 1).map_or(0, |all| rng.below(*all));
        let at = ends.partition_point(|end| *end <= drawn);
        let (port, make) = &drives[at];
        At { port: *port, value: make(call, rng) }
    }
    fn again(&self, request: &At, call: &Call, rng: &mut Rng) -> At {
        if let Some(numbers) = &self.numbers {
            let mut request = request.clone();
            for set in numbers.get(&request.port).into_iter().flatten() {
                set(request.value.any_mut(), call);
            }
            return request;
        }
        let same = self.workload.drives.iter().find(|(port, _)| *port == request.port);
        same.map_or_else(|| request.clone(), |(port, make)| At { port: *port, value: make(call, rng) })
    }
    fn meaning(&self, reply: &At) -> Meaning {
        if let Some((_, target)) = self.workload.redirects.iter().find(|(port, _)| *port == reply.port) {
            let (i, member) = target(reply.value.any());
            return Meaning::Redirect { i, member };
        }
        let answers = self.workload.answers.iter().any(|pair| pair.output == reply.port);
        if answers { Meaning::Answer(self.key(reply)) } else { Meaning::Notice }
    }
    fn key(&self, element: &At) -> Option<u64> {
        element.value.key(self.keys.get(&element.port)?)
    }
    fn answers(&self, request: &At, reply: &At) -> bool {
        let mut pairs = self.workload.answers.iter();
        pairs.any(|pair| {
            (pair.input, pair.output) == (request.port, reply.port)
                && (pair.matches)(request.value.any(), reply.value.any())
        })
    }
    fn view(&self, reply: &At) -> View {
        self.workload.view(reply.port)
    }
    fn targets(&self) -> u32 {
        self.targets
    }
    fn retry_after_ms(&self) -> Option<u64> {
        self.workload.retry_after_ms
    }
    fn drives(&self) -> bool {
        !self.workload.drives.is_empty()
    }
    fn expects_answer(&self, request: &At) -> bool {
        self.workload.answers.iter().any(|pair| pair.input == request.port)
    }
    fn may_stay_open(&self, request: &At) -> bool {
        self.workload.unanswered.iter().any(|(port, may)| *port == request.port && may(request.value.any()))
    }
    fn invariants(&self) -> Vec<Invariant<At, At>> {
        self.workload.invariants.iter().map(|made| made()).collect()
    }
    fn deliveries(&self) -> Vec<Delivery<At, At>> {
        self.workload.deliveries()
    }
}

impl Program for Clients {
    fn plan(&self) -> &'static Plan {
        self.executable.plan()
    }
    fn role(&self) -> u16 {
        self.plan().roles.iter().position(|role| role.process.is_none()).unwrap_or(0) as u16
    }
    fn send(&self, client: ClientId, request: &At, out: &mut impl Outbox) {
        let Some(port) = self.workload.ports.get(request.port) else { return };
        let sent = |channel, to, payload: &[u8]| out.send_encoded(channel, to, payload);
        self.executable.send(port.name, client, request.value.any(), sent);
    }
    fn receive(&self, channel: u16, payload: &[u8]) -> Result<At, WireError> {
        let name = self.executable.output(channel).ok_or(WireError::Channel(channel))?;
        let port = self.workload.port(name, false);
        let decode = self.workload.ports.get(port).ok_or(WireError::Channel(channel))?.decode;
        Ok(At { port, value: decode(payload)? })
    }
    fn names_clients(&self) -> bool {
        self.names_clients
    }
    fn can_rejoin(&self, process: u16) -> bool {
        self.executable.physical().topology.processes[usize::from(process)].rejoin.is_some()
    }
    fn accepts_idempotency_key(&self, request: &At) -> bool {
        self.is_keyed(request.port)
    }
    fn atomic(&self) -> &'static [&'static [&'static str]] {
        self.atomic
    }
    fn read_json(&self, port: &str, value: &str) -> Result<At, String> {
        let at = self.workload.port(port, true);
        match self.workload.ports.get(at) {
            Some(_) => self.read(at, value).map_err(|error| error.words()),
            None => {
                let inputs = self.workload.ports.iter().filter(|port| port.is_input);
                let names: Vec<String> = inputs.map(|port| format!("`{}`", port.name)).collect();
                Err(format!("unknown input `{port}`: expected one of {}", names.join(", ")))
            }
        }
    }
    fn write_json(&self, reply: &At) -> (&'static str, String) {
        (self.workload.ports.get(reply.port).map_or("", |port| port.name), reply.value.json())
    }
}
