//! Closures and items that depend on more than their arguments.

use super::check;

#[test]
fn what_reaches_outside() {
    let check_impure = |operator: &str, closure: &str, name: &str, help: &str| {
        let error = format!(
            "S0022 `{name}` makes this code depend on more than its arguments
             at {closure} -- closures may run repeatedly and on several machines, and must give the same result
             help: {help}"
        );
        check(&format!("let _x = requests.{operator}({closure});"), &error);
    };
    let (timer, id) = ("for time, use a timer: `loc.interval(20ms)`", "use `self_id()` for the member's ID");
    check_impure("map", "|r| (r, std::time::Instant::now())", "Instant", timer);
    check_impure("filter", "|_| std::env::args().count() > 1", "env", "use a `const` item");
    check_impure("filter", "|(_, r)| r.id > std::process::id() as u64", "process", id);
    check("struct Cell { id: u64 } let _x = requests.map(|(_, r)| Cell { id: r.id });", "");
    check(
        "use std::cell::Cell; let _x = requests.map(|(_, r)| Cell::new(r.id));",
        "S0022 `Cell` makes this code depend on more than its arguments
         at use std::cell::Cell; -- closures may run repeatedly and on several machines, and must give the same result
         help: keep state in `scan` or `fold`
         S0022 `Cell` makes this code depend on more than its arguments
         at |(_, r)| Cell::new(r.id) -- closures may run repeatedly and on several machines, and must give the same result
         help: keep state in `scan` or `fold`",
    );
    check("let _x = requests.map(|(_, r)| { let process = r.id; process != 3 });", "");
    check("let _x = requests.map(|(_, r)| { let (env, net) = (r.id, r.key); env + net });", "");
}

#[test]
fn macros() {
    check(
        r#"let _x = requests.map(|(_, r)| { println!("{}", r.id); r.id });"#,
        r#"S0068 `println!` has side effects
         at |(_, r)| { println!("{}", r.id); r.id } -- closures may run repeatedly and on several machines
         help: to print elements, use `x.inspect(|element| ..)`"#,
    );
    check(
        "let _x = requests.filter(|_| cfg!(unix));",
        "S0068 `cfg!` depends on the build
         at |_| cfg!(unix) -- two builds of this program may differ
         help: use a `const` item",
    );
    check(
        "let _x = requests.map(|(_, r)| twice!(r.id));",
        "S0044 unknown macro `twice`
         at |(_, r)| twice!(r.id) -- not declared
         help: the available macros are `vec!`, `matches!` and `format!`",
    );
    check("let _x = requests.map(|(_, r)| { assert!(r.id != 3); vec![format!(\"{}\", r.id)] });", "");
}

#[test]
fn macros_of_dependencies_are_known() {
    let dependency = "#[dependency(\"1\")] extern crate serde_json;";
    check(&format!("{dependency} let _x = requests.map(|(_, r)| serde_json::json!([r.id]).to_string());"), "");
    check(&format!("{dependency} use serde_json::json; let _x = requests.map(|(_, r)| json!(r.id).to_string());"), "");
    check(
        &format!("{dependency} let _x = requests.map(|_| other::json!(1));"),
        "S0044 unknown macro `json`
         at |_| other::json!(1) -- not declared
         help: the available macros are `vec!`, `matches!` and `format!`",
    );
}
