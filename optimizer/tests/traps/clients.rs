//! Plans must not require changes to clients.

use super::Trap;
use crate::support::world::{World, root};
use suki_rewrites::language::Implementation;
use suki_rewrites::language::condition::Condition;

const TEXT: &str = r#"
    process server; external clients;
    #[fixed_address] let x = clients.input::<u64>("in").send(server);
    let keyed = x.key_by(|(_, n)| *n).arrival_order()
        .scan(|| 0u64, |count, (client, _), out| { *count += 1; out.push((client, *count)); });
    clients.output("out", keyed.values());
"#;

/// Whether some client sends to a helper at once.
fn sends_to_helper(world: &World) -> bool {
    world.choices_of("x").iter().any(|(site, choice)| !root(site) && matches!(choice.means, Implementation::Enter(_)))
}

pub fn traps() -> Vec<Trap> {
    vec![Trap {
        name: "clients that know a location by its address send to its helpers",
        text: TEXT,
        conditions: &[Condition::ClientsDoNotChange],
        wrong: sends_to_helper,
    }]
}

#[test]
fn an_input_without_a_fixed_address_goes_directly_to_helpers() {
    assert!(sends_to_helper(&World::of(&TEXT.replace("#[fixed_address] ", ""), &[])));
}
