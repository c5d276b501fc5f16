//! The routing table: which handler a method and a path select.

use crate::respond::Refused;
use crate::service::Target;
use hyper::{Method, StatusCode};
use serde_json::json;
use std::borrow::Cow;

/// The path of the OpenAPI document.
const DOCUMENT: &str = "openapi.json";

/// A handler.
#[derive(Debug, PartialEq, Eq)]
pub enum Route {
    /// A call, with its position in [`Routes::calls`].
    Call(usize, Target),
    /// The events of an output.
    Events(&'static str),
    Document,
    Health,
    Metrics,
    /// Waits until no request is in flight, while new ones are held.
    Drained,
}

/// The routes of one program.
pub struct Routes {
    /// Without slashes at its ends; empty if there is none.
    prefix: String,
    inputs: Vec<&'static str>,
    outputs: &'static [&'static str],
    /// The service and the name of each method.
    methods: Vec<(String, String)>,
}

impl Routes {
    pub fn new(
        prefix: &str,
        inputs: Vec<&'static str>,
        outputs: &'static [&'static str],
        methods: Vec<(String, String)>,
    ) -> Self {
        Routes { prefix: prefix.trim_matches('/').into(), inputs, outputs, methods }
    }

    /// Returns the paths of all inputs, followed by the path templates of all methods.
    pub fn calls(&self) -> Vec<String> {
        let methods = self.methods.iter().map(|(service, name)| format!("/{service}/{{key}}/{name}"));
        self.inputs.iter().map(|name| format!("/{name}")).chain(methods).collect()
    }

    /// Selects the handler of a request.
    ///
    /// # Errors
    /// The path is unknown, takes another method, or has a key that is not text.
    pub fn find(&self, method: &Method, path: &str) -> Result<Route, Refused> {
        let path = self.unprefixed(path.trim_start_matches('/'));
        let name = decoded(path).unwrap_or(path.into());
        if *method == Method::POST {
            let other = || self.refusal(method, &name, self.get(&name).map(|_| "GET"));
            return self.post(path, &name).unwrap_or_else(|| Err(other()));
        }
        match self.get(&name) {
            Some(route) if *method == Method::GET => Ok(route),
            // Load balancers probe with `HEAD`.
            Some(route @ (Route::Health | Route::Metrics | Route::Document)) if *method == Method::HEAD => Ok(route),
            found => Err(self.refusal(method, &name, self.post(path, &name).map(|_| "POST").or(found.map(|_| "GET")))),
        }
    }

    /// Removes the prefix, if the path has it. Probes and proxies that strip it themselves need not send it.
    fn unprefixed<'a>(&self, path: &'a str) -> &'a str {
        if self.prefix.is_empty() {
            return path;
        }
        path.strip_prefix(&self.prefix).and_then(|rest| rest.strip_prefix('/')).unwrap_or(path)
    }

    fn post(&self, path: &str, name: &str) -> Option<Result<Route, Refused>> {
        if let Some(input) = self.inputs.iter().position(|input| *input == name) {
            return Some(Ok(Route::Call(input, Target::Input(input))));
        }
        // The segments are split before they are decoded, because a key may contain a slash.
        let (service, rest) = path.split_once('/')?;
        let (key, method) = rest.split_once('/')?;
        let (service, method) = (decoded(service)?, decoded(method)?);
        let index = self.methods.iter().position(|(of, name)| *of == service && *name == method)?;
        Some(match decoded(key) {
            Some(key) => Ok(Route::Call(self.inputs.len() + index, Target::Method { index, key: key.into() })),
            None => Err((StatusCode::BAD_REQUEST, json!({ "error": "the key is not UTF-8", "unknown": false }))),
        })
    }

    /// An output called `health` or `metrics` keeps its path. The paths with a dot always lead to the gateway's own handlers.
    fn get(&self, name: &str) -> Option<Route> {
        match (name, self.outputs.iter().find(|output| **output == name)) {
            (DOCUMENT, _) => Some(Route::Document),
            (".rest", _) => Some(Route::Drained),
            (_, Some(output)) => Some(Route::Events(output)),
            ("health" | ".health", _) => Some(Route::Health),
            ("metrics" | ".metrics", _) => Some(Route::Metrics),
            _ => None,
        }
    }

    /// Explains that `name` takes only the `allowed` method, or none.
    fn refusal(&self, method: &Method, name: &str, allowed: Option<&str>) -> Refused {
        if let Some(allowed) = allowed {
            let error = format!("/{name} takes {allowed}, not {method}");
            return (StatusCode::METHOD_NOT_ALLOWED, json!({ "error": error, "method": allowed }));
        }
        let readable = self.outputs.iter().chain(&[DOCUMENT, "health", "metrics"]).map(|name| format!("/{name}"));
        let (calls, readable) = (self.calls().join(", "), readable.collect::<Vec<_>>().join(", "));
        let error = format!("unknown path /{name}: the routes are POST {calls}, and GET {readable}");
        (StatusCode::NOT_FOUND, json!({ "error": error, "inputs": self.inputs, "outputs": self.outputs }))
    }
}

/// Removes the percent-encoding of a path. Returns `None` if the result is not UTF-8.
fn decoded(path: &str) -> Option<Cow<'_, str>> {
    if !path.contains('%') {
        return Some(path.into());
    }
    let mut bytes = Vec::with_capacity(path.len());
    let mut rest = path.as_bytes();
    let digit = |byte: &u8| char::from(*byte).to_digit(16);
    while let [first, after @ ..] = rest {
        match (first, after.first().and_then(digit), after.get(1).and_then(digit)) {
            (b'%', Some(high), Some(low)) => {
                bytes.push((16 * high + low) as u8);
                rest = &after[2..];
            }
            _ => {
                bytes.push(*first);
                rest = after;
            }
        }
    }
    String::from_utf8(bytes).ok().map(Cow::Owned)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn paths_are_decoded() {
        let check = |path, name: &str| assert_eq!(decoded(path).as_deref(), Some(name));
        check("requests", "requests");
        check("two%20words%2f%C3%A9", "two words/é");
        check("100%", "100%");
        check("%zz%4%+1", "%zz%4%+1");
    }

    #[track_caller]
    fn check(request: &str, expected: Result<Route, u16>) {
        let routes = Routes::new("/api/", vec!["in"], &["metrics"], vec![("Queue".into(), "push".into())]);
        let (method, path) = request.split_once(' ').expect("it has both");
        let found = routes.find(&method.parse().expect("it is a method"), path);
        assert_eq!(found.map_err(|(status, _)| status.as_u16()), expected, "{request}");
    }

    #[test]
    fn the_prefix_is_optional() {
        check("POST /in", Ok(Route::Call(0, Target::Input(0))));
        check("POST /api/in", Ok(Route::Call(0, Target::Input(0))));
        check("POST /apiin", Err(404));
        check("GET /api/openapi.json", Ok(Route::Document));
    }

    #[test]
    fn outputs_keep_the_paths_of_new_routes() {
        check("GET /metrics", Ok(Route::Events("metrics")));
        check("GET /.metrics", Ok(Route::Metrics));
        check("HEAD /.metrics", Ok(Route::Metrics));
        check("HEAD /health", Ok(Route::Health));
        check("HEAD /openapi.json", Ok(Route::Document));
        check("POST /health", Err(405));
    }

    #[test]
    fn a_key_is_one_segment() {
        let push = |key: &str| Ok(Route::Call(1, Target::Method { index: 0, key: key.into() }));
        check("POST /Queue/a%2Fb%20%C3%A9/push", push("a/b é"));
        check("POST /Queue/a/b/push", Err(404));
        check("POST /Queue/%FF/push", Err(400));
        check("POST /Queue/a/pop", Err(404));
        check("GET /Queue/a/push", Err(405));
    }
}
