//! Passes the lines of a file to an external program, and ends when that program exits.

use suki::prelude::*;

#[suki::process]
pub struct Reader;
#[suki::epoch(Reader, whole)]
pub struct Job;

/// Passes the lines of a file to an external program, and ends when that program exits.
#[suki::flow]
pub fn into_program(reader: Reader, job: Job) {
    let lines = reader.read_from::<String>(suki::lines("book.txt")).batch(job);
    let _passed = lines.write_to(suki::program("sh sink.sh"));
}
