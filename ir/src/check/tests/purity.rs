//! Closures and items that depend on more than their arguments.

use super::check;

#[test]
fn what_reaches_outside() {
    check(
        "let _x = requests.map(|r| (r, std::time::Instant::now()));",
        "S0022 `Instant` makes this depend on more than its arguments
         at |r| (r, std::time::Instant::now()) -- closures run in several places and at several times: all must agree
         help: time comes from `loc.interval(20ms)`, in beats",
    );
    check(
        "let _x = requests.filter(|_| std::env::args().count() > 1);",
        "S0022 `env` makes this depend on more than its arguments
         at |_| std::env::args().count() > 1 -- closures run in several places and at several times: all must agree
         help: constants are `const` items",
    );
    check("struct Cell { id: u64 } let _x = requests.map(|(_, r)| Cell { id: r.id });", "");
    check(
        "use std::cell::Cell; let _x = requests.map(|(_, r)| Cell::new(r.id));",
        "S0022 `Cell` makes this depend on more than its arguments
         at use std::cell::Cell; -- closures run in several places and at several times: all must agree
         help: state lives in `scan` and `fold`
         S0022 `Cell` makes this depend on more than its arguments
         at |(_, r)| Cell::new(r.id) -- closures run in several places and at several times: all must agree
         help: state lives in `scan` and `fold`",
    );
    check(
        "let _x = requests.filter(|(_, r)| r.id > std::process::id() as u64);",
        "S0022 `process` makes this depend on more than its arguments
         at |(_, r)| r.id > std::process::id() as u64 -- closures run in several places and at several times: all must agree
         help: who needs the id of its member asks for `self_id()`",
    );
    check("let _x = requests.map(|(_, r)| { let process = r.id; process != 3 });", "");
    check("let _x = requests.map(|(_, r)| { let (env, net) = (r.id, r.key); env + net });", "");
}

#[test]
fn macros() {
    check(
        r#"let _x = requests.map(|(_, r)| { println!("{}", r.id); r.id });"#,
        r#"S0068 `println!` does more than compute a result
         at |(_, r)| { println!("{}", r.id); r.id } -- closures run in several places, and again
         help: `x.inspect(|element| ..)` shows elements"#,
    );
    check(
        "let _x = requests.filter(|_| cfg!(unix));",
        "S0068 `cfg!` depends on the build
         at |_| cfg!(unix) -- two builds of this program may disagree
         help: use a `const` item",
    );
    check(
        "let _x = requests.map(|(_, r)| twice!(r.id));",
        "S0044 no macro is called `twice`
         at |(_, r)| twice!(r.id) -- is declared nowhere
         help: there are `vec!`, `matches!` and `format!`",
    );
    check("let _x = requests.map(|(_, r)| { assert!(r.id != 3); vec![format!(\"{}\", r.id)] });", "");
}
