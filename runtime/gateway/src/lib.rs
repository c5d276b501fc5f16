//! A generated program over HTTP and JSON, for callers in any language.
//!
//! `POST /INPUT` takes an element and returns its answer, `POST /SERVICE/KEY/METHOD` calls a method, `GET /OUTPUT` streams elements
//! that answer no request, and `GET /openapi.json` describes them. `GET /health` and `GET /metrics` are for operators. A [`Router`]
//! answers all of these, in the server of this crate or in that of an application.
//!
//! **Scope**: the server and its flags, which are the same for all programs and compiled once; a driver that measures it ([`load`]).
//! **Out of scope**: the program's types and their description, which generated code has; connections to processes,
//! which `suki_runtime::client::application` has.

mod body;
mod connection;
mod forward;
mod headers;
mod health;
mod http2;
pub mod load;
mod metrics;
mod options;
mod proxy;
mod relay;
mod respond;
mod routes;
mod service;
mod socket;
#[cfg(test)]
mod tests;
mod upload;
mod workers;

pub use body::Content;
pub use options::{Settings, USAGE};
pub use respond::{Gateway, Router};
pub use service::{Answer, BadJson, Caller, Failure, Input, Metadata, Service, Target, read};

use options::Options;
use relay::Relay;
use service::Called;
use std::process::ExitCode;
use std::sync::{Arc, Mutex, OnceLock};
use std::time::{Duration, Instant};
use suki_runtime::CpuThrottle;
use suki_runtime::client::application::{self, Client, Connection};
use suki_runtime::client::erased::Number;
use suki_runtime::client::program::Program;
use suki_runtime::log::{self, Level, Logger};
use tokio::net::TcpListener;
use tokio::sync::Semaphore;
use workers::Workers;

/// How long the processes of the program may take to start.
const START_MAX: Duration = Duration::from_secs(60);
/// File descriptors that are left for the connections to processes.
const PROCESS_DESCRIPTORS: usize = 128;
/// The shortest time between two warnings that callers have to wait.
const WARNING_PERIOD: Duration = Duration::from_secs(10);

/// The state that all connections share.
struct Server {
    router: Router,
    transfer_timeout: Duration,
    idle_timeout: Duration,
    /// One permit for each connection that may still be accepted.
    connections: Arc<Semaphore>,
    /// One permit for each HTTP/2 request that may still begin. Each needs about as much memory as a connection.
    streams: Semaphore,
    threads: usize,
    /// Emulates a CPU quota for a single thread.
    throttle: Option<Mutex<CpuThrottle>>,
}

impl Server {
    /// Blocks the thread while it exceeds its CPU quota, if it has one.
    fn throttle(&self) {
        if let Some(mut throttle) = self.throttle.as_ref().and_then(|throttle| throttle.lock().ok()) {
            throttle.throttle();
        }
    }
}

/// Serves `program`, whose OpenAPI document is `document`, until the process is ended. Exit code 2: it cannot.
pub fn main<P>(
    program: P,
    number: Number<P::Request>,
    inputs: &'static [Input<P::Request>],
    outputs: &'static [&'static str],
    document: &'static str,
) -> ExitCode
where
    P: Program + Copy + Send + Sync,
    P::Request: Send + 'static,
    P::Reply: Send + 'static,
{
    serve(std::env::args().skip(1), |connect, timeout| async move {
        let client = Client::connect(program, number, connect).await.map_err(|error| error.to_string())?;
        let service: Arc<dyn Service> = Arc::new(Called { client: client.within(timeout), program, inputs });
        Ok(Gateway { service, inputs: inputs.iter().map(|input| input.name).collect(), outputs, document })
    })
}

/// Serves what `open` yields, as the flags in `arguments` say, until the process is ended. `open` gets how to connect to the
/// processes, and how long a request may take. Exit code 2: it cannot.
pub fn serve<F: Future<Output = Result<Gateway, String>>>(
    arguments: impl Iterator<Item = String>,
    open: impl FnOnce(application::Options, Duration) -> F,
) -> ExitCode {
    match run(arguments, open) {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            log::plain(&format!("error: {error}"));
            ExitCode::from(2)
        }
    }
}

fn run<F: Future<Output = Result<Gateway, String>>>(
    arguments: impl Iterator<Item = String>,
    open: impl FnOnce(application::Options, Duration) -> F,
) -> Result<(), String> {
    let options = Options::read(arguments).map_err(|error| format!("{error}\n\n{USAGE}"))?;
    // Before anybody else reads the standard input.
    let handed = (options.listen == "-").then(suki_runtime::handed::listener).transpose();
    let handed = handed.map_err(|error| format!("cannot receive a socket on standard input: {error}"))?;
    let protection = options.protection();
    let problem = |error| format!("cannot listen on {}: {error}", options.listen);
    // The address is bound only once the processes respond, which a refusal should not wait for.
    let checked = match &handed {
        Some(listener) => listener.local_addr().and_then(|bound| protection.check(bound)),
        None => protection.check_ahead(&options.listen),
    };
    checked.map_err(problem)?;
    if let Some(folder) = &options.scratch {
        suki_runtime::parent_watch::watch(folder).map_err(|error| format!("cannot start a thread: {error}"))?;
    }
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
    runtime.map_err(|error| format!("cannot create the event loop: {error}"))?.block_on(async {
        let connect = application::Options { timeout: START_MAX, ..options.connect };
        let relay = Arc::new(if handed.is_some() {
            Relay::followed()
        } else {
            Relay::among_others(options.successor).holding_at_most(options.timeout)
        });
        let connection = Arc::new(OnceLock::<Arc<Connection>>::new());
        if options.is_shared || handed.is_some() {
            let (obedient, connection) = (Arc::clone(&relay), Arc::clone(&connection));
            tokio::spawn(async move {
                if let Err(error) = obedient.obey().await {
                    log::plain(&format!("cannot install signal handlers: {error}"));
                    return std::future::pending().await;
                }
                // Durable processes would otherwise retain events for this gateway until its sessions expire.
                connection.get().inspect(|connection| connection.close());
                std::process::exit(0);
            });
        }
        let gateway = open(connect, options.timeout).await?;
        gateway.service.connection().into_iter().for_each(|own| drop(connection.set(own)));
        suki_runtime::raise_descriptors();
        let server = Server {
            transfer_timeout: options.settings.transfer_timeout,
            idle_timeout: options.idle_timeout,
            router: Router::with_relay(gateway, options.settings, Arc::clone(&relay)),
            connections: Arc::new(Semaphore::new(suki_runtime::clients_max(PROCESS_DESCRIPTORS))),
            streams: Semaphore::new(suki_runtime::limits::CLIENTS_MAX),
            threads: options.threads,
            throttle: options.slow_cpu.map(CpuThrottle::new).map(Mutex::new),
        };
        match handed {
            None => {
                let listener = suki_runtime::bind_tcp(&options.listen).await.map_err(problem)?;
                listener.local_addr().and_then(|bound| protection.check(bound)).map_err(problem)?;
                accept(server, listener).await
            }
            Some(listener) => {
                listener.set_nonblocking(true).map_err(problem)?;
                let listener = TcpListener::from_std(listener).map_err(problem)?;
                let accepts = tokio::spawn(accept(server, listener));
                relay.left().await;
                // Whoever connects now waits for the next one.
                accepts.abort();
                std::future::pending().await
            }
        }
    })
}

/// Prints the address, and accepts connections. Beyond their limit, callers wait in the queue of the listener.
async fn accept(mut server: Server, listener: TcpListener) -> Result<(), String> {
    let address = listener.local_addr().map_err(|error| format!("cannot get the listening address: {error}"))?;
    server.router.address = Some(address);
    let mut workers = Workers::start(server.threads).map_err(|error| format!("cannot start a thread: {error}"))?;
    log::product(&format!("http://{address}"));
    let (connections, server) = (Arc::clone(&server.connections), Arc::new(server));
    let connections_max = connections.available_permits();
    let (logger, mut warned) = (Logger::new("gateway".into(), 0), None::<Instant>);
    let mut warn = |why: String| {
        if warned.is_none_or(|at| at.elapsed() >= WARNING_PERIOD) {
            warned = Some(Instant::now());
            logger.line(Level::Warn, "callers_wait", &[("why", &why)]);
        }
    };
    loop {
        if connections.available_permits() == 0 {
            warn(format!("the limit of {connections_max} connections is reached"));
        }
        let permit = Arc::clone(&connections).acquire_owned().await.map_err(|error| error.to_string())?;
        match listener.accept().await {
            Ok((stream, _)) => workers.serve(Arc::clone(&server), stream, permit),
            Err(error) => {
                // Most likely there are no file descriptors left; that ends when connections are closed.
                warn(format!("cannot accept a connection: {error}"));
                tokio::time::sleep(Duration::from_millis(50)).await;
            }
        }
    }
}
