//! An application that calls the program. `cargo run -- run --serve at` starts its processes.

use PROGRAM_NAME::{PROGRAM_NAME, Request};

fn main() -> Result<(), suki::Error> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().expect("an event loop");
    runtime.block_on(async {
        let program = suki::connect(PROGRAM_NAME, "at").await?;
        // The client library overwrites `id` with its own request ID.
        let id = program.call(Request { id: 0, text: *b"from application" }).await?;
        println!("request {id} is answered");
        Ok(())
    })
}
