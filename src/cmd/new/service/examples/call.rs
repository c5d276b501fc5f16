//! An application that calls the service. `cargo run -- run --serve at --data data` starts its processes.

use PROGRAM_CRATE::ShowClient;

fn main() -> Result<(), suki::Error> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().expect("an event loop");
    runtime.block_on(async {
        let shows = ShowClient::connect("at").await?;
        // With an idempotency key, a second run of this example gets the same result.
        let held = shows.key("hamlet").hold(12, "ada".into()).idempotency_key("booking 1").await?;
        println!("{held:?}; taken: {:?}", shows.key("hamlet").taken().await?);
        Ok(())
    })
}
