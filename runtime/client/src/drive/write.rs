//! Writes the requests of all clients.

use super::Shared;
use crate::check::Spec;
use crate::program::Program;
use std::rc::Rc;
use tokio::task::spawn_local;

/// Writes requests after all reads of one turn of the event loop.
pub(super) async fn write<P, S>(shared: Rc<Shared<P, S>>)
where
    P: Program,
    S: Spec<Request = P::Request, Reply = P::Reply>,
{
    loop {
        shared.dirty.notified().await;
        write_all(&shared);
    }
}

/// Writes all pending requests; the rest where a connection is blocked follows when it is writable.
pub(super) fn write_all<P, S>(shared: &Rc<Shared<P, S>>)
where
    P: Program,
    S: Spec<Request = P::Request, Reply = P::Reply>,
{
    let blocked = shared.driver.borrow_mut().flush();
    for (client, place, writing) in blocked {
        let shared = Rc::clone(shared);
        spawn_local(async move {
            let mut waits = Some(writing);
            while let Some(writing) = waits {
                if writing.writable().await.is_err() {
                    return;
                }
                waits = shared.driver.borrow_mut().unblocked(client, place);
            }
        });
    }
}
