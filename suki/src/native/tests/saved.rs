//! A process that is saved after each turn, and goes on as another one that has loaded what was saved.

use crate::native::Executable;
use crate::native::process::Process;
use suki_runtime::keep::Image;
use suki_runtime::wire::WireError;
use suki_runtime::{Net, Node, Place, Recovered, Sender};

pub struct Saved {
    executable: Executable,
    place: Place,
    random: fn() -> u64,
    process: Process,
    has_turned: bool,
}

impl Saved {
    pub fn new(executable: &Executable, place: Place, random: fn() -> u64) -> Self {
        let process = executable.process(place, random);
        Saved { executable: executable.clone(), place, random, process, has_turned: false }
    }

    /// The process, which is another one after a turn.
    fn next(&mut self) -> &mut Process {
        if std::mem::take(&mut self.has_turned) {
            let mut next = self.executable.process(self.place, self.random);
            Image::of(&mut self.process)
                .and_then(|image| image.restore(&mut next))
                .expect("it can be saved and loaded");
            self.process = next;
        }
        &mut self.process
    }
}

impl Node for Saved {
    fn receive(&mut self, channel: u16, from: Sender, payload: &[u8]) -> Result<(), WireError> {
        self.next().receive(channel, from, payload)
    }

    fn fire(&mut self, timer: u16) {
        self.next().fire(timer);
    }

    fn start(&mut self, disk: &Recovered) -> Result<(), WireError> {
        self.process.start(disk)
    }

    fn turn(&mut self, net: &mut Net) {
        self.next().turn(net);
        self.has_turned = true;
    }

    fn persisted(&mut self) {
        self.process.persisted();
    }
}
