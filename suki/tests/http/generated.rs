//! Generates clients for Python and TypeScript from the OpenAPI documents, and runs the programs in `generated/` with them.
//!
//! `generated/install DIR` installs the generators, and the variable `CLIENT_TOOLS` names that directory.

use crate::checkout::{Cart, Inventory, Orders};
use crate::gallery::Gallery;
use crate::store::store;
use crate::{App, block_on, jobq};
use axum::Router;
use hyper_util::rt::TokioIo;
use std::path::{Path, PathBuf};
use std::process::Command;
use suki::Embedded;
use tower_service::Service;

/// Serves `router` until the runtime ends, and returns its URL.
async fn serve(router: Router) -> String {
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.expect("there is a free port");
    let url = format!("http://{}", listener.local_addr().expect("it is bound"));
    tokio::spawn(async move {
        while let Ok((stream, _)) = listener.accept().await {
            let router = router.clone();
            let service = hyper::service::service_fn(move |request| router.clone().call(request));
            tokio::spawn(hyper::server::conn::http1::Builder::new().serve_connection(TokioIo::new(stream), service));
        }
    });
    url
}

/// Runs the shell `script` beside a copy of `program`, and checks that every route has responded with 200.
///
/// The variables `SERVICES` and `STORE` have the URLs of the services and of a hand-written flow.
fn check(program: &str, script: &str) {
    let tools = PathBuf::from(
        std::env::var_os("CLIENT_TOOLS").expect("CLIENT_TOOLS names the directory of `generated/install`"),
    );
    let folder = harness::Folder::new();
    let sources = Path::new(env!("CARGO_MANIFEST_DIR")).join("../tests/http/generated");
    std::fs::copy(sources.join(program), folder.join(program)).expect("it exists");
    let services = jobq::services().with::<Cart>().with::<Inventory>().with::<Orders>().with::<Gallery>();
    let nodes =
        [Embedded::start_in_memory(services).expect("it starts"), Embedded::start_in_memory(store).expect("it starts")];
    block_on(async {
        let apps = [App::connect(services, &nodes[0]).await, App::connect(store, &nodes[1]).await];
        let mut shell = Command::new("sh");
        shell.args(["-ec", script]).current_dir(&*folder).env("CLIENT_TOOLS", &tools);
        for (name, app) in ["SERVICES", "STORE"].into_iter().zip(&apps) {
            shell.env(name, format!("{}/api", serve(app.0.clone()).await));
        }
        tokio::task::spawn_blocking(move || harness::run(&mut shell)).await.expect("it returns").succeeds();

        let mut counts = String::new();
        for app in &apps {
            counts += &app.text("GET /metrics", &[], "").await.1;
        }
        let successes = counts.lines().filter(|line| line.contains("route=\"/") && line.contains("status=\"200\""));
        let (unused, used): (Vec<&str>, Vec<&str>) = successes.partition(|line| line.ends_with(" 0"));
        assert_eq!((unused, used.len()), (vec![], 13));
    });
}

#[test]
#[ignore = "slow: needs openapi-python-client"]
fn a_generated_python_client_calls_every_method() {
    check(
        "calls.py",
        r#"PATH=$CLIENT_TOOLS/python/bin:$PATH
        openapi-python-client generate --fail-on-warning --meta none --url "$SERVICES/openapi.json" --output-path services
        openapi-python-client generate --fail-on-warning --meta none --url "$STORE/openapi.json" --output-path store
        ruff check --quiet --select E,F,B --line-length 130 calls.py
        mypy --strict --follow-imports silent calls.py
        python3 calls.py"#,
    );
}

#[test]
#[ignore = "slow: needs openapi-typescript"]
fn a_generated_typescript_client_calls_every_method() {
    check(
        "calls.mts",
        r#"ln -s "$CLIENT_TOOLS/node_modules" .
        PATH=node_modules/.bin:$PATH
        openapi-typescript "$SERVICES/openapi.json" --output services.d.mts
        openapi-typescript "$STORE/openapi.json" --output store.d.mts
        node_modules/typescript-7/bin/tsc --strict --noUnusedLocals --skipLibCheck --noEmit --module nodenext --types node calls.mts
        node calls.mts"#,
    );
}
