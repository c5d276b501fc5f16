//! `gateway`: a program over HTTP and JSON.

mod services;

use super::application;
use crate::calls::{Catalog, Composed, Form};
use crate::clients::{At, Clients, inputs};
use crate::{Error, Flow, Options, Problems};
use std::process::ExitCode;
use std::sync::Arc;
use std::time::Duration;
use suki_calls::{Input, Interface, Output};
use suki_gateway::load::{self, Codec};
use suki_gateway::{Answer, BadJson, Failure, Gateway, Metadata, Service, Target};
use suki_ir::{Clause, Op, Ty};
use suki_runtime::client::application::{Client, Connection, Watch};
use suki_runtime::client::program::Program;
use suki_runtime::client::workload::Workload;
use tracing::field::{Empty, display};
use tracing::{Instrument, Span};

/// Serves the program that runs where the flags say.
pub(super) fn serve(flow: &Flow, arguments: Vec<String>) -> ExitCode {
    suki_gateway::serve(arguments.into_iter(), |connect, timeout| async move {
        open(Ok(flow.clone()), connect, timeout).await.map_err(|error| error.to_string())
    })
}

/// Connects a gateway to the processes of a program. Each request may take `timeout`.
///
/// The program is read before the future starts, because syntax trees cannot move between threads.
pub(crate) fn open(
    built: Result<Flow, Problems>,
    connect: Options,
    timeout: Duration,
) -> impl Future<Output = Result<Gateway, Error>> + Send {
    let described = built.map_err(|problems| Error::Program(problems.to_string())).and_then(|flow| {
        let (services, description) = (flow.services, Description::of(&flow));
        Ok((application::clients(Ok(flow), &connect.membership)?, services, description))
    });
    async move {
        let (clients, services, Description { inputs, outputs, document }) = described?;
        let client = Client::connect_numbered(clients.clone(), connect).await?.within(timeout);
        let names = inputs.iter().map(|(name, _)| *name).collect();
        let inputs = inputs.into_iter().map(|(name, form)| (name, clients.port(name, true), form)).collect();
        let service: Arc<dyn Service> = match services {
            Some(services) => Arc::new(services::Methods::new(services, client)),
            None => Arc::new(Served { client, clients, inputs }),
        };
        Ok(Gateway { service, inputs: names, outputs, document })
    }
}

/// The routes of a program. Its texts are leaked, because a gateway usually lives as long as its process.
struct Description {
    inputs: Vec<(&'static str, Form)>,
    outputs: &'static [&'static str],
    document: &'static str,
}

impl Description {
    fn of(flow: &Flow) -> Self {
        let ((inputs, outputs), (methods, catalog)) = match flow.services {
            // Callers see neither the ports nor the types of the flow below the services.
            Some(services) => (Default::default(), services::describe(services)),
            None => (ports(flow), (Vec::new(), Catalog::of(flow))),
        };
        let (schemas, leaked) = (catalog.into_schemas(), |name: &String| &*name.clone().leak());
        let interface = Interface {
            program: &flow.program,
            title: &flow.name,
            inputs: &inputs,
            outputs: &outputs,
            methods: &methods,
        };
        Description {
            inputs: inputs.iter().map(|input| (leaked(&input.name), Form::of(&input.part, &schemas))).collect(),
            outputs: outputs.iter().map(|output| leaked(&output.name)).collect::<Vec<_>>().leak(),
            document: interface.document(schemas).to_string().leak(),
        }
    }
}

/// Checks that the workload of a program can run through its gateways.
pub(super) fn check_drivable(flow: &Flow) -> Result<(), super::Failure> {
    if flow.services.is_none() {
        return Ok(());
    }
    let message = "cannot run the workload of services over HTTP: the responses lack the log positions that it checks";
    Err(super::Failure::new(message, "omit --http, or use an HTTP load generator on `run --http PORT`"))
}

/// Runs the workload through the gateways that the command line names.
pub(super) fn drive(flow: &Flow, clients: Clients) -> ExitCode {
    let (inputs, outputs) = ports(flow);
    let codec = Codec::<Clients> {
        write: Clients::write_json,
        read: |clients, output, json| clients.read(clients.port(output, false), json).map_err(|error| error.words()),
    };
    let routes = suki_calls::routes(&flow.program, &inputs, &outputs).to_string();
    load::main(clients.clone(), clients.specification(), codec, &routes)
}

/// What there is to call, and what is heard.
fn ports(flow: &Flow) -> (Vec<Input>, Vec<Output>) {
    let (streams, program) = (suki_ir::infer(&flow.program).0, &flow.program);
    let operation = |name: &str| suki_calls::identifier(name).trim_start_matches("r#").to_string();
    let output = |operator: &suki_ir::Operator| {
        let Op::Output { port, .. } = &operator.op else { return None };
        let Ty::Tuple(items) = &streams[operator.inputs.first()?.index()].element else { return None };
        let element = syn::parse_str(&items.get(1)?.to_string()).unwrap_or(syn::parse_quote!(_));
        Some(Output { name: port.clone(), operation: operation(port), element })
    };
    let outputs: Vec<Output> = program.operators.iter().filter_map(output).collect();
    let answers = |name: &str| {
        let of = program.clauses().filter_map(|clause| match clause {
            Clause::Answer { input, output, .. } if input == name => Some(output),
            _ => None,
        });
        of.filter_map(|output| outputs.iter().position(|one| one.name == *output)).collect()
    };
    let inputs = inputs(flow).map(|(name, element, part)| Input {
        name: name.to_string(),
        operation: operation(name),
        element,
        part,
        answers: answers(name),
    });
    (inputs.collect(), outputs)
}

/// The program as the server calls it.
struct Served {
    client: Client<Clients>,
    clients: Clients,
    /// The name, the port and the form of each input.
    inputs: Vec<(&'static str, usize, Form)>,
}

impl Served {
    fn read(&self, input: usize, body: &str) -> Result<At, BadJson> {
        let (_, port, form) = &self.inputs[input];
        let composed = Composed::new(form, body)?;
        self.clients.read(*port, &composed.text).map_err(|error| composed.led_back(&error))
    }
}

impl Service for Served {
    fn call(&self, input: usize, body: &str) -> Answer {
        self.invoke(Target::Input(input), body, Metadata::default())
    }

    fn invoke(&self, target: Target, body: &str, metadata: Metadata) -> Answer {
        let Target::Input(input) = target else { unreachable!("the router knows no methods") };
        let span = span(format_args!("/{}", self.inputs[input].0), &metadata);
        let (client, clients, request) = (metadata.client(&self.client), self.clients.clone(), self.read(input, body));
        traced(span, async move {
            let request = request.map_err(Failure::Json)?;
            if !clients.expects_answer(&request) {
                return client.send(request).await.map(|()| None).map_err(Failure::Call);
            }
            let answer = client.call(request).await.map_err(Failure::Call)?;
            Ok(Some(clients.write_json(&answer).1))
        })
    }

    fn honors_idempotency_key(&self, target: &Target, _: &str) -> bool {
        matches!(target, Target::Input(input) if self.clients.is_keyed(self.inputs[*input].1))
    }

    fn connection(&self) -> Option<Arc<Connection>> {
        Some(self.client.connection())
    }

    fn watch(&self, output: &'static str) -> Watch<String> {
        let (port, clients) = (self.clients.port(output, false), self.clients.clone());
        self.client.watch(move |reply| (reply.port == port).then(|| clients.write_json(reply).1))
    }
}

/// Creates the span of a call.
fn span(route: std::fmt::Arguments<'_>, metadata: &Metadata) -> Span {
    tracing::info_span!(target: "suki", "request", route, traceparent = metadata.traceparent.as_deref(), error = Empty)
}

/// Runs a call in its span, and records its error there.
fn traced(span: Span, call: impl Future<Output = Result<Option<String>, Failure>> + Send + 'static) -> Answer {
    if span.is_disabled() {
        return Box::pin(call);
    }
    Box::pin(async move {
        call.instrument(span.clone()).await.inspect_err(|failure| {
            match failure {
                // The parser's message may quote the body.
                Failure::Json(_) => span.record("error", "invalid body"),
                Failure::Call(error) => span.record("error", display(error)),
            };
        })
    })
}
