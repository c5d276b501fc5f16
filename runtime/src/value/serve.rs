//! A server for closures and processes: an interpreter in another process sends requests.
//!
//! Each frame is a length and so many bytes. A request begins with a number: the position of a closure, followed by its
//! arguments as a sequence, or one of the constants below. An answer begins with 0 for a value, 1 for an error, or 2 for a panic.

use super::bytes::{get, get_u32, put, put_text, put_u32};
use super::processes::{Processes, Running};
use super::{Dynamic, Value, ValueError, argument, to_value};
use crate::unique_ids::{Partition, with_dictated};
use std::cell::Cell;
use std::io::{self, Read, Write};
use std::panic::{AssertUnwindSafe, catch_unwind};

/// Requests the names of all closures, as texts in a sequence.
const NAMES: u32 = u32::MAX;
/// Requests an element of the workload: arguments are its number and a seed, the result its port and value.
const ELEMENT: u32 = u32::MAX - 1;
/// Starts all processes; the argument is the number of clients.
const START: u32 = u32::MAX - 2;
/// Runs a turn of one process.
const TURN: u32 = u32::MAX - 3;
/// Calls the step of a `scan`, and returns the IDs that it has issued. Its arguments are followed by the fields of a [`Partition`], the IDs
/// to issue instead of its own, and the position of the closure.
const STEP_WITH_IDS: u32 = u32::MAX - 4;
/// Largest frame.
const FRAME_BYTES_MAX: usize = 64 << 20;

thread_local! {
    /// The place and the message of the latest panic, if a hook records them.
    pub(super) static PANIC: Cell<Option<String>> = const { Cell::new(None) };
}

/// Answers requests until the input ends.
///
/// # Errors
/// Reading or writing has failed.
pub fn serve(
    mut requests: impl Read,
    mut answers: impl Write,
    closures: &[(&str, Dynamic)],
    element: impl Fn(u64, u64) -> Result<(&'static str, Value), ValueError>,
    processes: Processes,
) -> io::Result<()> {
    let mut running = Running::new(processes);
    let mut length = [0; 4];
    loop {
        match requests.read_exact(&mut length) {
            Err(error) if error.kind() == io::ErrorKind::UnexpectedEof => return Ok(()),
            other => other?,
        }
        let length = u32::from_le_bytes(length) as usize;
        if length > FRAME_BYTES_MAX {
            return Err(io::Error::new(io::ErrorKind::InvalidData, "the frame is too long"));
        }
        let mut request = vec![0; length];
        requests.read_exact(&mut request)?;
        let mut answer = Vec::new();
        // A panic of a closure is an error of the program, and is reported to the client.
        let made = catch_unwind(AssertUnwindSafe(|| answered(&request, closures, &element, &mut running)));
        match made {
            Ok(Ok(value)) => {
                answer.push(0);
                put(&value, &mut answer);
            }
            Err(panic) => {
                answer.push(2);
                put_text(
                    &PANIC.take().unwrap_or_else(|| format!("panicked: {}", crate::poison::message(&*panic))),
                    &mut answer,
                );
            }
            Ok(Err(error)) => {
                answer.push(1);
                put_text(&error.to_string(), &mut answer);
            }
        }
        let mut frame = Vec::new();
        put_u32(answer.len(), &mut frame);
        frame.extend(answer);
        answers.write_all(&frame)?;
        answers.flush()?;
    }
}

/// The result, and the arguments after the call.
fn answered(
    mut request: &[u8],
    closures: &[(&str, Dynamic)],
    element: &impl Fn(u64, u64) -> Result<(&'static str, Value), ValueError>,
    running: &mut Running,
) -> Result<Value, ValueError> {
    let number = get_u32(&mut request)?;
    if number == NAMES {
        return Ok(Value::Sequence(closures.iter().map(|(name, _)| Value::Text(name.to_string())).collect()));
    }
    let Value::Sequence(mut arguments) = get(&mut request)? else {
        return Err(ValueError::new("expected a sequence of arguments"));
    };
    if number == START {
        return running.start(&arguments);
    }
    if number == TURN {
        return running.turn(&arguments);
    }
    if number == ELEMENT {
        let numbers = arguments.iter().map(|argument| match argument {
            Value::Unsigned(n) => u64::try_from(*n).unwrap_or(u64::MAX),
            _ => 0,
        });
        let numbers: Vec<u64> = numbers.collect();
        let [i, seed] = numbers[..] else { return Err(ValueError::new("expected a number and a seed")) };
        let (port, value) = element(i, seed)?;
        return Ok(Value::Sequence(vec![Value::Text(port.into()), value]));
    }
    let closure =
        |number: u32| closures.get(number as usize).ok_or_else(|| ValueError::new(format!("unknown closure {number}")));
    let result = if number == STEP_WITH_IDS {
        let more = &arguments.split_off(arguments.len().saturating_sub(5));
        let (is_striped, (_, step)) = (argument::<u8>(more, 2)? == 1, closure(argument(more, 4)?)?);
        let _partition = Partition { part: argument(more, 0)?, parts: argument(more, 1)?, is_striped }.enter();
        let (result, issued) = with_dictated(argument(more, 3)?, || step(&mut arguments));
        result.and_then(|_| to_value(&issued))?
    } else {
        closure(number)?.1(&mut arguments)?
    };
    Ok(Value::Sequence(vec![result, Value::Sequence(arguments)]))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A program without processes.
    const NOBODY: Processes = Processes {
        plan: &crate::net::tests::EMPTY,
        node: |_| unreachable!("there is no process"),
        read: |_, _| Err(ValueError::new("no channel")),
        write: |_, _| Err(ValueError::new("no channel")),
    };

    #[test]
    fn closures_are_called_and_their_panics_told() {
        fn grow(arguments: &mut [Value]) -> Result<Value, ValueError> {
            arguments[0] = Value::Bool(true);
            Ok(Value::Unit)
        }
        fn fail(_: &mut [Value]) -> Result<Value, ValueError> {
            panic!("it does")
        }
        let closures: [(&str, Dynamic); 2] = [("grow", grow), ("fail", fail)];
        let mut requests = Vec::new();
        for number in [0, 1, NAMES] {
            let mut request = number.to_le_bytes().to_vec();
            put(&Value::Sequence(vec![Value::Bool(false)]), &mut request);
            put_u32(request.len(), &mut requests);
            requests.extend(request);
        }
        let mut answers = Vec::new();
        let element = |_, _| Err(ValueError::new("none"));
        serve(requests.as_slice(), &mut answers, &closures, element, NOBODY).expect("memory is a pipe");
        let mut rest = answers.as_slice();
        let mut frames = Vec::new();
        while !rest.is_empty() {
            let length = get_u32(&mut rest).expect("a length") as usize;
            frames.push(rest[..length].to_vec());
            rest = &rest[length..];
        }
        let value = |frame: &[u8]| get(&mut &frame[1..]).expect("a value");
        let grown = Value::Sequence(vec![Value::Unit, Value::Sequence(vec![Value::Bool(true)])]);
        assert_eq!((frames[0][0], value(&frames[0])), (0, grown));
        assert!(frames[1][0] == 2 && frames[1].ends_with(b"panicked: it does"), "{frames:?}");
        let names = ["grow", "fail"].map(|name| Value::Text(name.into())).to_vec();
        assert_eq!(value(&frames[2]), Value::Sequence(names));
    }
}
