//! Tests the authentication of a gateway that listens beyond loopback. No test opens such a port.

use super::*;

#[test]
fn a_gateway_without_a_secret_does_not_listen_beyond_loopback() {
    let error = |flags: &str| {
        let arguments = flags.split(' ').chain(["--membership", "at"]).map(String::from);
        run(arguments, |_, _| async { Err("it connects".to_string()) }).expect_err("there are no processes")
    };
    for flags in ["--listen *:0", "--listen 0.0.0.0:0", "--listen *:0 --tls client"] {
        assert!(error(flags).contains("set SUKI_PROXY_SECRET"), "{flags}");
    }
    for flags in ["--listen 127.0.0.1:0", "--without-tls --listen *:0"] {
        assert_eq!(error(flags), "it connects", "{flags}");
    }
}

#[test]
fn monitoring_beyond_loopback_needs_a_secret() {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().expect("there is an event loop");
    let status = |address: &str, request: &str, (name, value): (&str, &str)| {
        let address = address.parse().expect("it is an address");
        let mut router = server(address, 1, Relay::among_others(None)).router;
        router.address = Some(address);
        router.proxy = Some(proxy::Proxy::new("for-calls".into(), Some("for-metrics".into())));
        let (method, path) = request.split_once(' ').expect("it has both");
        let request =
            hyper::Request::builder().method(method).uri(path).header("host", "localhost").header(name, value);
        let request = request.body(Content::text("7")).expect("it is valid");
        runtime.block_on(router.respond(request)).status().as_u16()
    };
    let stranger = ("authorization", "Bearer wrong");
    let scraper = ("authorization", "Bearer for-metrics");
    assert_eq!(status("127.0.0.1:80", "GET /metrics", stranger), 200);
    assert_eq!(status("0.0.0.0:80", "GET /metrics", stranger), 403);
    assert_eq!(status("0.0.0.0:80", "GET /health", stranger), 200);
    assert_eq!(status("0.0.0.0:80", "GET /metrics", scraper), 200);
    assert_eq!(status("0.0.0.0:80", "GET /metrics", ("suki-proxy-secret", "for-calls")), 200);
    assert_eq!(status("0.0.0.0:80", "POST /in", scraper), 403);
}
