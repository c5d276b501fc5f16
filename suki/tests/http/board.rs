//! A hand-written flow with serde attributes and events.

use crate::{App, block_on, next_piece};
use axum::response::Response;
use serde_json::json;
use std::time::Instant;
use suki::Embedded;
use suki::prelude::*;

#[suki::data]
#[serde(rename_all = "camelCase")]
pub struct Note {
    seq: u64,
    /// Shown on the board.
    note_text: String,
    #[default(3)]
    star_count: u8,
}

#[suki::data]
pub struct Receipt<T> {
    seq: u64,
    client: ClientId,
    #[serde(rename = "result")]
    outcome: Result<T, Problem>,
}

#[suki::data]
#[serde(rename_all = "snake_case")]
pub enum Problem {
    TooManyStars,
}

#[suki::process]
pub struct Board;
#[suki::external]
pub struct Clients;

fn receipt(client: ClientId, note: &Note) -> Receipt<u8> {
    let outcome = if note.star_count > 5 { Err(Problem::TooManyStars) } else { Ok(note.star_count) };
    Receipt { seq: note.seq, client, outcome }
}

#[suki::flow]
pub fn board(board: Board, clients: Clients) {
    let notes = clients.input::<Note>("notes").send(board);
    clients.output("receipts", notes.map(|(client, note)| (client, receipt(client, &note))));
    clients.output("posted", notes.map(|(client, note)| (client, note.note_text)));
    clients.drive("notes", |i, _| Note { seq: i, note_text: String::new(), star_count: 1 });
    clients.answer("notes", "receipts", |note: &Note, receipt: &Receipt<u8>| note.seq == receipt.seq);
}

#[test]
fn bodies_and_the_document_follow_serde_attributes() {
    let nodes = Embedded::start(board).expect("it starts");
    block_on(async {
        let app = App::connect(board, &nodes).await;
        let (status, receipt) = app.json("POST /notes", &[], json!({ "noteText": "a" })).await;
        assert_eq!((status, &receipt["result"]), (200, &json!({ "Ok": 3 })), "{receipt}");
        assert!(["seq", "client"].iter().all(|id| receipt[id].as_u64().is_some_and(|id| id < 1 << 53)), "{receipt}");
        let (_, receipt) = app.json("POST /notes", &[], json!({ "note_text": "a", "starCount": 9 })).await;
        assert_eq!(receipt["result"], json!({ "Err": "too_many_stars" }));

        let (_, document) = app.json("GET /openapi.json", &[], json!(null)).await;
        let body = &document["paths"]["/notes"]["post"]["requestBody"]["content"]["application/json"]["schema"];
        assert_eq!(body["required"], json!(["noteText"]));
        assert_eq!(body["properties"]["noteText"]["description"], "Shown on the board.");
        let schemas = &document["components"]["schemas"];
        assert_eq!(schemas["ReceiptOfU8"]["properties"]["result"]["$ref"], "#/components/schemas/ResultOfU8AndProblem");
        assert_eq!(schemas["Problem"]["enum"], json!(["too_many_stars"]));
    });
}

/// Reads an event stream up to the text `last`, and returns its `data` lines.
async fn events_until(stream: &mut Response, last: &str) -> Vec<String> {
    let (mut text, began) = (String::new(), Instant::now());
    while !text.contains(last) {
        assert!(began.elapsed() < Duration::from_secs(30), "no {last} in {text}");
        text.push_str(&next_piece(stream).await.expect("it never ends"));
    }
    text.lines().filter_map(|line| line.strip_prefix("data: ")).map(String::from).collect()
}

#[test]
fn every_gateway_gets_the_events_of_all_gateways() {
    for nodes in [Embedded::start(board), Embedded::start_durable(board, &*harness::Folder::new())] {
        let nodes = nodes.expect("it starts");
        block_on(async {
            let apps = [App::connect(board, &nodes).await, App::connect(board, &nodes).await];
            let streams = [apps[0].send("GET /posted", &[], "").await, apps[1].send("GET /posted", &[], "").await];
            // The events of another client are its own.
            let client = suki::connect(board, nodes.addresses()).await.expect("it runs");
            let private = Note { seq: 0, note_text: "private".into(), star_count: 1 };
            client.call_at::<Note, Receipt<u8>>("notes", private).await.expect("it answers");
            for number in 0..10 {
                assert_eq!(
                    apps[number % 2].json("POST /notes", &[], json!({ "noteText": format!("n{number}") })).await.0,
                    200
                );
            }
            let expected: Vec<String> = (0..10).map(|number| format!("\"n{number}\"")).collect();
            for mut stream in streams {
                assert_eq!(events_until(&mut stream, "n9").await, expected);
            }
            let mut resumed = apps[0].send("GET /posted", &[("last-event-id", "0")], "").await;
            events_until(&mut resumed, "event: gap").await;
        });
    }
}
