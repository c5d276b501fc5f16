//! The dialogue between `backup` and one pod, over the standard streams of `kubectl exec`. A plain host has the same one over `ssh`.
//!
//! Each request and each reply is one line. The pod begins with a greeting, and its last reply is followed by an archive.

use crate::archive::{pack, unpack};
use crate::{Error, Result};
use std::io::{self, BufRead, BufReader, Read, Write};
use std::path::Path;
use std::sync::mpsc::{Receiver, RecvTimeoutError, channel};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};
use suki_supervisor::backup::{PAUSE_MAX, Volume};
use suki_supervisor::{IoContext, POLL_INTERVAL, StopSignal, TiedChild};

/// The greeting. It has the version of the dialogue.
const READY: &str = "suki-cut-1";
/// The requests. The pod repeats the first and the last. It answers the second with the milliseconds of the pause, followed by a
/// space and the cause if there is no cut.
const PAUSE: &str = "pause";
const RESUME: &str = "resume";
const SEND: &str = "send";
/// The time that a pod gets to reply.
const REPLY_TIMEOUT: Duration = Duration::from_secs(60);
/// The time after which a pod gives up on the command. A broken connection does not always close its input.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(300);

/// Plays the part of the pod with the volume `data`.
///
/// # Errors
/// Fails if the requests end early, or the files cannot be sent as they were at the cut.
pub fn serve(data: &Path, input: impl Read + Send + 'static, mut output: impl Write) -> Result<()> {
    let volume = Volume::open(data)?;
    let (sender, requests) = channel();
    std::thread::spawn(move || {
        BufReader::new(input).lines().map_while(io::Result::ok).try_for_each(|it| sender.send(it))
    });
    let mut serve = || -> io::Result<()> {
        let ended = || io::Error::other("the command has ended");
        let (mut reply, mut cut) = (READY.to_string(), None);
        loop {
            writeln!(output, "{reply}").and_then(|()| output.flush())?;
            if requests.recv_timeout(REQUEST_TIMEOUT).map_err(|_| ended())? != PAUSE {
                break;
            }
            let (began, mut pause) = (Instant::now(), volume.pause());
            writeln!(output, "{PAUSE}").and_then(|()| output.flush())?;
            if requests.recv_timeout(PAUSE_MAX.saturating_sub(began.elapsed())).is_err() {
                pause.release();
                requests.recv_timeout(REQUEST_TIMEOUT).map_err(|_| ended())?;
            }
            let (result, paused_ms) = (pause.end(), began.elapsed().min(PAUSE_MAX).as_millis());
            (reply, cut) = match result {
                Ok(None) => (format!("{paused_ms} its log has grown during a pause of {paused_ms} ms"), None),
                Ok(cut) => (paused_ms.to_string(), cut),
                Err(error) => (format!("{paused_ms} {error}"), None),
            };
        }
        let cut = cut.ok_or_else(|| io::Error::other("there is no cut"))?;
        writeln!(output, "{SEND}")?;
        pack(cut.entries()?, &mut output)?;
        if cut.is_intact() { Ok(()) } else { Err(io::Error::other("the process has restarted during the transfer")) }
    };
    Ok(serve().context("send the state in", data)?)
}

/// The command's end of the dialogue. Dropping it ends the dialogue, and with it any pause.
pub struct Session {
    pod: String,
    /// The command that runs `suki-opt pod cut` there.
    transport: TiedChild,
    replies: Receiver<String>,
    /// The thread that passes the replies on, and then unpacks the archive.
    reader: Option<JoinHandle<io::Result<()>>>,
}

impl Session {
    /// Starts the dialogue with a pod that writes to `output`. Its files will go to the directory `to`.
    ///
    /// The first [`reply`](Self::reply) is its greeting.
    pub fn start(transport: TiedChild, output: impl Read + Send + 'static, pod: String, to: &Path) -> Self {
        let to = to.to_path_buf();
        let (sender, replies) = channel();
        let reader = std::thread::spawn(move || {
            let mut output = BufReader::new(output);
            for (number, line) in output.by_ref().lines().enumerate() {
                match line? {
                    line if number == 0 && line != READY => return Err(io::Error::other("it speaks another protocol")),
                    line if line == SEND => break,
                    line => sender.send(line).map_err(io::Error::other)?,
                }
            }
            unpack(&mut output, &to)?;
            io::copy(&mut output, &mut io::sink()).map(drop)
        });
        Session { pod, transport, replies, reader: Some(reader) }
    }

    /// Asks the pod to pause its log. It confirms that with a [`reply`](Self::reply).
    pub fn pause(&mut self) {
        self.request(PAUSE);
    }

    /// Asks the pod to end the pause, and for its [`outcome`](Self::outcome).
    pub fn resume(&mut self) {
        self.request(RESUME);
    }

    /// Asks the pod for the files of its last cut.
    pub(crate) fn request_files(&mut self) {
        self.request(SEND);
        self.transport.stdin = None;
    }

    fn request(&mut self, request: &str) {
        // After a failure there is no reply, and the transport names the cause.
        let _ = self.transport.stdin.as_mut().map(|input| input.write_all(format!("{request}\n").as_bytes()));
    }

    /// Waits for the next reply.
    pub fn reply(&mut self, stop: &StopSignal) -> Result<String> {
        let began = Instant::now();
        while began.elapsed() < REPLY_TIMEOUT {
            stop.check()?;
            match self.replies.recv_timeout(POLL_INTERVAL) {
                Ok(reply) => return Ok(reply),
                Err(RecvTimeoutError::Timeout) => {}
                Err(RecvTimeoutError::Disconnected) => self.finish(stop)?,
            }
        }
        let output = vec![format!("no response within {} s", REPLY_TIMEOUT.as_secs())];
        Err(Error::NoBackupSession { pod: self.pod.clone(), output })
    }

    /// Waits for the end of a pause. Returns its duration, and the cause if it has not produced a cut.
    pub fn outcome(&mut self, stop: &StopSignal) -> Result<(Duration, Option<String>)> {
        let reply = self.reply(stop)?;
        let (paused_ms, cause) = reply.split_once(' ').map_or((&reply[..], None), |(ms, cause)| (ms, Some(cause)));
        Ok((Duration::from_millis(paused_ms.parse().unwrap_or(0)), cause.map(|cause| format!("{}: {cause}", self.pod))))
    }

    /// Waits until the files have arrived, and the pod has confirmed that they were intact.
    pub fn finish(&mut self, stop: &StopSignal) -> Result<()> {
        while self.reader.as_ref().is_some_and(|reader| !reader.is_finished()) {
            stop.check()?;
            std::thread::sleep(POLL_INTERVAL);
        }
        let received = self.reader.take().map(|reader| reader.join().expect("it does not panic"));
        let received = received.unwrap_or_else(|| Err(io::ErrorKind::UnexpectedEof.into()));
        self.transport.stdin = None;
        let errors =
            self.transport.stderr.take().and_then(|errors| io::read_to_string(errors).ok()).unwrap_or_default();
        let mut output: Vec<String> = errors.lines().map(Into::into).collect();
        match (self.transport.wait().is_ok_and(|status| status.success()), received) {
            (true, Ok(())) => return Ok(()),
            (_, received) => output.extend(received.err().as_ref().map(suki_supervisor::reason)),
        }
        Err(Error::NoBackupSession { pod: self.pod.clone(), output })
    }
}

impl Drop for Session {
    fn drop(&mut self) {
        // It has usually exited.
        let _ = self.transport.kill().and_then(|()| self.transport.wait());
        // The directory is about to be removed, so nothing may write to it any more.
        let _ = self.reader.take().map(JoinHandle::join);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_pause_ends_by_itself_and_a_later_write_spoils_its_cut() {
        let temporary = tempfile::tempdir().expect("a temporary directory");
        let root = temporary.path();
        let (data, dir) = (root.join("data"), root.join("data/p-0-0"));
        std::fs::create_dir_all(&dir).expect("a directory");
        let write = |text: &str| std::fs::write(dir.join("turns.0"), text).expect("a file");
        write("one");
        let [(input, mut requests), (replies, output)] = [(); 2].map(|()| io::pipe().expect("a pipe"));
        let pod = std::thread::spawn(move || serve(&data, input, output));
        let mut replies = BufReader::new(replies);
        let mut ask = |request: &str| {
            requests.write_all(request.as_bytes()).expect("the pod reads");
            replies.by_ref().lines().next().expect("the pod replies").expect("it is text")
        };
        assert_eq!([ask(""), ask("pause\n")], [READY, PAUSE]);
        let folder = std::fs::File::open(&dir).expect("it is there");
        folder.lock_shared().and_then(|()| folder.unlock()).expect("the pause ends without a request");
        write("one, two");
        assert_eq!(ask("resume\n"), "500 its log has grown during a pause of 500 ms");

        assert_eq!(ask("pause\n"), PAUSE);
        assert!(ask("resume\n").parse::<u64>().is_ok());
        write("one, two, three");
        assert_eq!(ask("send\n"), SEND);
        unpack(&mut replies, &root.join("copy")).expect("it is complete");
        pod.join().expect("it does not panic").expect("the files are intact");
        assert_eq!(std::fs::read(root.join("copy/p-0-0/turns.0")).expect("it has arrived"), b"one, two");
    }
}
