//! The OpenAPI document of a program.

use crate::{Parameter, Part, Schemas, accepts_idempotency_key, identifier};
use serde_json::{Map, Value, json};
use std::collections::BTreeSet;
use suki_ir::Program;
use syn::Type;

/// An input.
#[derive(Clone, Debug)]
pub struct Input {
    /// Its name.
    pub name: String,
    /// The same as an identifier.
    pub operation: String,
    /// The type of its elements.
    pub element: Type,
    /// What callers say of one.
    pub part: Part,
    /// The outputs that answer it, by position.
    pub answers: Vec<usize>,
}

/// An output.
#[derive(Clone, Debug)]
pub struct Output {
    /// Its name.
    pub name: String,
    /// The same as an identifier.
    pub operation: String,
    /// The type of its elements, as clients see them.
    pub element: Type,
}

/// A public method of a service.
#[derive(Clone, Debug)]
pub struct Method {
    /// The name of the service.
    pub service: String,
    /// Its own name.
    pub name: String,
    /// Its doc comment.
    pub docs: String,
    /// Whether it changes nothing.
    pub is_read: bool,
    /// The type of the service's keys.
    pub key: Type,
    /// Its parameters.
    pub parameters: Vec<Parameter>,
    /// The type of its result.
    pub result: Type,
}

/// The routes of a gateway.
#[derive(Clone, Copy, Debug)]
pub struct Interface<'a> {
    /// The program.
    pub program: &'a Program,
    /// Its name.
    pub title: &'a str,
    /// The routes `POST /INPUT`.
    pub inputs: &'a [Input],
    /// The routes `GET /OUTPUT`.
    pub outputs: &'a [Output],
    /// The routes `POST /SERVICE/KEY/METHOD`.
    pub methods: &'a [Method],
}

/// The failures of every call, and those of a call that has a reply.
const FAILURES: [(&str, &str); 5] = [
    ("400", "not applied: the request is invalid; for a body, the error gives the position"),
    ("408", "not sent: the body did not arrive in time"),
    ("413", "not sent: the request is too long"),
    ("503", "not sent: too many requests are in flight, or the processes are unreachable"),
    ("504", "no reply or acknowledgement: the request may or may not have been applied"),
];
const REPLY_FAILURES: [(&str, &str); 2] = [
    ("500", "the request caused a panic, and had no effect"),
    ("502", "the request was applied, but its reply exceeds the size limit or has no JSON form"),
];

/// Describes what the gateway of an `.ir` program serves: `POST /INPUT` and `GET /OUTPUT`.
pub fn document(program: &Program, title: &str, inputs: &[Input], outputs: &[Output]) -> Value {
    Interface { program, title, inputs, outputs, methods: &[] }.document(Schemas::of(program))
}

impl Interface<'_> {
    /// Returns the OpenAPI document. `schemas` has the definitions of the types.
    pub fn document(self, mut schemas: Schemas) -> Value {
        let failure = failure(&mut schemas);
        let mut writer = Writer { schemas, failure, ids: BTreeSet::new() };
        let mut paths = json!({});
        for input in self.inputs {
            paths[format!("/{}", encoded(&input.name))]["post"] = writer.input(input, self);
        }
        for method in self.methods {
            let path = format!("/{}/{{key}}/{}", encoded(&method.service), encoded(&method.name));
            paths[path]["post"] = writer.method(method);
        }
        for Output { name, operation, element } in self.outputs {
            let content = json!({ "text/event-stream": { "schema": writer.schemas.of_type(element) } });
            paths[format!("/{}", encoded(name))]["get"] = json!({
                "operationId": writer.id(&format!("watch_{operation}")),
                "summary": "Outputs that are not replies, each as a server-sent event with this JSON",
                "responses": { "200": { "description": "events", "content": content } },
            });
        }
        json!({
            "openapi": "3.1.0",
            "info": { "title": self.title, "version": "0.0.0" },
            // The routes are beside the document, under whatever prefix it was fetched from.
            "servers": [{ "url": "." }],
            "paths": paths,
            "components": { "schemas": writer.schemas.all() },
        })
    }
}

/// Writes the operations of one document.
struct Writer {
    schemas: Schemas,
    /// The schema of an error body.
    failure: Value,
    /// The operation IDs so far.
    ids: BTreeSet<String>,
}

impl Writer {
    fn input(&mut self, input: &Input, interface: Interface<'_>) -> Value {
        let parameters = self.schemas.parameters(&input.part);
        let body = match input.part.is_numbered() {
            true => self.schemas.of_parameters(&parameters),
            false => self.schemas.of_type(&input.element),
        };
        let answers = input.answers.iter().filter_map(|at| interface.outputs.get(*at));
        let mut replies: Vec<Value> = answers.map(|output| self.schemas.of_type(&output.element)).collect();
        let reply = if replies.len() > 1 { Some(json!({ "anyOf": replies })) } else { replies.pop() };
        let mut operation = self.call(&input.operation, reply);
        operation["requestBody"] = json!({ "required": true, "content": content(body) });
        if accepts_idempotency_key(interface.program, &input.name) {
            return self.idempotent(operation);
        }
        operation["responses"]["400"] = self.failed(
            "not applied: the request is invalid, or has the header Idempotency-Key, which this input cannot honor; \
             for a body, the error gives the position",
        );
        operation
    }

    fn method(&mut self, method: &Method) -> Value {
        let result = self.schemas.of_type(&method.result);
        let mut operation = self.call(&identifier(&format!("{}_{}", method.service, method.name)), Some(result));
        let key = self.schemas.of_key(&method.key);
        operation["parameters"] = json!([{ "name": "key", "in": "path", "required": true, "schema": key }]);
        operation["tags"] = json!([method.service]);
        if !method.docs.trim().is_empty() {
            operation["description"] = method.docs.trim().into();
        }
        if !method.parameters.is_empty() {
            let body = self.schemas.of_parameters(&method.parameters);
            operation["requestBody"] = json!({ "required": true, "content": content(body) });
        }
        if method.is_read { operation } else { self.idempotent(operation) }
    }

    /// Returns an operation with the responses of a call that has this `reply`, or none.
    fn call(&mut self, id: &str, reply: Option<Value>) -> Value {
        let failures = FAILURES.iter().chain(REPLY_FAILURES.iter().filter(|_| reply.is_some()));
        let mut responses: Map<_, _> = failures.map(|(status, what)| (status.to_string(), self.failed(what))).collect();
        match reply {
            Some(reply) => {
                responses.insert("200".into(), json!({ "description": "the reply", "content": content(reply) }))
            }
            None => responses.insert("202".into(), json!({ "description": "the process has acknowledged the input" })),
        };
        json!({ "operationId": self.id(id), "responses": responses })
    }

    /// Adds the header `Idempotency-Key` to an operation.
    fn idempotent(&self, mut operation: Value) -> Value {
        let header = json!({
            "name": "Idempotency-Key", "in": "header", "required": false,
            "description": "A unique name for this call. A retry with the same key is applied once, and gets the first reply.",
            "schema": { "type": "string", "minLength": 1, "maxLength": 255 },
        });
        operation["parameters"] =
            operation["parameters"].as_array().into_iter().flatten().cloned().chain([header]).collect();
        operation["responses"]["422"] = self.failed("not applied: the idempotency key was used with other arguments");
        operation
    }

    fn failed(&self, description: &str) -> Value {
        json!({ "description": description, "content": content(self.failure.clone()) })
    }

    /// Returns an operation ID like `wanted` that no other operation has.
    fn id(&mut self, wanted: &str) -> String {
        let mut candidates =
            std::iter::once(wanted.to_string()).chain((2..).map(|number| format!("{wanted}_{number}")));
        candidates.find(|id| self.ids.insert(id.clone())).unwrap_or_default()
    }
}

/// Adds the component of error bodies, and returns their schema.
fn failure(schemas: &mut Schemas) -> Value {
    let position =
        json!({ "type": "integer", "format": "int32", "description": "The position of the error in the body." });
    let properties = json!({
        "error": { "type": "string", "description": "The cause." },
        "unknown": { "type": "boolean", "description": "Whether the request may have had an effect." },
        "line": position, "column": position,
    });
    let mut schema =
        schemas.add("GatewayError", json!({ "type": "object", "properties": properties, "required": ["error"] }));
    schema["type"] = "object".into();
    schema
}

fn content(schema: Value) -> Value {
    json!({ "application/json": { "schema": schema } })
}

/// A name as part of a path, or of another URI.
pub fn encoded(name: &str) -> String {
    let plain = |byte: u8| byte.is_ascii_alphanumeric() || b"-._~".contains(&byte);
    name.bytes().map(|byte| if plain(byte) { char::from(byte).to_string() } else { format!("%{byte:02X}") }).collect()
}
