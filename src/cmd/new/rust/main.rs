//! The command line of the program. `cargo run` lists the commands.

fn main() -> std::process::ExitCode {
    suki::run(PROGRAM_NAME::PROGRAM_NAME)
}
