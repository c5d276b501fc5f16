//! `suki-opt lsp`: an editor's questions about programs, over standard input and output.
//!
//! One thread answers in order, but for requests that were cancelled before their turn; another plans the text that was
//! changed last. Texts are kept whole, as the editor has them, saved or not. Only `exit`, or the end of the editor, ends the
//! server.

mod answers;
mod documents;
mod fixes;
mod found;
mod hover;
mod names;
mod plans;
mod position;
mod uri;
mod workspace;

use crate::problem::Problem;
use crate::ui::Ui;
use documents::Documents;
use lsp_server::{Connection, ErrorCode, Message, Notification, Request, Response};
use lsp_types::notification::{
    Cancel, DidChangeTextDocument, DidCloseTextDocument, DidOpenTextDocument, Exit, Notification as _,
    PublishDiagnostics,
};
use lsp_types::request::{
    CodeActionRequest, Formatting, GotoDefinition, HoverRequest, PrepareRenameRequest, Rename, Request as _, Shutdown,
};
use lsp_types::{
    CodeActionProviderCapability, HoverProviderCapability, OneOf, PositionEncodingKind, RenameOptions,
    ServerCapabilities, TextDocumentSyncCapability, TextDocumentSyncKind,
};
use plans::Plans;
use serde::de::DeserializeOwned;
use std::collections::VecDeque;
use uri::escape_uris;

/// Run the language server on standard input and output: diagnostics, hover, go to definition, rename and formatting
#[derive(Debug, clap::Args)]
pub struct Args {
    /// Ignored; accepted because many editors pass it
    #[arg(long, hide = true)]
    stdio: bool,
}

/// Serves until the editor says that it is enough.
pub fn run(_: &Args, _: &Ui) -> Result<(), Problem> {
    let broken = |what: &str, error: &dyn std::fmt::Display| Problem::could_not_run(format!("{what}: {error}"));
    let (connection, threads) = Connection::stdio();
    let capabilities = serde_json::to_value(capabilities()).map_err(|error| broken("capabilities", &error))?;
    let mut parameters = connection
        .initialize(capabilities)
        .map_err(|error| broken("the editor sent an invalid LSP message", &error))?;
    escape_uris(&mut parameters);
    let is_shut_down = serve(&connection, Documents::new(workspace::folders(&parameters)));
    // The writer ends when nobody can send any more.
    drop(connection);
    threads.join().map_err(|error| broken("standard input and output", &error))?;
    if is_shut_down { Ok(()) } else { Err(Problem::failed("the editor exited without `shutdown`")) }
}

fn capabilities() -> ServerCapabilities {
    ServerCapabilities {
        position_encoding: Some(PositionEncodingKind::UTF16),
        text_document_sync: Some(TextDocumentSyncCapability::Kind(TextDocumentSyncKind::FULL)),
        hover_provider: Some(HoverProviderCapability::Simple(true)),
        definition_provider: Some(OneOf::Left(true)),
        rename_provider: Some(OneOf::Right(RenameOptions {
            prepare_provider: Some(true),
            work_done_progress_options: lsp_types::WorkDoneProgressOptions::default(),
        })),
        code_action_provider: Some(CodeActionProviderCapability::Simple(true)),
        document_formatting_provider: Some(OneOf::Left(true)),
        ..ServerCapabilities::default()
    }
}

/// Handles messages until the editor exits or is gone. Returns whether it has asked the server to shut down first.
fn serve(connection: &Connection, mut documents: Documents) -> bool {
    let plans = Plans::start();
    let mut waiting: VecDeque<Message> = VecDeque::new();
    let mut is_shut_down = false;
    // When the editor is gone, the next message does not come, and nobody reads what is sent.
    let send = |message: Message| drop(connection.sender.send(message));
    while let Some(message) = waiting.pop_front().or_else(|| connection.receiver.recv().ok()) {
        waiting.extend(connection.receiver.try_iter());
        match message {
            Message::Request(request) if is_shut_down => {
                let message = "the server is shut down".to_string();
                send(Response::new_err(request.id, ErrorCode::InvalidRequest as i32, message).into());
            }
            Message::Request(request) if request.method == Shutdown::METHOD => {
                is_shut_down = true;
                send(Response::new_ok(request.id, ()).into());
            }
            Message::Request(request) if is_cancelled(&request, &waiting) => {
                let message = "the editor canceled the request".to_string();
                send(Response::new_err(request.id, ErrorCode::RequestCanceled as i32, message).into());
            }
            Message::Request(request) => send(answer(&mut documents, &plans, request).into()),
            Message::Notification(notification) if notification.method == Exit::METHOD => break,
            Message::Notification(notification) => {
                for said in take_note(&mut documents, &plans, notification).unwrap_or_default() {
                    send(Notification::new(PublishDiagnostics::METHOD.to_string(), said).into());
                }
            }
            Message::Response(_) => {}
        }
    }
    is_shut_down
}

/// Whether the editor has cancelled a request before its turn came.
fn is_cancelled(request: &Request, waiting: &VecDeque<Message>) -> bool {
    let id = serde_json::to_value(&request.id).unwrap_or_default();
    waiting.iter().any(|message| match message {
        Message::Notification(told) => told.method == Cancel::METHOD && told.params["id"] == id,
        Message::Request(_) | Message::Response(_) => false,
    })
}

/// Keeps what the editor tells; what is to be said of which file now.
fn take_note(
    documents: &mut Documents,
    plans: &Plans,
    notification: Notification,
) -> Option<Vec<lsp_types::PublishDiagnosticsParams>> {
    let mut params = notification.params;
    escape_uris(&mut params);
    match notification.method.as_str() {
        DidOpenTextDocument::METHOD => {
            let opened: lsp_types::DidOpenTextDocumentParams = serde_json::from_value(params).ok()?;
            documents.put(&opened.text_document.uri, opened.text_document.text);
            Some(documents.diagnostics(Some(&opened.text_document.uri), plans))
        }
        DidChangeTextDocument::METHOD => {
            let changed: lsp_types::DidChangeTextDocumentParams = serde_json::from_value(params).ok()?;
            // Whole texts only, as the capabilities say: the last one counts.
            if let Some(last) = changed.content_changes.into_iter().next_back() {
                documents.put(&changed.text_document.uri, last.text);
            }
            Some(documents.diagnostics(Some(&changed.text_document.uri), plans))
        }
        DidCloseTextDocument::METHOD => {
            let closed: lsp_types::DidCloseTextDocumentParams = serde_json::from_value(params).ok()?;
            documents.remove(&closed.text_document.uri);
            Some(documents.diagnostics(None, plans))
        }
        _ => None,
    }
}

fn answer(documents: &mut Documents, plans: &Plans, request: Request) -> Response {
    let Request { id, method, mut params } = request;
    escape_uris(&mut params);
    match method.as_str() {
        HoverRequest::METHOD => reply(id, params, |asked| Ok(answers::hover(documents, plans, &asked))),
        GotoDefinition::METHOD => reply(id, params, |asked| Ok(answers::definition(documents, &asked))),
        PrepareRenameRequest::METHOD => reply(id, params, |asked| answers::prepare_rename(documents, &asked)),
        Rename::METHOD => reply(id, params, |asked| answers::rename(documents, &asked)),
        CodeActionRequest::METHOD => reply(id, params, |asked| Ok(fixes::fixes(documents, plans, &asked))),
        Formatting::METHOD => reply(id, params, |asked| Ok(answers::format(documents, &asked))),
        other => {
            let message = format!("suki-opt does not support {other}");
            Response::new_err(id, ErrorCode::MethodNotFound as i32, message)
        }
    }
}

fn reply<P: DeserializeOwned, R: serde::Serialize>(
    id: lsp_server::RequestId,
    params: serde_json::Value,
    answer: impl FnOnce(P) -> Result<R, String>,
) -> Response {
    match serde_json::from_value(params) {
        Err(error) => Response::new_err(id, ErrorCode::InvalidParams as i32, error.to_string()),
        Ok(params) => match answer(params) {
            Ok(result) => Response::new_ok(id, result),
            Err(reason) => Response::new_err(id, ErrorCode::RequestFailed as i32, reason),
        },
    }
}
