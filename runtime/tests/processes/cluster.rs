//! Processes on threads, and a client that speaks bytes.

use harness::Folder;
use rustls::{ClientConnection, StreamOwned};
use serde::de::DeserializeOwned;
use std::io::{self, Read, Write};
use std::net::TcpStream;
use std::os::unix::net::{UnixListener, UnixStream};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::thread::JoinHandle;
use std::time::Duration;
use suki_runtime::wire::frame::{self, HEADER_BYTES};
use suki_runtime::wire::hello::{
    From, HELLO_BYTES, Hello, PeerWelcome, Refusal, WELCOME_BYTES, decode_answer, encode_answer,
};
use suki_runtime::wire::{WireError, decode};
use suki_runtime::{Address, ClientId, ExitReason, Membership, Net, Node, Options, Place, Plan, Sender, Stop, run};

/// Nothing in these tests takes so long unless it is broken.
pub const PATIENCE: Duration = Duration::from_secs(30);

/// Returns a node that calls `handle` for each request in its next turn. Peers pass a request on together with its client.
pub fn handler<T: DeserializeOwned>(handle: impl FnMut(&mut Net, ClientId, T)) -> impl Node {
    Handler(Vec::new(), handle)
}

struct Handler<T, F>(Vec<(ClientId, T)>, F);

impl<T: DeserializeOwned, F: FnMut(&mut Net, ClientId, T)> Node for Handler<T, F> {
    fn receive(&mut self, _: u16, from: Sender, payload: &[u8]) -> Result<(), WireError> {
        self.0.push(if let Sender::Client(client) = from { (client, decode(payload)?) } else { decode(payload)? });
        Ok(())
    }

    fn fire(&mut self, _: u16) {
        unreachable!("a handler has no timers");
    }

    fn turn(&mut self, net: &mut Net) {
        self.0.drain(..).for_each(|(client, request)| self.1(net, client, request));
    }
}

/// The processes of one plan that run.
pub struct Cluster {
    pub plan: &'static Plan,
    pub folder: Arc<Folder>,
    tcp: bool,
}

/// One of them.
pub struct Running {
    pub stop: Stop,
    thread: Option<JoinHandle<ExitReason>>,
}

impl Running {
    /// Asks it to stop, and how it ended.
    pub fn stop(self) -> ExitReason {
        self.stop.ask();
        self.ended()
    }

    pub fn has_ended(&self) -> bool {
        self.thread.as_ref().is_none_or(JoinHandle::is_finished)
    }

    /// How it ended.
    pub fn ended(mut self) -> ExitReason {
        self.thread.take().expect("nobody has asked before").join().expect("no panic")
    }
}

impl Drop for Running {
    fn drop(&mut self) {
        self.stop.ask();
    }
}

/// Stops processes in this order, and checks that none has ended for another reason.
#[track_caller]
pub fn stop<const N: usize>(processes: [Running; N]) {
    for (at, process) in processes.into_iter().enumerate() {
        assert_eq!(process.stop(), ExitReason::Stopped, "process {at}");
    }
}

/// Accepts a connection as the first incarnation of a peer. Returns it with the hello of the process that has connected.
pub fn accept_as_peer(listener: &UnixListener) -> (UnixStream, Hello) {
    let (mut socket, _) = listener.accept().expect("a process connects");
    let mut hello = [0; HELLO_BYTES];
    socket.read_exact(&mut hello).expect("it says hello");
    socket.write_all(&encode_answer(Ok(PeerWelcome { incarnation: 1, received: 0 }))).expect("it is connected");
    (socket, Hello::decode(&hello).expect("it is a hello"))
}

impl Cluster {
    pub fn new(plan: &'static Plan, tcp: bool) -> Cluster {
        Cluster { plan, folder: Folder::new().into(), tcp }
    }

    /// Returns the path of the file with the address of a process. Its other files add an extension.
    pub fn address_file(&self, place: Place) -> PathBuf {
        self.folder.join(self.plan.name(place).replace('/', "-"))
    }

    pub fn options(&self, place: Place) -> Options {
        let membership = Membership::read(&self.folder).expect("it is a folder");
        let mut options = Options::new(place.member, place.part, membership);
        let address = |extension: &str| match self.tcp {
            true => Address::Tcp("127.0.0.1:0".into()),
            false => Address::Unix(self.address_file(place).with_extension(extension)),
        };
        options.listen = Some(address("sock"));
        options.admin = Some(address("admin.sock"));
        options
    }

    pub fn start<N: Node + 'static>(&self, place: Place, node: impl FnOnce() -> N + Send + 'static) -> Running {
        self.start_with(place, |_| {}, node)
    }

    pub fn start_with<N: Node + 'static>(
        &self,
        place: Place,
        change: impl FnOnce(&mut Options) + Send + 'static,
        node: impl FnOnce() -> N + Send + 'static,
    ) -> Running {
        let (plan, stop) = (self.plan, Stop::default());
        let folder = self.folder.clone();
        let (tcp, asked) = (self.tcp, stop.clone());
        let thread = std::thread::spawn(move || {
            let cluster = Cluster { plan, folder, tcp };
            let mut options = cluster.options(place);
            options.stop = asked;
            change(&mut options);
            run(plan, place.process, options, Box::new(node())).expect("it starts")
        });
        Running { stop, thread: Some(thread) }
    }

    /// Listens in place of a process, which the test then plays.
    pub fn listen_as(&self, place: Place) -> UnixListener {
        let file = self.address_file(place);
        let listener = UnixListener::bind(file.with_extension("sock")).expect("the name is free");
        std::fs::write(&file, Address::Unix(file.with_extension("sock")).to_string()).expect("it can be written");
        listener
    }

    /// A connection without a hello, as soon as the process listens.
    pub fn connect(&self, place: Place) -> Socket {
        connect_file(&self.address_file(place))
    }

    /// A client that is welcome.
    pub fn client(&self, place: Place, role: u16, number: u64) -> Socket {
        self.welcome(self.connect(place), place, role, number)
    }

    /// The same where the process's address is in no file.
    pub fn client_at(&self, address: &Address, place: Place, role: u16, number: u64) -> Socket {
        let socket = eventually("the process", || Socket::new(address).ok());
        self.welcome(socket, place, role, number)
    }

    fn welcome(&self, mut socket: Socket, place: Place, role: u16, number: u64) -> Socket {
        let from = From::Client { role, client: ClientId::new(number) };
        socket.hello(&Hello { plan: self.plan.hash, to: place, from }).expect("it is welcome");
        socket
    }

    /// A connection to the admin address.
    pub fn admin(&self, place: Place) -> Socket {
        connect_file(&self.address_file(place).with_extension("admin"))
    }

    /// What the admin address answers.
    pub fn get(&self, place: Place, path: &str) -> String {
        let mut socket = self.admin(place);
        socket.write(format!("GET {path} HTTP/1.1\r\nHost: x\r\n\r\n").as_bytes()).expect("it is connected");
        socket.rest()
    }

    /// One of the numbers of `/counters`.
    pub fn counter(&self, place: Place, name: &str) -> u64 {
        // An admin address with too many connections answers nothing.
        let text = eventually(name, || Some(self.get(place, "/counters")).filter(|text| !text.is_empty()));
        let value = text.split(&format!("\"{name}\":")).nth(1).expect("it is there");
        value.split([',', '}']).next().and_then(|value| value.parse().ok()).expect("it is a number")
    }

    /// Until a counter is at least so much.
    pub fn wait_counter(&self, place: Place, name: &str, least: u64) {
        eventually(name, || (self.counter(place, name) >= least).then_some(()));
    }

    /// Until `/health` says this.
    pub fn wait_health(&self, place: Place, text: &str) {
        eventually(text, || self.get(place, "/health").contains(text).then_some(()));
    }
}

/// Asks again and again, but not for ever.
pub fn eventually<T>(what: &str, ask: impl Fn() -> Option<T>) -> T {
    let end = std::time::Instant::now() + PATIENCE;
    loop {
        if let Some(answer) = ask() {
            return answer;
        }
        assert!(std::time::Instant::now() < end, "{what}: it does not come");
        std::thread::sleep(Duration::from_millis(2));
    }
}

/// A client's socket.
pub enum Socket {
    Unix(UnixStream),
    Tcp(TcpStream),
    Tls(Box<StreamOwned<ClientConnection, TcpStream>>),
}

impl Socket {
    pub fn new(address: &Address) -> io::Result<Socket> {
        match address {
            Address::Unix(path) => {
                let socket = UnixStream::connect(path)?;
                socket.set_read_timeout(Some(PATIENCE))?;
                Ok(Socket::Unix(socket))
            }
            Address::Tcp(address) => {
                let socket = TcpStream::connect(address)?;
                socket.set_read_timeout(Some(PATIENCE))?;
                Ok(Socket::Tcp(socket))
            }
        }
    }

    pub fn try_clone(&self) -> Socket {
        match self {
            Socket::Unix(socket) => Socket::Unix(socket.try_clone().expect("a handle")),
            Socket::Tcp(socket) => Socket::Tcp(socket.try_clone().expect("a handle")),
            Socket::Tls(_) => panic!("an encrypted connection has one owner"),
        }
    }

    pub fn write(&mut self, bytes: &[u8]) -> io::Result<()> {
        match self {
            Socket::Unix(socket) => socket.write_all(bytes),
            Socket::Tcp(socket) => socket.write_all(bytes),
            Socket::Tls(socket) => socket.write_all(bytes),
        }
    }

    pub fn read<const N: usize>(&mut self) -> io::Result<[u8; N]> {
        let mut bytes = [0; N];
        self.read_into(&mut bytes)?;
        Ok(bytes)
    }

    pub fn read_into(&mut self, bytes: &mut [u8]) -> io::Result<()> {
        match self {
            Socket::Unix(socket) => socket.read_exact(bytes),
            Socket::Tcp(socket) => socket.read_exact(bytes),
            Socket::Tls(socket) => socket.read_exact(bytes),
        }
    }

    /// Everything until the end of the connection.
    pub fn rest(&mut self) -> String {
        let mut text = Vec::new();
        let read = match self {
            Socket::Unix(socket) => socket.read_to_end(&mut text),
            Socket::Tcp(socket) => socket.read_to_end(&mut text),
            Socket::Tls(socket) => socket.read_to_end(&mut text),
        };
        // Closed with bytes unread: a reset is an end like any other.
        assert!(read.is_ok() || read.is_err_and(|error| error.kind() == io::ErrorKind::ConnectionReset));
        String::from_utf8_lossy(&text).into_owned()
    }

    /// Says hello and reads the answer.
    pub fn hello(&mut self, hello: &Hello) -> Result<(), Refusal> {
        self.write(&hello.encode()).expect("it is connected");
        let answer: [u8; WELCOME_BYTES] = self.read().expect("it answers");
        decode_answer(&answer)
    }

    /// Sends one message.
    pub fn send<T: serde::Serialize>(&mut self, channel: u16, value: &T) {
        let mut bytes = Vec::new();
        frame::append(&mut bytes, channel, value).expect("it has an encoding");
        self.write(&bytes).expect("it is connected");
    }

    /// Receives one message.
    pub fn receive<T: DeserializeOwned>(&mut self) -> io::Result<(u16, T)> {
        let header: [u8; HEADER_BYTES] = self.read()?;
        let mut bytes = header.to_vec();
        bytes.resize(frame::length(&header).expect("the header is there"), 0);
        self.read_into(&mut bytes[HEADER_BYTES..])?;
        let frame = frame::first(&bytes).expect("it is a frame").expect("it is all there");
        Ok((frame.channel, decode(frame.payload).expect("it is a message")))
    }
}

/// Connects to the address in `file`, as soon as the file exists and a process listens.
fn connect_file(file: &Path) -> Socket {
    eventually(&file.to_string_lossy(), || {
        let text = std::fs::read_to_string(file).ok()?;
        Socket::new(&text.trim().parse().expect("it is an address")).ok()
    })
}
