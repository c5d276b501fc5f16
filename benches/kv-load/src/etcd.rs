//! Calls to the `KV` service of etcd over gRPC.

use crate::Result;
use bytes::Bytes;
use h2::client::{Builder, SendRequest};
use http::{HeaderMap, Request, Uri};
use tokio::net::TcpStream;

/// The flow-control window of the connection, large enough never to delay a response.
const WINDOW_BYTES: u32 = 16 << 20;
/// The length of the flag and the size that precede a gRPC message.
const PREFIX_BYTES: usize = 5;
/// The protobuf tags of `key` in both requests, and of `value` and `prev_kv` in `PutRequest`.
const KEY: u8 = 1 << 3 | 2;
const VALUE: u8 = 2 << 3 | 2;
const PREV_KV: u8 = 4 << 3;

/// A handle to an HTTP/2 connection, which its clones share.
#[derive(Clone)]
pub struct Caller {
    sender: SendRequest<Bytes>,
    put: Uri,
    range: Uri,
    response: Vec<u8>,
}

impl Caller {
    pub async fn open(stream: TcpStream) -> Result<Self> {
        let (sender, connection) =
            Builder::new().initial_connection_window_size(WINDOW_BYTES).handshake(stream).await?;
        // Its errors reach the calls.
        tokio::spawn(connection);
        let put = Uri::from_static("http://localhost/etcdserverpb.KV/Put");
        let range = Uri::from_static("http://localhost/etcdserverpb.KV/Range");
        Ok(Caller { sender, put, range, response: Vec::new() })
    }

    /// Writes `value`, or reads if there is none. Both strings must be shorter than 128 bytes. Returns the encoded reply.
    pub async fn call(&mut self, key: &str, value: Option<&str>) -> Result<&[u8]> {
        let mut message = [&[0; PREFIX_BYTES][..], &[KEY, key.len() as u8], key.as_bytes()].concat();
        if let Some(value) = value {
            message.extend([&[VALUE, value.len() as u8], value.as_bytes(), &[PREV_KV, 1]].concat());
        }
        let length = (message.len() - PREFIX_BYTES) as u32;
        message[1..PREFIX_BYTES].copy_from_slice(&length.to_be_bytes());
        let request = Request::post(if value.is_some() { self.put.clone() } else { self.range.clone() });
        let request = request.header("content-type", "application/grpc").header("te", "trailers").body(())?;
        std::future::poll_fn(|context| self.sender.poll_ready(context)).await?;
        let (response, mut stream) = self.sender.send_request(request, false)?;
        stream.send_data(message.into(), true)?;
        let (head, mut body) = response.await?.into_parts();
        self.response.clear();
        while let Some(data) = body.data().await.transpose()? {
            body.flow_control().release_capacity(data.len())?;
            self.response.extend_from_slice(&data);
        }
        // A call that fails at once has its status among the headers.
        let trailers: HeaderMap = body.trailers().await?.unwrap_or(head.headers);
        match trailers.get("grpc-status") {
            Some(status) if status == "0" => Ok(&self.response),
            _ => Err(format!("a request has failed: {trailers:?}").into()),
        }
    }
}
