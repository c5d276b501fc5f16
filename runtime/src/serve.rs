//! The event loop of a process: connections are read as bytes arrive, a turn handles all that has arrived, then each
//! peer is written to once. All of this runs on one thread, so there are no locks, and a turn sees no concurrent
//! changes. Only the log of a durable process is written on another one.

mod accept;
mod admin;
mod alone;
pub(crate) mod change;
mod dial;
mod divergence;
mod maintenance;
mod old_data;
mod panics;
mod predecessor;
mod reader;
mod rejoin;
mod requests;
#[cfg(test)]
mod simulated;
mod stop;
#[cfg(feature = "durable")]
mod taking_over;
mod timers;
mod turn;

use crate::block_file::Cut;
use crate::clock::{AGREEMENT, Agreement};
use crate::exposure::{self, Protection, WITHOUT_TLS};
use crate::flags::{self, SETTLE};
use crate::folder::Folder;
use crate::ids::random_id;
use crate::journal::{Journal, NewTypes, repartition};
use crate::log::{Level, Logger};
use crate::net::Net;
use crate::process::Core;
use crate::tls::{Tls, instance_name};
use crate::transport::Listener;
use crate::turn_log::{TurnLog, executable_fingerprint, own_executable};
use crate::{Address, ExitReason, JournalError, Node, Options, Place, Plan, ProcessArgs, ServeError, durable};
pub use panics::install_panic_hook;
use std::process::{Command, ExitCode};
use std::rc::{Rc, Weak};
use tokio::task::{LocalSet, spawn_local};

/// Creates the node of a process.
type Make<'a> = Box<dyn FnOnce(Place) -> Box<dyn Node> + 'a>;

/// The `main` of a generated process: parses the flags, runs, and returns the exit code.
pub fn serve<N: Node + 'static>(plan: &'static Plan, process: u16, node: impl FnOnce(Place) -> N) -> ExitCode {
    // Generic code is compiled again for every generated process, so there is as little of it as possible.
    serve_boxed(plan, process, None, Box::new(|place| Box::new(node(place))))
}

/// The same for a program in Rust, which is all of its processes. `text` is its plan file: a durable process keeps it beside the
/// copy of its program.
pub fn serve_compiled(
    plan: &'static Plan,
    process: u16,
    text: &str,
    node: &dyn Fn(Place) -> Box<dyn Node>,
) -> ExitCode {
    serve_boxed(plan, process, Some((text, node)), Box::new(node))
}

/// The plan file of a program in Rust, and a function that creates the node of any of its processes.
type Compiled<'a> = (&'a str, &'a dyn Fn(Place) -> Box<dyn Node>);

fn serve_boxed(plan: &'static Plan, process: u16, compiled: Option<Compiled<'_>>, node: Make<'_>) -> ExitCode {
    #[cfg_attr(not(feature = "durable"), allow(unused_variables, reason = "only migrations need them"))]
    let (text, any_node) = compiled.unzip();
    let mut arguments = std::env::args().skip(1).peekable();
    let settles = arguments.next_if(|first| first == SETTLE).is_some();
    #[cfg(feature = "durable")]
    if arguments.next_if(|first| first == taking_over::INSPECT).is_some() {
        let node = node(Place { process, member: 0, part: 0 });
        return taking_over::inspect(plan, &*node, any_node, &taking_over::origin(&mut arguments, text));
    }
    #[cfg(feature = "durable")]
    let from =
        arguments.next_if(|first| first == taking_over::TAKE_OVER).map(|_| taking_over::origin(&mut arguments, text));
    let mut arguments = Vec::from_iter(arguments);
    let without_tls = exposure::take_waiver(&mut arguments);
    let mut options = match ProcessArgs::parse(arguments.iter().cloned()).and_then(ProcessArgs::into_options) {
        Ok(options) if without_tls && options.tls.is_some() => {
            return refuse_flags(&format!("{WITHOUT_TLS} contradicts --tls"));
        }
        // A snapshot process would have to load the previous snapshot.
        Ok(options) if crate::wire::named::may_save_unreadable() => Options { settle: None, ..options },
        Ok(options) => Options { settle: Some(settle_command), ..options },
        Err(error) => return refuse_flags(&error),
    };
    let place = Place { process, member: options.member, part: options.part };
    install_panic_hook(plan.name(place));
    old_data::prepare();
    crate::guard::suspend_if_offline(settles);
    // The node knows the declaration, and only the flags tell which node to create.
    let node = node(place);
    match ProcessArgs::parse_with_default(arguments.into_iter(), node.is_declared_durable()) {
        Ok(args) => options.durable = args.durable,
        Err(error) => return refuse_flags(&format!("{}: {error}", plan.name(place))),
    }
    if settles {
        return settle(plan, process, &options, node);
    }
    #[cfg(feature = "durable")]
    if let Some(from) = from {
        return taking_over::take_over(plan, process, &options, node, &from);
    }
    #[cfg(feature = "durable")]
    if let Some(data) = options.data.as_deref().filter(|_| options.durable)
        && let Err(error) = durable::keep_program(plan, place, data, text)
    {
        let why = format!("{}: cannot store the executable with its state: {error}", plan.name(place));
        crate::log::plain(&why);
    }
    crate::transport::raise_descriptors();
    if let Some(Err(error)) = options.scratch.as_deref().map(crate::parent_watch::watch) {
        crate::log::plain(&format!("{}: cannot start a thread: {error}", plan.name(place)));
        return ExitCode::FAILURE;
    }
    match run_hosted(plan, process, options, node, Host::Process { without_tls }) {
        Ok(ended) => ExitCode::from(ended.code()),
        Err(error) => {
            old_data::retry(&error);
            crate::log::plain(&format!("{}: {error}", plan.name(place)));
            ExitCode::FAILURE
        }
    }
}

fn refuse_flags(error: &str) -> ExitCode {
    crate::log::plain(&format!("{error}\n\n{}", flags::USAGE));
    ExitCode::from(2)
}

/// This program with the same arguments.
fn settle_command() -> Command {
    let mut command = own_program();
    command.arg(SETTLE).args(std::env::args_os().skip(1)).env_remove(old_data::SECOND_ATTEMPT);
    command
}

/// This program, without arguments.
fn own_program() -> Command {
    Command::new(own_executable())
}

#[cfg(not(feature = "durable"))]
fn settle(_: &Plan, _: u16, _: &Options, _: Box<dyn Node>) -> ExitCode {
    ExitCode::from(2)
}

#[cfg(feature = "durable")]
fn settle(plan: &'static Plan, process: u16, options: &Options, node: Box<dyn Node>) -> ExitCode {
    let place = Place { process, member: options.member, part: options.part };
    match durable::settle(plan, process, options, node) {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            old_data::retry(&error);
            crate::log::plain(&format!("{}: {error}", plan.name(place)));
            ExitCode::FAILURE
        }
    }
}

/// Runs one process of `plan` on this thread until it ends.
///
/// # Errors
/// The process cannot start, or would listen beyond loopback without [`Options::tls`].
pub fn run(plan: &'static Plan, process: u16, options: Options, node: Box<dyn Node>) -> Result<ExitReason, ServeError> {
    run_hosted(plan, process, options, node, Host::Process { without_tls: false })
}

/// Runs one process of `plan` like [`run`], on a thread of an application. Calls `on_listening` once it has recovered and listens.
///
/// It handles no signals, so only [`Options::stop`] stops it. Panics on this thread are treated as by [`install_panic_hook`].
///
/// # Errors
/// The process cannot start.
pub fn run_embedded(
    plan: &'static Plan,
    process: u16,
    options: Options,
    node: Box<dyn Node>,
    on_listening: impl FnOnce(),
) -> Result<ExitReason, ServeError> {
    panics::install_for_thread(plan.name(Place { process, member: options.member, part: options.part }));
    run_hosted(plan, process, options, node, Host::Application(Box::new(|_| on_listening())))
}

/// The owner of the operating system's process.
pub(crate) enum Host<'a> {
    /// The node itself, which therefore handles signals. Its command line may have `--without-tls`.
    Process { without_tls: bool },
    /// An application, which is notified when the node listens.
    Application(Box<dyn FnOnce(Weak<Core>) + 'a>),
}

fn run_hosted(
    plan: &'static Plan,
    process: u16,
    options: Options,
    node: Box<dyn Node>,
    host: Host<'_>,
) -> Result<ExitReason, ServeError> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().map_err(ServeError::Loop)?;
    LocalSet::new().block_on(&runtime, start(plan, process, options, node, host))
}

/// Recovers a process and serves until it ends. Must run in a [`LocalSet`] of its own.
pub(crate) async fn start(
    plan: &'static Plan,
    process: u16,
    mut options: Options,
    mut node: Box<dyn Node>,
    host: Host<'_>,
) -> Result<ExitReason, ServeError> {
    let me = Place { process, member: options.member, part: options.part };
    if !plan.has(me) {
        return Err(ServeError::Place(plan.name(me)));
    }
    let (layout, has_disks) = (node.layout(), options.durable);
    let stored = rejoin::prepare(plan, me, &layout, &mut options)?;
    let own = || instance_name(plan.program, &plan.name(me));
    let tls = options.tls.as_deref().map(|folder| Tls::open(folder, own())).transpose()?;
    if let Some(data) = options.data.as_deref().filter(|_| options.durable) {
        Folder::new(data, &plan.name(me)).wait_until_free();
    }
    let protection = Protection::of_process(tls.is_some(), matches!(host, Host::Process { without_tls: true }));
    // A second process of the same member ends here, before it has touched anything.
    let (listener, address) = match &options.listen {
        Some(Address::Tcp(host)) if host == crate::flags::ALL_INTERFACES => {
            listen(&crate::flags::on_all_interfaces(options.membership.address(plan, me)?), protection).await?
        }
        Some(address) => listen(address, protection).await?,
        None => match options.membership.address(plan, me)? {
            Some(before) => {
                alone::listen_again(plan, me, &options.membership, tls.as_ref(), &before, protection).await?
            }
            None => listen(&Address::Tcp("127.0.0.1:0".into()), protection).await?,
        },
    };
    let admin = match &options.admin {
        Some(asked) => Some(listen(asked, protection).await?),
        None => None,
    };
    alone::check(plan, me, &options.membership, tls.as_ref(), &address).await?;
    let mut types = NewTypes::default();
    // A durable process that has a state reads no log of another plan.
    if let Some(data) = options.data.as_deref().filter(|data| Folder::new(data, &plan.name(me)).check_unused().is_ok())
    {
        types = NewTypes::find(plan, me, data)?;
        types.check_issuers(plan, me, data, &node.log_keys())?;
        repartition(plan, me, data, &node.log_keys(), &Logger::new(plan.name(me), 0))?;
        types.check_partitions(plan, me, data, &node.log_keys(), options.durable)?;
    }
    let (journal, recovered) = Journal::open(plan, me, options.data.as_deref(), options.durable, &node.log_keys())?;
    if let Some(data) = options.data.as_deref().filter(|_| !plan.logs.is_empty()) {
        crate::data_directory::protect(data);
    }
    let mut net = Net::new(plan, me, random_id(), options.flush, journal);
    net.peers.agree(&net.cx);
    net.cx.message_limit = Some(options.message_bytes());
    net.members.join(&mut net.cx, &mut net.peers, layout, has_disks);
    let rejoins = layout.cluster_at(plan, me).is_some();
    if options.durable {
        let folder = options.data.as_deref().ok_or(JournalError::NoFolder)?;
        net.members.resume_as(&mut *node, stored);
        durable::open(&mut *node, &mut net, &recovered, folder, &options)?;
        if net.scopes.progress.is_some() && !crate::answers::is_simulated() {
            // A job verifies its files in its first turn after the replay, and reports its end only then.
            net.again();
        }
    } else {
        if let Some(data) = options.data.as_deref().filter(|_| !has_disks) {
            Folder::new(data, &plan.name(me)).check_unused()?;
        }
        // A diskless member starts its node when it has its incarnation.
        if !rejoins {
            node.start(&recovered)?;
        }
    }
    if let Some(data) = &options.data {
        let id = crate::service_id::read(data, &options.membership)?;
        net.peers.iter_mut().for_each(|peer| peer.require(id));
    }
    if let Some(executable) = node.is_opaque().then(executable_fingerprint).flatten() {
        // Replicas with other code would compute other states from the same log, so the handshake must fail.
        net.peers.iter_mut().for_each(|peer| peer.require(executable));
    }
    AGREEMENT.set(if node.is_opaque() { Agreement::Pending } else { Agreement::Unneeded });
    let known = predecessor::ask(&net, &options, tls.as_ref()).await;
    rejoin::start(&mut *node, &mut net, &options, has_disks, known)?;
    types.write()?;
    for Cut { path, bytes, kept } in &net.journal.cuts {
        let kept = kept.as_ref().map_or("zeros".into(), |kept| kept.display().to_string());
        net.cx.log.line(
            Level::Warn,
            "incomplete_write",
            &[("file", &path.display()), ("bytes", bytes), ("now_in", &kept)],
        );
    }
    if !options.durable && !rejoins && !plan.is_restartable(me) && options.membership.is_announced(plan, me) {
        let help = "start it with `--durable yes` to preserve its state";
        net.cx.log.line(Level::Warn, "starts_without_its_state", &[("help", &help)]);
    }
    options.membership.announce(plan, me, &address, admin.as_ref().map(|(_, address)| address))?;
    net.cx.log.line(Level::Info, "listening", &[("address", &address), ("program", &plan.program)]);
    if tls.is_none() && address.is_public() {
        let help =
            "replace --without-tls with `--tls FOLDER`, which lets only processes and clients of this program connect";
        net.cx.log.line(Level::Warn, "anybody_can_connect", &[("address", &address), ("help", &help)]);
    }
    let core = Core::new(options, tls, node, net);
    crate::ask::attach(&core);
    spawn_local(accept::accept(core.clone(), listener));
    if let Some((listener, address)) = admin {
        admin::announce(&core, &address);
        spawn_local(admin::answer(core.clone(), listener));
    }
    dial::dial_peers(&core);
    timers::start(&core);
    spawn_local(maintenance::maintain(core.clone()));
    spawn_local(turn::turns(core.clone()));
    let log = core.net.borrow().cx.storage.log().and_then(TurnLog::shared);
    if let Some(log) = log {
        spawn_local(turn::logged_turns(core.clone(), log));
    }
    let stop = core.options.stop.clone();
    spawn_local(stop::stop_when(core.clone(), async move { stop.asked().await }));
    match host {
        Host::Process { .. } => {
            change::isolate_when_asked(&core);
            spawn_local(stop::stop_when(core.clone(), stop::terminated()));
        }
        Host::Application(on_listening) => on_listening(Rc::downgrade(&core)),
    }
    core.turn.notify_one();
    let end = core.net.borrow().cx.end.clone();
    end.notified().await;
    let net = &mut *core.net.borrow_mut();
    net.peers.announce_end(&mut net.cx);
    rejoin::finish(&core, net);
    let ended = net.cx.ended.take().unwrap_or(ExitReason::Stopped);
    if ended == ExitReason::Stopped
        && let Err(why) = durable::settle_last(&mut **core.node.borrow_mut(), net)
    {
        net.cx.log.line(Level::Warn, "ending", &[("why", &why)]);
        return Ok(ExitReason::Failed(why));
    }
    Ok(ended)
}

/// Binds an address that the `protection` suffices for. Also returns the actual address.
async fn listen(asked: &Address, protection: Protection) -> Result<(Listener, Address), ServeError> {
    let refused = |error| ServeError::Listen { address: asked.clone(), error };
    let listener = Listener::bind(asked).await.map_err(refused)?;
    listener.check(protection).map_err(refused)?;
    let address = listener.address(asked).map_err(refused)?;
    Ok((listener, address))
}
