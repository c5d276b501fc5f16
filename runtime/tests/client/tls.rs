//! The load driver and the client of applications with certificates, and with wrong ones.

use crate::application::{block_on, connect};
use crate::authority::{Authority, Valid};
use crate::check_right;
use crate::register::{self, Clients, Fault, PLAN, Registers, serve, spec};
use std::path::Path;
use std::time::Duration;
use suki_runtime::client::application::{Error, Options};
use suki_runtime::client::drive;
use suki_runtime::client::load::Load;

/// What a call to processes with certificates yields, for a client with the certificate in `tls`.
fn call(registers: &Path, tls: Option<&Path>, timeout: Duration) -> Result<u64, Error> {
    let options = Options { tls: tls.map(Path::to_path_buf), timeout, ..Options::new(registers) };
    block_on(async {
        let client = connect(&PLAN, options).await?;
        client.call((0, 1, Some(7))).await.map(|reply| reply.1)
    })
}

/// A client is refused, and told this. On a busy machine it is told later.
fn is_refused(registers: &Path, tls: Option<&Path>, expect: &str) {
    let mut why = String::new();
    for _ in 0..60 {
        why = call(registers, tls, Duration::from_millis(500)).expect_err("it is refused").to_string();
        if why.contains(expect) {
            return;
        }
    }
    panic!("{tls:?}: {why}");
}

#[test]
fn clients_show_their_certificate() {
    let all = &*harness::Folder::new();
    let authority = Authority::new("ours");
    let program = PLAN.program;
    let (server, client) = (
        format!("suki://{program}/{}", PLAN.name(PLAN.places().next().expect("one"))),
        format!("suki://{program}/client"),
    );
    authority.write(&all.join("server"), &[&server]);
    authority.write(&all.join("client"), &[&client]);
    authority.write(&all.join("server-as-client"), &[&server]);
    authority.write_valid(&all.join("expired"), &[&client], Valid::Before);
    Authority::new("theirs").write(&all.join("theirs"), &[&client]);
    let registers = Registers { fault: Fault::None, tcp: true, tls: Some(all.join("server")) };
    let report = register::drive(&registers, |load| {
        (load.requests, load.outstanding, load.connections) = (Some(2_000), 100, 3);
        load.tls = Some(all.join("client"));
    });
    check_right(&report, 2_000);
    serve(&registers, |at| {
        let before = call(at, Some(&all.join("client")), Duration::from_secs(30));
        assert_eq!(before.expect("an answer"), 0);
        is_refused(
            at,
            None,
            "it refused the connection: the connecting side presented no certificate: it needs `--tls`",
        );
        is_refused(at, Some(&all.join("server-as-client")), "tls.crt: it was issued for suki://");
        is_refused(at, Some(&all.join("expired")), "it is expired or not yet valid by its clock");
        is_refused(
            at,
            Some(&all.join("theirs")),
            "its certificate is not accepted: it was not issued by a CA in ca.crt",
        );
    });
    // The load driver does not wait for what cannot come.
    serve(&registers, |at| {
        let load = Load { tls: Some(all.join("theirs")), ..Load::new(at.to_path_buf()) };
        let why = drive::drive(Clients(&PLAN), spec(), load, |_| {}).err().expect("it is refused");
        assert!(why.ends_with("its certificate is not accepted: it was not issued by a CA in ca.crt"), "{why}");
    });
    // A server without certificates is not believed to be the right one.
    serve(&Registers { fault: Fault::None, tcp: true, tls: None }, |at| {
        is_refused(at, Some(&all.join("client")), "it does not use TLS: was it started without `--tls`?");
    });
}
