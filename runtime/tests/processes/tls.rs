//! Who may connect to processes with certificates, and who may not: nobody else notices.

use crate::authority::{Authority, Valid};
use crate::certificates::connect;
use crate::cluster::{Cluster, Running, Socket, eventually, stop};
use crate::echo::{CLIENTS, ECHO_PLACE, LEADER_PLACE, Leader, PLAN, REPLIES, REQUESTS, assert_served, echoing};
use crate::signals::{TLS, command};
use harness::Child;
use std::path::PathBuf;
use std::time::Duration;
use suki_runtime::tls::{self, ACCEPT_UNSCOPED, Door, Tls, metrics_name, scope_name};
use suki_runtime::wire::hello::{From, Hello, Refusal};
use suki_runtime::{ClientId, ExitReason, Membership, Options, Place, ServeError, run};
use suki_runtime_base::transport::{Address, Listener};
use tokio::io::AsyncReadExt;
use tokio::task::{LocalSet, spawn_local};
use tokio::time::timeout;

const LEADER_NAME: &str = "suki://echo/leader/0/0";
const ECHO_NAME: &str = "suki://echo/echo/0/0";
const CLIENT_NAME: &str = "suki://echo/client";

/// Both processes with certificates, and a folder for others.
struct Guarded {
    cluster: Cluster,
    authority: Authority,
}

impl Guarded {
    fn new() -> Guarded {
        let guarded = Guarded { cluster: Cluster::new(&PLAN, true), authority: Authority::new("ours") };
        for (folder, name) in [("leader", LEADER_NAME), ("echo", ECHO_NAME), ("client", CLIENT_NAME)] {
            guarded.authority.write(&guarded.folder(folder), &[name]);
        }
        guarded
    }

    fn folder(&self, name: &str) -> PathBuf {
        self.cluster.folder.join("tls").join(name)
    }

    fn start(&self) -> [Running; 2] {
        let [leader, echo] = ["leader", "echo"].map(|name| Some(self.folder(name)));
        [
            self.cluster.start_with(LEADER_PLACE, |options| options.tls = leader, Leader::default),
            self.cluster.start_with(ECHO_PLACE, |options| options.tls = echo, echoing),
        ]
    }

    /// Starts the leader in a process of its own, and returns it with the path of its log.
    fn spawn_leader(&self) -> (Child, PathBuf) {
        let log = self.cluster.folder.join("log");
        let file = std::fs::File::create(&log).expect("the folder can be written");
        (Child::start(command(&self.cluster.folder).env(TLS, self.folder("leader")).stderr(file)), log)
    }

    fn address(&self, place: Place) -> String {
        let file = self.cluster.address_file(place);
        eventually("its address", || std::fs::read_to_string(&file).ok()).trim().into()
    }

    /// A connection to the leader with the certificate in that folder.
    fn connect(&self, folder: &str) -> Socket {
        connect(&self.address(LEADER_PLACE), &self.folder("client"), Some(&self.folder(folder)))
    }

    /// A client that is welcome asks something, and has its answer.
    fn is_served(&self, number: u64) {
        let mut client = self.connect("client");
        client.hello(&hello(client_from(number))).expect("it is welcome");
        assert_served(&mut client, number);
    }
}

fn client_from(number: u64) -> From {
    From::Client { role: CLIENTS, client: ClientId::new(number) }
}

fn hello(from: From) -> Hello {
    Hello { plan: PLAN.hash, to: LEADER_PLACE, from }
}

#[test]
fn processes_and_clients_meet_with_certificates() {
    let guarded = Guarded::new();
    let running = guarded.start();
    let mut client = guarded.connect("client");
    client.hello(&hello(client_from(1))).expect("it is welcome");
    // More than a socket and an encrypted record hold, in both directions.
    let count = 100_000u64;
    let (mut sent, mut replies) = (0, 0);
    while replies < count {
        while sent < count && sent < replies + 20_000 {
            client.send(REQUESTS, &sent);
            sent += 1;
        }
        assert_eq!(client.receive::<u64>().expect("a reply"), (REPLIES, replies + 1));
        replies += 1;
    }
    stop(running);
}

/// A peer acknowledges what it has read, and a sender rejects an acknowledgement of bytes that it does not count as written.
#[test]
fn a_full_connection_delivers_no_byte_that_is_not_reported_as_written() {
    let guarded = Guarded::new();
    let open = |folder, name: &str| Tls::open(&guarded.folder(folder), name.into()).expect("the files are valid");
    let (leader, client) = (open("leader", LEADER_NAME), open("client", CLIENT_NAME));
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().expect("it starts");
    LocalSet::new().block_on(&runtime, async {
        let any = Address::Tcp("127.0.0.1:0".into());
        let listener = Listener::bind(&any).await.expect("a port is free");
        let address = listener.address(&any).expect("it is bound");
        let accepted =
            spawn_local(async move { tls::accept(Some(&leader), Door::Members, listener.accept().await?).await });
        let (_reading, writing) =
            tls::connect(Some(&client), &PLAN, LEADER_PLACE, &address).await.expect("it connects");
        let (mut reading, _writing, _) = accepted.await.expect("it ends").expect("it accepts");
        let (mut written, mut read, mut buffer) = (0, 0, vec![0; 1 << 20]);
        // The socket fills at another place of a write in each round.
        for round in 0..8 {
            writing.writable().await.expect("it is open");
            while let Ok(count) = writing.try_write(&buffer[..60_000 + 700 * round]) {
                written += count;
            }
            while let Ok(count) = timeout(Duration::from_millis(50), reading.read(&mut buffer)).await {
                read += count.expect("it is open");
            }
            assert!(read > 0 && read <= written, "{read} bytes have arrived, and {written} count as written");
        }
    });
}

/// Whoever has a certificate that is valid, but says to be somebody else, is told so in words.
#[test]
fn nobody_is_somebody_else() {
    let guarded = Guarded::new();
    let running = guarded.start();
    guarded.authority.write(&guarded.folder("stranger"), &["suki://other/client", "suki://other/echo/0/0"]);
    guarded.authority.write(&guarded.folder("nameless"), &[]);
    let peer = From::Peer { place: ECHO_PLACE, incarnation: 1, met: 0, received: 0, has_greeting: false };
    let check = |folder, from, refusal| {
        assert_eq!(guarded.connect(folder).hello(&hello(from)), Err(refusal), "{folder}");
        guarded.is_served(5);
    };
    check("stranger", client_from(9), Refusal::Certificate);
    check("stranger", peer, Refusal::Certificate);
    check("nameless", client_from(9), Refusal::Certificate);
    guarded.authority.write(&guarded.folder("scraper"), &[&metrics_name("echo")]);
    check("scraper", client_from(9), Refusal::Certificate);
    check("scraper", peer, Refusal::Certificate);
    check("echo", client_from(9), Refusal::Certificate);
    check("client", peer, Refusal::Certificate);
    check("leader", peer, Refusal::Certificate);
    let plain = guarded.cluster.connect(LEADER_PLACE).hello(&hello(client_from(9)));
    assert_eq!(plain, Err(Refusal::Plain));
    // The real one is still connected: another incarnation of it would have been refused.
    guarded.cluster.wait_health(LEADER_PLACE, "\"ready\":true");
    assert_eq!(guarded.cluster.counter(LEADER_PLACE, "crashed"), 0);
    stop(running);
}

/// Staging and production have one authority. While the scope is introduced, certificates without one still work.
#[test]
fn deployments_with_one_authority_refuse_each_other() {
    let [production, staging] = ["production", "staging"].map(|namespace| scope_name(namespace, "echo"));
    for is_introduced in [false, true] {
        let guarded = Guarded::new();
        let scope: &[&str] = if is_introduced { &[&production, ACCEPT_UNSCOPED] } else { &[&production] };
        let write =
            |folder, name, scope: &[&str]| guarded.authority.write(&guarded.folder(folder), &[&[name], scope].concat());
        write("leader", LEADER_NAME, scope);
        write("echo", ECHO_NAME, if is_introduced { &[] } else { scope });
        write("client", CLIENT_NAME, scope);
        write("staging", CLIENT_NAME, &[&staging, ACCEPT_UNSCOPED]);
        write("unscoped", CLIENT_NAME, &[]);
        let running = guarded.start();
        guarded.is_served(1);
        let refusal = |folder| guarded.connect(folder).hello(&hello(client_from(9))).err();
        assert_eq!(refusal("staging"), Some(Refusal::Certificate));
        assert_eq!(refusal("unscoped"), (!is_introduced).then_some(Refusal::Certificate));
        stop(running);
    }
}

/// A wrong address leads the leader of production to the echo of another deployment, which would accept it.
#[test]
fn a_process_does_not_connect_to_another_deployment() {
    let guarded = Guarded::new();
    guarded.authority.write(&guarded.folder("leader"), &[LEADER_NAME, &scope_name("production", "echo")]);
    let tls = Some(guarded.folder("echo"));
    let echo = guarded.cluster.start_with(ECHO_PLACE, |options| options.tls = tls, echoing);
    let (leader, log) = guarded.spawn_leader();
    let why = "it was issued for another deployment";
    eventually(why, || std::fs::read_to_string(&log).is_ok_and(|log| log.contains(why)).then_some(()));
    drop(leader);
    echo.stop();
}

/// Certificates that are not valid end the handshake, and the other side learns why.
#[test]
fn certificates_must_be_valid() {
    let guarded = Guarded::new();
    let running = guarded.start();
    Authority::new("theirs").write(&guarded.folder("theirs"), &[CLIENT_NAME]);
    guarded.authority.write_valid(&guarded.folder("before"), &[CLIENT_NAME], Valid::Before);
    guarded.authority.write_valid(&guarded.folder("later"), &[CLIENT_NAME], Valid::Later);
    let check = |folder: Option<&str>, alert: &str| {
        let folder = folder.map(|name| guarded.folder(name));
        let mut socket = connect(&guarded.address(LEADER_PLACE), &guarded.folder("client"), folder.as_deref());
        // The server may have refused it before the hello was written.
        let written = socket.write(&hello(client_from(9)).encode());
        let error = written.and_then(|()| socket.read::<1>().map(|_| ())).expect_err("it is refused").to_string();
        assert!(error.contains(alert), "{alert}: {error}");
        guarded.is_served(5);
    };
    check(None, "CertificateRequired");
    check(Some("theirs"), "UnknownCA");
    check(Some("before"), "CertificateExpired");
    check(Some("later"), "CertificateExpired");
    stop(running);
}

#[test]
fn new_certificates_are_used_without_a_restart() {
    let guarded = Guarded::new();
    let (leader, echo) = (guarded.folder("leader"), guarded.folder("mounted"));
    // As Kubernetes mounts secrets: `..data` leads to the files, and is replaced as a whole.
    let theirs = Authority::new("theirs");
    theirs.write(&echo.join("old"), &[ECHO_NAME]);
    guarded.authority.write(&echo.join("new"), &[ECHO_NAME]);
    std::os::unix::fs::symlink("old", echo.join("..data")).expect("the folder can be written");
    for file in ["ca.crt", "tls.crt", "tls.key"] {
        std::os::unix::fs::symlink(format!("..data/{file}"), echo.join(file)).expect("the folder can be written");
    }
    let cluster = &guarded.cluster;
    let mounted = echo.clone();
    let running = [
        cluster.start_with(LEADER_PLACE, move |options| options.tls = Some(leader), Leader::default),
        cluster.start_with(ECHO_PLACE, move |options| options.tls = Some(mounted), echoing),
    ];
    // Neither accepts the other.
    cluster.wait_counter(LEADER_PLACE, Refusal::Handshake.label(), 1);
    cluster.wait_health(LEADER_PLACE, "\"missing\":[\"echo/0/0\"]");
    std::os::unix::fs::symlink("new", echo.join("..next")).expect("the folder can be written");
    std::fs::rename(echo.join("..next"), echo.join("..data")).expect("the folder can be written");
    cluster.wait_health(LEADER_PLACE, "\"ready\":true");
    guarded.is_served(1);
    // Clients of another authority are let in as soon as the leader trusts it, and the others no longer.
    theirs.write(&guarded.folder("leader"), &[LEADER_NAME]);
    theirs.write(&guarded.folder("client"), &[CLIENT_NAME]);
    eventually("the other authority", || {
        let mut socket = guarded.connect("client");
        let written = socket.write(&hello(client_from(2)).encode());
        written.and_then(|()| socket.read::<1>()).ok()
    });
    stop(running);
}

#[test]
fn a_process_without_certificates_does_not_listen_beyond_loopback() {
    let guarded = Guarded::new();
    let all = Address::Tcp("*:0".into());
    for (listen, admin) in [(Some(all.clone()), None), (None, Some(all.clone()))] {
        let membership = Membership::read(&guarded.cluster.folder).expect("it is a folder");
        let options = Options { listen, admin, ..Options::new(0, 0, membership) };
        // A process that wrongly starts must not run forever.
        options.stop.ask();
        match run(&PLAN, LEADER_PLACE.process, options, Box::new(Leader::default())) {
            Err(ServeError::Listen { address, error }) => {
                assert!(address == all && error.to_string().contains("--without-tls"), "{address}: {error}");
            }
            other => panic!("{other:?}"),
        }
    }
}

/// Whoever starts with certificates that cannot work is told at once, and what to do.
#[test]
fn a_process_does_not_start_with_wrong_certificates() {
    let guarded = Guarded::new();
    let refused = |folder: &str| {
        let membership = Membership::read(&guarded.cluster.folder).expect("it is a folder");
        let mut options = Options::new(0, 0, membership);
        options.tls = Some(guarded.folder(folder));
        match run(&PLAN, LEADER_PLACE.process, options, Box::new(Leader::default())) {
            Err(ServeError::Tls(error)) => error.to_string(),
            other => panic!("{folder}: {other:?}"),
        }
    };
    let check = |folder, expect: &str| {
        let why = refused(folder);
        assert!(why.contains(expect), "{folder}: {why}");
    };
    check("nowhere", "nowhere/ca.crt: No such file or directory");
    check("echo", "tls.crt: it was issued for suki://echo/echo/0/0, not for suki://echo/leader/0/0");
    let copy = |from: &str, file: &str, to: &str| {
        std::fs::copy(guarded.folder(from).join(file), guarded.folder(to).join(file))
            .expect("the folder can be written");
    };
    guarded.authority.write(&guarded.folder("mixed"), &[LEADER_NAME]);
    copy("leader", "tls.key", "mixed");
    check("mixed", "tls.key: it does not match the certificate in tls.crt");
    Authority::new("theirs").write(&guarded.folder("foreign"), &[LEADER_NAME]);
    copy("leader", "ca.crt", "foreign");
    check("foreign", "tls.crt: it was not issued by a CA in ca.crt");
    std::fs::write(guarded.folder("mixed").join("tls.key"), "secret").expect("the folder can be written");
    check("mixed", "tls.key: it contains no private key");
    std::fs::write(guarded.folder("mixed").join("tls.crt"), "").expect("the folder can be written");
    check("mixed", "tls.crt: it contains no certificate");
}

/// Whoever comes again and again does not fill the log.
#[test]
fn each_refusal_is_logged_once() {
    let guarded = Guarded::new();
    guarded.authority.write(&guarded.folder("stranger"), &["suki://other/client"]);
    Authority::new("theirs").write(&guarded.folder("theirs"), &[CLIENT_NAME]);
    let (leader, log) = guarded.spawn_leader();
    // Where the echo should be is the leader itself: it is not taken for another.
    let address = guarded.address(LEADER_PLACE);
    std::fs::write(guarded.cluster.folder.join("echo-0-0"), &address).expect("the folder can be written");
    for _ in 0..20 {
        assert_eq!(guarded.connect("stranger").hello(&hello(client_from(9))), Err(Refusal::Certificate));
        let plain = guarded.cluster.connect(LEADER_PLACE).hello(&hello(client_from(9)));
        assert_eq!(plain, Err(Refusal::Plain));
        let mut theirs = guarded.connect("theirs");
        // The server may have refused it before the hello was written.
        let _ = theirs.write(&hello(client_from(9)).encode());
        theirs.read::<1>().expect_err("it is refused");
    }
    let another = "it was issued for suki://echo/leader/0/0, not for suki://echo/echo/0/0";
    eventually(another, || std::fs::read_to_string(&log).is_ok_and(|log| log.contains(another)).then_some(()));
    drop(leader);
    let log = std::fs::read_to_string(log).expect("it is text");
    for why in [
        "presented the certificate of another instance",
        "presented no certificate",
        "it was not issued by a CA in ca.crt",
        another,
    ] {
        assert_eq!(log.matches(why).count(), 1, "{why}: {log}");
    }
    assert!(log.contains("with the certificate of suki://other/client"), "{log}");
}

/// Time alone does not keep a process from starting: whoever renews the certificate may be late, or a clock wrong.
#[test]
fn a_certificate_that_has_expired_is_reported() {
    let guarded = Guarded::new();
    guarded.authority.write_valid(&guarded.folder("leader"), &[LEADER_NAME], Valid::Before);
    let (leader, log) = guarded.spawn_leader();
    let why = "tls.crt expired on 2001-01-01 00:00 UTC: peers reject it until it is renewed";
    eventually(why, || std::fs::read_to_string(&log).is_ok_and(|log| log.contains(why)).then_some(()));
    guarded.authority.write(&guarded.folder("leader"), &[LEADER_NAME]);
    eventually("a new one", || {
        std::fs::read_to_string(&log).is_ok_and(|log| log.contains("new_certificates")).then_some(())
    });
    drop(leader);
}

#[test]
fn the_expiry_of_the_certificate_is_a_metric() {
    let guarded = Guarded::new();
    guarded.authority.write_valid(&guarded.folder("leader"), &[LEADER_NAME], Valid::Before);
    let folder = Some(guarded.folder("leader"));
    let leader = guarded.cluster.start_with(LEADER_PLACE, |options| options.tls = folder, Leader::default);
    let metrics = guarded.cluster.get(LEADER_PLACE, "/metrics");
    assert!(metrics.contains("\nsuki_certificate_expiry_timestamp_seconds 978307200\n"), "{metrics}");
    assert_eq!(leader.stop(), ExitReason::Stopped);
}
