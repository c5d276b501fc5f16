//! Programs that read elements, and write one for each.

use crate::feed::Feed;
use crate::form::Form;
use crate::position::advance;
use crate::running::{Running, Terms};
use crate::{excerpt, fail, sink};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use std::cell::RefCell;
use std::collections::HashMap;
use std::fmt;
use suki_runtime::answers;

/// An element at which a program has ended so often in a row is not given to it again.
const ENDS_MAX: usize = 3;

thread_local! {
    /// Programs that are functions: one for each command, whoever calls it.
    static SHARED: RefCell<HashMap<(String, Form), Running>> = RefCell::default();
}

/// A program, given by its command. It starts when it is first needed, and again when it has ended.
#[derive(Default, Serialize, Deserialize)]
pub struct ProgramConnector {
    command: String,
    /// Elements that it has given as a source.
    taken: u64,
    #[serde(default)]
    terms: Terms,
    #[serde(skip)]
    own: Option<Running>,
    #[serde(skip)]
    feed: Option<Feed>,
}

/// The program that `command` starts: its words are separated by spaces, and there is no shell.
///
/// It reads one JSON value on each line of standard input, and writes one on a line of standard output for it.
///
/// ```
/// use suki_connectors::program;
/// assert_eq!(program("sed -u s/1/2/").call::<u64>(&41), 42);
/// ```
pub fn program(command: &str) -> ProgramConnector {
    ProgramConnector { command: command.into(), ..ProgramConnector::default() }
}

impl ProgramConnector {
    /// It runs on so many cores; a part of one counts as one.
    pub fn cpu(mut self, cores: impl Into<f64>) -> Self {
        self.terms.limits.cpu = Some(cores.into());
        self
    }

    /// It gets no more memory than this.
    pub fn memory_mib(mut self, memory_mib: u32) -> Self {
        self.terms.limits.memory_mib = Some(memory_mib);
        self
    }

    /// It reads and writes elements as they are, each behind the number of its bytes: four, the most significant first. They are of
    /// type `Vec<u8>` or `String`.
    ///
    /// ```
    /// use suki_connectors::program;
    /// assert_eq!(program("cat").bytes().call::<Vec<u8>>("two\nlines"), b"two\nlines");
    /// ```
    pub fn bytes(mut self) -> Self {
        self.terms.form = Form::Bytes;
        self
    }

    /// Its answer to an element, for programs that are functions: whichever copy of the program answers, the answer is the same.
    ///
    /// # Panics
    /// The program cannot be started, has ended three times in a row at this element, or has answered with something else.
    pub fn call<T: DeserializeOwned>(&self, element: &(impl Serialize + ?Sized)) -> T {
        let message = self.terms.form.message(element);
        let answer = answers::answer(|| {
            let program = (self.command.clone(), self.terms.form);
            let mut running = SHARED.with_borrow_mut(|all| all.remove(&program));
            let answer = answer(&self.command, self.terms, &mut running, &message);
            SHARED.with_borrow_mut(|all| running.and_then(|running| all.insert(program, running)));
            answer
        });
        self.read_answer(&message, &answer)
    }

    /// Its answer to the next element, for programs that remember what they were given: this one has a copy of its own.
    ///
    /// # Panics
    /// As for [`call`](Self::call).
    pub fn step<T: DeserializeOwned>(&mut self, element: &(impl Serialize + ?Sized)) -> T {
        let message = self.terms.form.message(element);
        let answer = answers::answer(|| answer(&self.command, self.terms, &mut self.own, &message));
        self.read_answer(&message, &answer)
    }

    /// The elements that it has written since the last call; none when there are none yet.
    ///
    /// # Panics
    /// The program cannot be started, ends with an error again and again, or has written something else.
    pub fn read<T: Serialize + DeserializeOwned>(&mut self) -> Vec<T> {
        // Its output cannot be compared without running it again.
        if answers::is_verifying() {
            return Vec::new();
        }
        let ProgramConnector { command, taken, terms, feed, .. } = self;
        advance(taken, &mut None, |position, count| {
            (feed.get_or_insert_with(|| Feed::new(command, *terms, position.taken)).elements(count), None)
        })
    }

    /// Gives it an element, without an answer. Returns nothing to log.
    ///
    /// # Panics
    /// The program cannot be started, or has ended three times in a row at this element.
    pub fn write(&self, element: &(impl Serialize + ?Sized)) -> String {
        sink::to_program(&self.command, self.terms, element)
    }

    fn read_answer<T: DeserializeOwned>(&self, element: &[u8], answer: &[u8]) -> T {
        self.terms.form.element(answer).unwrap_or_else(|why| {
            fail(&format!(
                "`{}` replied `{}` to `{}`, {why}. Write anything other than replies to standard error",
                self.command,
                excerpt(answer),
                excerpt(element)
            ))
        })
    }
}

/// The answer of a program, which is started when it does not run.
fn answer(command: &str, terms: Terms, running: &mut Option<Running>, element: &[u8]) -> Vec<u8> {
    again(command, terms, running, element, |running| running.ask(element))
}

/// Gives a program an element, and again if it ends at it.
pub(crate) fn again<T>(
    command: &str,
    terms: Terms,
    running: &mut Option<Running>,
    element: &[u8],
    mut give: impl FnMut(&mut Running) -> Result<T, String>,
) -> T {
    let mut how = String::new();
    for _ in 0..ENDS_MAX {
        match give(running.get_or_insert_with(|| Running::start(command, terms, 0))) {
            Ok(answer) => return answer,
            Err(ended) => how = ended,
        }
        *running = None;
    }
    fail(&format!("`{command}` exited {ENDS_MAX} times in a row on the element `{}`: {how}", excerpt(element)))
}

/// A copy has no running program: it starts its own.
impl Clone for ProgramConnector {
    fn clone(&self) -> Self {
        ProgramConnector { command: self.command.clone(), taken: self.taken, terms: self.terms, own: None, feed: None }
    }
}

impl fmt::Debug for ProgramConnector {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "program({:?})", self.command)
    }
}
