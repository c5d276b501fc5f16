//! `/metrics`, `/counters`, `/health`, `/live`, `/ready`, `/members` and `/stage` over HTTP: one request for each connection, as Prometheus and probes
//! make them. Nothing can be changed. In a process with certificates, others than those on the same machine have to show one;
//! both HTTP and HTTPS are spoken, since probes have none.

use super::{Core, change, turn};
use crate::control::admin_address;
use crate::limits::{ADMIN_CONNECTIONS_MAX, HELLO_MS_MAX, REQUEST_BYTES_MAX};
use crate::log::Level;
use crate::net::Net;
use crate::process::Pending;
use crate::tls::{self, Door, Tls};
use crate::transport::{Listener, Reading, Writing};
use crate::{Address, Membership, metrics};
use std::rc::Rc;
use std::time::Duration;
use tokio::io::AsyncReadExt;
use tokio::task::spawn_local;

const JSON: &str = "application/json";

/// Logs the address. A `#[rejoin]` process with a membership file also publishes it for `member list`.
pub fn announce(core: &Core, address: &Address) {
    let net = core.net.borrow();
    net.cx.log.line(Level::Info, "admin", &[("address", address)]);
    if let (Some(data), true, Membership::Fixed(_)) =
        (&core.options.data, net.members.exist(), &*core.options.membership)
        && let Err(error) = admin_address::publish(data, &core.plan.name(core.me), address)
    {
        net.cx.log.line(Level::Warn, "admin_address_not_written", &[("why", &error)]);
    }
}

/// Answers requests forever.
pub async fn answer(core: Rc<Core>, listener: Listener) {
    let open = Rc::new(Pending::default());
    loop {
        let Ok((reading, writing)) = listener.accept().await else {
            tokio::time::sleep(Duration::from_millis(50)).await;
            continue;
        };
        let number = open.number();
        let (all, core, others) = (core.clone(), core.clone(), open.clone());
        let task = spawn_local(async move {
            let time = Duration::from_millis(HELLO_MS_MAX);
            if tokio::time::timeout(time, one(&core, (reading, writing))).await.is_err() {
                core.net.borrow_mut().cx.counters.slow += 1;
            }
            others.remove(number);
        });
        if open.add(number, task.abort_handle(), ADMIN_CONNECTIONS_MAX) {
            all.net.borrow_mut().cx.counters.crowded += 1;
        }
    }
}

async fn one(core: &Core, halves: (Reading, Writing)) {
    let is_here = halves.0.peer().is_none_or(|from| from.is_loopback());
    let (mut reading, writing, guest) = match tls::accept(core.tls.as_ref(), Door::All, halves).await {
        Ok(met) => met,
        Err(why) => return core.net.borrow_mut().cx.log.once("admin_refused", &[("why", &why)]),
    };
    let mut bytes = Vec::new();
    while !bytes.windows(4).any(|end| end == b"\r\n\r\n") {
        let mut piece = [0; 1024];
        match reading.read(&mut piece).await {
            Ok(count) if count > 0 && bytes.len() + count <= REQUEST_BYTES_MAX => bytes.extend(&piece[..count]),
            Ok(_) | Err(_) => {
                core.net.borrow_mut().cx.counters.bad_frames += 1;
                return;
            }
        }
    }
    let is_trusted = is_here || guest.may_read(core.plan.program, &bytes);
    let (status, kind, body) = match is_trusted && bytes.starts_with(b"GET /stage ") {
        true => ("200 OK", JSON, change::status(core)),
        false if is_trusted && bytes.starts_with(b"GET /members ") => {
            // A durable process reports only what is on disk.
            turn::settle(core);
            (
                "200 OK",
                JSON,
                serde_json::to_string(&core.with_net(|net| net.members.status(&net.cx, &net.peers)))
                    .unwrap_or_default(),
            )
        }
        false => respond(&core.net.borrow(), core.tls.as_ref(), &bytes, is_trusted),
    };
    let length = body.len();
    let head =
        format!("HTTP/1.1 {status}\r\nContent-Type: {kind}\r\nContent-Length: {length}\r\nConnection: close\r\n\r\n");
    // The client may have closed the connection.
    let _ = writing.write_all((head + &body).as_bytes()).await;
}

/// Whoever is not trusted learns whether the process is ready, and nothing else.
fn respond(net: &Net, tls: Option<&Tls>, request: &[u8], is_trusted: bool) -> (&'static str, &'static str, String) {
    let line = request.split(|byte| *byte == b'\r').next().unwrap_or_default();
    // No endpoint has parameters, so a query is ignored.
    let words = line.split(|byte| *byte == b' ').filter_map(|word| word.split(|byte| *byte == b'?').next());
    match words.collect::<Vec<_>>().as_slice() {
        // The loop answers, so it turns.
        [b"GET", b"/live", _] => ("200 OK", "text/plain", "live\n".into()),
        [b"GET", b"/ready", _] => match net.members.obstacle(&net.cx, &net.peers) {
            None => ("200 OK", "text/plain", "ready\n".into()),
            Some(why) if is_trusted => ("503 Service Unavailable", "text/plain", format!("not ready: {why}\n")),
            Some(_) => ("503 Service Unavailable", "text/plain", "not ready\n".into()),
        },
        [b"GET", b"/health", _] if !is_trusted => {
            let ready = metrics::health(net).0;
            (if ready { "200 OK" } else { "503 Service Unavailable" }, JSON, format!("{{\"ready\":{ready}}}"))
        }
        [b"GET", _, _] if !is_trusted => {
            ("403 Forbidden", "text/plain", "this endpoint requires a client certificate of the program; the metrics certificate allows only /metrics\n".into())
        }
        [b"GET", b"/metrics", _] => ("200 OK", "text/plain; version=0.0.4", metrics::prometheus(net, tls)),
        [b"GET", b"/counters", _] => ("200 OK", JSON, metrics::json(net)),
        [b"GET", b"/health", _] => {
            let (ready, text) = metrics::health(net);
            (if ready { "200 OK" } else { "503 Service Unavailable" }, JSON, text)
        }
        [b"GET", _, _] => {
            ("404 Not Found", "text/plain", "the endpoints are /metrics, /counters, /health, /live and /ready\n".into())
        }
        _ => ("400 Bad Request", "text/plain", "only GET is supported\n".into()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::net::tests::{EMPTY, FIRST, unconnected};
    use crate::{Plan, Process};

    static PLAN: Plan = Plan { processes: &[Process { name: "secret", members: 1, parts: 1 }], ..EMPTY };

    #[test]
    fn strangers_learn_only_whether_the_process_is_ready() {
        let net = unconnected(&PLAN, FIRST);
        let get =
            |path: &str, is_trusted| respond(&net, None, format!("GET {path} HTTP/1.1\r\n\r\n").as_bytes(), is_trusted);
        assert_eq!(get("/health", false), ("200 OK", "application/json", "{\"ready\":true}".into()));
        for path in ["/metrics", "/counters", "/", "/nothing"] {
            let (status, _, body) = get(path, false);
            assert!(status == "403 Forbidden" && !body.contains("secret"), "{path}: {status} {body}");
        }
        assert!(get("/counters", true).2.contains("secret"));
        assert_eq!(respond(&net, None, b"POST /metrics HTTP/1.1\r\n\r\n", true).0, "400 Bad Request");
    }
}
