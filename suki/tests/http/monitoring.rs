//! `/health`, `/metrics` and the spans of calls.

use crate::board::board;
use crate::store::store;
use crate::{App, block_on};
use serde_json::json;
use std::fmt::{Debug, Write as _};
use std::sync::{Arc, Mutex};
use suki::Embedded;
use tracing::span::{Attributes, Id, Record};
use tracing::{Event, Metadata, Subscriber};

#[test]
fn metrics_show_calls_the_leader_and_the_replicas() {
    let nodes = Embedded::start_in_memory(store).expect("it starts");
    block_on(async {
        let app = App::connect(store, &nodes).await;
        assert_eq!(app.json("POST /requests", &[], json!({ "key": "k", "op": { "Write": "v" } })).await.0, 200);
        assert_eq!(app.json("POST /requests", &[], json!({})).await.0, 400);
        assert_eq!(app.json("POST /secret", &[], json!({})).await.0, 404);
        assert_eq!(
            app.wait_for("GET /health", &[r#""leader":"nodes/"#, r#"["nodes/0","nodes/1","nodes/2"]"#]).await,
            200
        );
        let expected = [
            "requests_total{route=\"/requests\",status=\"200\"} 1\n",
            "requests_total{route=\"/requests\",status=\"400\"} 1\n",
            "requests_total{route=\"unmatched\",status=\"404\"} 1\n",
            "request_duration_seconds_count{route=\"/requests\"} 2\n",
            "members_reachable{location=\"nodes\"} 3\n",
            "replica_lag_commands{location=\"nodes\",member=\"2\"} 0\n",
        ];
        app.wait_for("GET /metrics", &expected).await;
        let (_, metrics) = app.text("GET /metrics", &[], "").await;
        let leaders: Vec<&str> = metrics.lines().filter(|line| line.starts_with("suki_gateway_leader")).collect();
        assert_eq!((leaders.len(), leaders.iter().filter(|line| line.ends_with(" 1")).count()), (3, 1), "{metrics}");
        assert!(!metrics.contains("secret"));

        nodes.stop().expect("it stops");
        assert_eq!(app.wait_for("GET /health", &["cannot be reached"]).await, 503);
    });
}

#[test]
fn a_minority_is_not_healthy() {
    let data = harness::Folder::new();
    drop(Embedded::start_durable(store, &*data).expect("it starts"));
    ["nodes-0-0", "nodes-1-0"].iter().for_each(|lost| std::fs::remove_dir_all(data.join(lost)).expect("it is there"));
    let nodes = Embedded::start_durable(store, &*data).expect("one member is left");
    block_on(async {
        assert_eq!(App::connect(store, &nodes).await.wait_for("GET /health", &["nodes has no leader"]).await, 503);
    });
}

/// Writes the fields of all spans to a text.
#[derive(Clone, Default)]
pub struct Recorder(pub Arc<Mutex<String>>);

impl Subscriber for Recorder {
    fn enabled(&self, _: &Metadata<'_>) -> bool {
        true
    }
    fn new_span(&self, span: &Attributes<'_>) -> Id {
        self.record(&Id::from_u64(1), &Record::new(span.values()));
        Id::from_u64(1)
    }
    fn record(&self, _: &Id, values: &Record<'_>) {
        let mut text = self.0.lock().expect("no test has panicked");
        values.record(&mut |field: &tracing::field::Field, value: &dyn Debug| {
            write!(text, "{field}={value:?} ").unwrap_or(())
        });
    }
    fn record_follows_from(&self, _: &Id, _: &Id) {}
    fn event(&self, _: &Event<'_>) {}
    fn enter(&self, _: &Id) {}
    fn exit(&self, _: &Id) {}
}

/// Installs the recorder of all threads, unless another test has.
pub fn recorder() -> &'static Recorder {
    static RECORDER: std::sync::OnceLock<Recorder> = std::sync::OnceLock::new();
    RECORDER.get_or_init(|| {
        let recorder = Recorder::default();
        tracing::subscriber::set_global_default(recorder.clone()).expect("it is the first");
        recorder
    })
}

#[test]
fn the_span_of_a_call_has_its_trace_context_and_its_error() {
    let (recorder, nodes) = (recorder(), Embedded::start(board).expect("it starts"));
    let context = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01";
    block_on(async {
        App::connect(board, &nodes).await.json("POST /notes", &[("traceparent", context)], json!(7)).await
    });
    let text = recorder.0.lock().expect("no test has panicked").clone();
    assert!(
        text.contains(&format!("route=/notes traceparent={context:?}")) && text.contains("error=\"invalid body\""),
        "{text}"
    );
}
