//! The JSON spelling of `#[agree]`: an `fd` whose determinant begins with `*`.

use crate::Fact;

/// The first name in the determinant of an `#[agree]`. It is no field.
const ALL_MEMBERS: &str = "*";

/// Returns a fact as the format has it.
pub(super) fn written(fact: &Fact) -> Fact {
    let Fact::Agree { determinant, dependent } = fact else { return fact.clone() };
    Fact::Fd { determinant: [&[ALL_MEMBERS.to_string()], &determinant[..]].concat(), dependent: dependent.clone() }
}

/// Undoes [`written`].
pub(super) fn read(fact: Fact) -> Fact {
    match fact {
        Fact::Fd { determinant, dependent } if determinant.first().is_some_and(|name| name == ALL_MEMBERS) => {
            Fact::Agree { determinant: determinant[1..].to_vec(), dependent }
        }
        fact => fact,
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn an_agreement_is_an_fd_with_a_star() {
        let program = crate::parse("process p; #[agree(0 -> 1)] let x = p.source_iter(|| [(1, 2)]);").0;
        let text = crate::json::write(&program);
        let document: serde_json::Value = serde_json::from_str(&text).unwrap();
        let expected =
            serde_json::json!([{ "fact": "fd", "value": { "determinant": ["*", "0"], "dependent": ["1"] } }]);
        assert_eq!(document["operators"][0]["facts"], expected);
        assert_eq!(crate::json::read(&text).ok(), Some(program));
    }
}
