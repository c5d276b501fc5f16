//! Reads the connection of a client, under the flow control of [`Gate`].

use super::Core;
use super::reader::{admitted, filled};
use crate::durable::screening;
use crate::limits::{FRAME_BYTES_MAX, READ_AHEAD_BYTES_MAX, READ_BYTES_MAX};
use crate::net::{Connection, Gate, Target};
use crate::read_buffer::ReadBuffer;
use crate::transport::Reading;
use crate::wire::{WireError, frame, message};
use std::future::poll_fn;
use std::pin::pin;
use std::rc::Rc;
use std::task::Poll;

/// Passes the requests of the client at position `at` to the node, until the connection ends or is replaced.
pub async fn read(core: &Core, at: usize, connection: &Rc<Connection>, mut reading: Reading) {
    let target = Target::Client(at);
    let mut buffer = ReadBuffer::new(Some(core.client_buffers.clone()));
    // The start of the buffer that was searched for acknowledgements.
    let mut searched_bytes = 0;
    let (mut upload, mut is_open) = (None, true);
    // The last turn, and the bytes that were read since.
    let (mut turn, mut read_bytes) = (0, 0);
    loop {
        admitted(core, target).await;
        if !core.net.borrow_mut().queue(target).is_some_and(|queue| queue.uses(connection)) {
            return;
        }
        let next = match message::peek(buffer.bytes()) {
            Ok(next) => {
                next.map(|(last, length)| (frame::is_control(last.channel) || last.channel == frame::CONFIRM, length))
            }
            Err(error) => return refuse(core, at, &error),
        };
        let Some((is_control, next_bytes)) = next else {
            if !message::begins_with_piece(buffer.bytes()) {
                upload = None;
            } else if upload.is_none() {
                core.net.borrow_mut().clients.note_partial(at, 0);
                upload = core.uploads.acquire().await.ok();
            }
            let bytes_max = match upload {
                // Pieces cause no work until the last one has arrived.
                Some(_) => FRAME_BYTES_MAX,
                None => core.pacing.admitted(core, core.turn_bytes.get()).await,
            };
            // There may be more, but a turn comes first.
            if read_bytes >= core.turn_bytes.get() && core.net.borrow().cx.counters.turns == turn {
                read_bytes = 0;
                tokio::task::yield_now().await;
            }
            core.net.borrow_mut().clients.note_partial(at, buffer.bytes().len());
            if !is_open || !filled(core, buffer.fill(&mut reading, bytes_max).await) {
                return;
            }
            let turns = core.net.borrow().cx.counters.turns;
            read_bytes = if turns == turn { read_bytes } else { 0 } + buffer.fresh_bytes() as usize;
            turn = turns;
            continue;
        };
        core.net.borrow_mut().clients.note_partial(at, 0);
        let reads_ahead = is_open && buffer.bytes().len() < next_bytes + READ_AHEAD_BYTES_MAX;
        let gate =
            if is_control { Gate::Open(0) } else { core.with_net(|net| net.clients.gate(&net.cx, at, reads_ahead)) };
        match gate {
            Gate::Open(count) => {
                let (taken, result) = screening::from_client(
                    &mut **core.node.borrow_mut(),
                    &mut core.net.borrow_mut(),
                    at,
                    buffer.bytes(),
                    count,
                );
                buffer.consume(taken);
                searched_bytes -= taken.min(searched_bytes);
                core.turn.notify_one();
                if let Err(error) = result {
                    return refuse(core, at, &error);
                }
                upload = None;
                core.with_net(|net| net.clients.end_if_closed(&mut net.cx, at));
            }
            Gate::Turn => tokio::task::yield_now().await,
            Gate::Backlog(_) if connection.is_broken.get() => return,
            Gate::Backlog(written) => {
                let unsearched = &buffer.bytes()[searched_bytes..];
                let searched = core.net.borrow_mut().acknowledged_ahead(&mut **core.node.borrow_mut(), at, unsearched);
                match searched {
                    Err(error) => return refuse(core, at, &error),
                    Ok(0) if !reads_ahead => written.notified().await,
                    Ok(0) => {
                        let read = unless(written.notified(), buffer.fill(&mut reading, READ_BYTES_MAX)).await;
                        is_open = read.is_none_or(|read| filled(core, read));
                    }
                    Ok(bytes) => searched_bytes += bytes,
                }
            }
        }
    }
}

/// Closes the connection of a client that has sent invalid bytes.
fn refuse(core: &Core, at: usize, error: &WireError) {
    let mut net = core.net.borrow_mut();
    net.cx.counters.bad_frames += 1;
    let number = net.clients.number(at);
    net.cx.log.refusal("bad_frame", &[("client", &number), ("why", error)]);
    net.clients.close(at);
}

/// Runs `work`, and cancels it if `event` happens first.
async fn unless<T>(event: impl Future<Output = ()>, work: impl Future<Output = T>) -> Option<T> {
    let (mut event, mut work) = (pin!(event), pin!(work));
    poll_fn(|context| match work.as_mut().poll(context) {
        Poll::Ready(result) => Poll::Ready(Some(result)),
        Poll::Pending => event.as_mut().poll(context).map(|()| None),
    })
    .await
}
