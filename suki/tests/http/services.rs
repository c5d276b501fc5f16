//! The routes of methods, and idempotency keys.

use crate::board::board;
use crate::gallery::Gallery;
use crate::monitoring::recorder;
use crate::store::store;
use crate::{App, block_on, jobq};
use axum::extract::Request;
use serde_json::{Value, json};
use suki::Embedded;
use suki::http::Caller;

const KEY: &[(&str, &str)] = &[("idempotency-key", "order 17")];

#[test]
fn a_retry_through_another_gateway_is_applied_once() {
    let nodes = Embedded::start_in_memory(jobq::services()).expect("it starts");
    block_on(async {
        let apps = [App::connect(jobq::services(), &nodes).await, App::connect(jobq::services(), &nodes).await];
        let enqueue = "POST /Queue/a%2Fb/enqueue";
        for app in &apps {
            assert_eq!(app.json(enqueue, KEY, json!({ "payload": "hello" })).await, (200, json!({ "Ok": 1 })));
        }
        assert_eq!(apps[0].json(enqueue, KEY, json!({ "payload": "other" })).await.0, 422);
        let typed = jobq::QueueClient::connect(nodes.addresses()).await.expect("it runs");
        assert_eq!(typed.key("a/b").list().await.expect("it answers").len(), 1);
    });
}

#[test]
fn idempotency_keys_and_timers_survive_a_restart() {
    let (data, claim) = (harness::Folder::new(), json!({ "worker": "ada", "lease_ms": 2_000 }));
    let nodes = Embedded::start_durable(jobq::services(), &*data).expect("it starts");
    let claimed = block_on(async {
        let app = App::connect(jobq::services(), &nodes).await;
        app.json("POST /Queue/q/enqueue", &[], json!({ "payload": "hello" })).await;
        app.json("POST /Queue/q/claim", KEY, claim.clone()).await
    });
    assert_eq!(claimed.1["lease"]["token"], 1);
    nodes.stop().expect("it writes its snapshots");

    let nodes = Embedded::start_durable(jobq::services(), &*data).expect("it starts again");
    block_on(async {
        let app = App::connect(jobq::services(), &nodes).await;
        app.wait_for("POST /Queue/q/list", &[r#""payload":"hello","lease":null"#]).await;
        assert_eq!(app.json("POST /Queue/q/claim", KEY, claim).await, claimed);
        assert_eq!(app.wait_for("GET /health", &[r#""leader":"nodes/"#]).await, 200);
    });
}

#[test]
fn the_document_has_only_public_methods_and_their_types() {
    let nodes = Embedded::start_in_memory(jobq::services()).expect("it starts");
    let (_, document) = block_on(async {
        App::connect(jobq::services(), &nodes).await.json("GET /openapi.json", &[], json!(null)).await
    });
    let keys = |object: &Value| object.as_object().expect("it is an object").keys().cloned().collect::<Vec<_>>();
    assert_eq!(
        keys(&document["paths"]),
        ["claim", "complete", "enqueue", "list"].map(|name| format!("/Queue/{{key}}/{name}"))
    );
    assert_eq!(
        keys(&document["components"]["schemas"]),
        ["GatewayError", "Job", "Lease", "QueueError", "ResultOfU64AndQueueError", "ResultOfUnitAndQueueError"]
    );
    let [write, read] = ["claim", "list"].map(|name| &document["paths"][format!("/Queue/{{key}}/{name}")]["post"]);
    assert_eq!(write["description"], "Leases the oldest free job to a worker.");
    assert_eq!([&write["parameters"][1]["name"], &read["parameters"][1]], [&json!("Idempotency-Key"), &Value::Null]);
}

#[test]
fn a_benchmark_over_http_is_refused() {
    let mut bench = std::process::Command::new(env!("CARGO_BIN_EXE_suki-jobq"));
    harness::run(bench.args(["bench", "--http", "1"])).exits(2, "workload of services over HTTP");
}

#[test]
fn invalid_calls_get_their_status_and_errors_are_counted() {
    let nodes = Embedded::start_in_memory(jobq::services()).expect("it starts");
    block_on(async {
        let app = App::connect(jobq::services(), &nodes).await;
        let long = "k".repeat(256);
        for (request, headers, body, status, text) in [
            ("POST /Queue/q/list", &[][..], "", 200, "[]"),
            ("POST /Queue/q/enqueue", &[], r#"{"payload": ""}"#, 200, r#"{"Err":"EmptyPayload"}"#),
            ("POST /Queue/q/enqueue", &[], "{}", 400, "missing field `payload`"),
            ("POST /Queue/q/enqueue", &[], r#"{"payload": "a", "payload": "b"}"#, 400, "duplicate field `payload`"),
            ("POST /Queue/q/enqueue", &[], r#"{"paylod": ""}"#, 400, "unknown field `paylod`"),
            ("POST /Queue/q/enqueue", &[("idempotency-key", &long[..])], r#"{"payload": "a"}"#, 400, "idempotency key"),
            ("POST /Queue/q/expire", &[], r#"{"job": 1, "token": 1}"#, 404, "/Queue/{key}/enqueue"),
            ("POST /calls", &[], "{}", 404, "unknown path"),
            ("GET /Queue/q/list", &[], "", 405, "takes POST"),
        ] {
            let response = app.text(request, headers, body).await;
            assert!(response.0 == status && response.1.contains(text), "{request} {body}: {response:?}");
        }
        app.wait_for("GET /metrics", &["method_errors_total{route=\"/Queue/{key}/enqueue\"} 1\n"]).await;
    });
}

#[test]
fn a_method_gets_the_caller_from_middleware_and_the_trace_context() {
    let recorder = recorder();
    let nodes = Embedded::start_in_memory(Gallery::service()).expect("it starts");
    block_on(async {
        let open = App::connect(Gallery::service(), &nodes).await;
        let authenticated = App(open.0.clone().layer(axum::middleware::map_request(async |mut request: Request| {
            request.extensions_mut().insert(Caller("ada".into()));
            request
        })));
        let context = "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01";
        let visit = async |app: &App, key: &str| {
            app.json(&format!("POST /Gallery/{key}/visit"), &[("traceparent", context)], json!({})).await
        };
        assert_eq!(visit(&authenticated, "007").await, (200, json!([7, "ada"])));
        assert_eq!(visit(&open, "7").await, (200, json!([7, null])));
        assert_eq!(visit(&open, "seven").await.0, 400);
        let text = recorder.0.lock().expect("no test has panicked").clone();
        assert!(text.contains(&format!("key=\"7\" traceparent={context:?}")), "{text}");
    });
}

#[test]
fn hand_written_flows_honor_a_key_or_refuse_it() {
    let nodes = [Embedded::start_in_memory(store).expect("it starts"), Embedded::start(board).expect("it starts")];
    block_on(async {
        let app = App::connect(store, &nodes[0]).await;
        let write = async |value: &str, headers| {
            app.json("POST /requests", headers, json!({ "key": "k", "op": { "Write": value } })).await
        };
        assert_eq!(write("first", KEY).await.1["value"], json!(null));
        assert_eq!(write("second", &[]).await.1["value"], "first");
        let (status, retried) = write("first", KEY).await;
        assert_eq!((status, &retried["value"]), (200, &json!(null)));
        assert_eq!(write("third", KEY).await.0, 422);
        let honored = app.send("POST /requests", KEY, r#"{"key": "k", "op": {"Write": "first"}}"#).await;
        assert!(honored.status().is_success());
        assert_eq!(write("fourth", &[]).await.1["value"], "second");

        let app = App::connect(board, &nodes[1]).await;
        for (headers, is_refused) in [(KEY, true), (&[("idempotency-key", "")], true), (&[], false)] {
            let response = app.send("POST /notes", headers, r#"{"noteText": "a"}"#).await;
            assert_eq!(response.status().as_u16() == 400, is_refused, "{response:?}");
            assert_eq!(response.status().is_success(), !is_refused, "{response:?}");
        }
        assert!(!app.text("GET /openapi.json", &[], "").await.1.contains("\"Idempotency-Key\""));
    });
}
