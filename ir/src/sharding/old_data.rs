//! The code that release 0.1.7 has generated for `until`. It is never compiled.
//!
//! The snapshots of that release identify a state only by a hash of the code that leads to it. That hash is computed from an expansion
//! with this code, so **its tokens must never change**.

/// The state of the `scan`: the watermark, and an entry for each position and key.
const STATE: &str = "&mut (Option<P>, std::collections::BTreeMap<(P, K), V>)";
pub(super) const INIT: &str = "|| (None, std::collections::BTreeMap::new())";

pub(super) fn functions() -> [String; 2] {
    [
        format!(
            "fn suki_free<P: Ord, K: Ord, V>((low, entries): {STATE}, watermark: Option<P>) {{
                *low = low.take().max(watermark);
                while entries.first_key_value().is_some_and(|((position, _), _)| Some(position) < low.as_ref()) {{
                    entries.pop_first();
                }}
            }}"
        ),
        format!(
            "fn suki_entry<P: Ord, K: Ord, V: Default>((low, entries): {STATE}, position: P, key: K) -> Option<&mut V> {{
                if Some(&position) < low.as_ref() {{ None }} else {{ Some(entries.entry((position, key)).or_default()) }}
            }}"
        ),
    ]
}

pub(super) fn count_votes(key: &str, position: &str, members: u32) -> String {
    let entry = entry(position);
    format!(
        "|suki_state, (suki_vote, suki_watermark), suki_out| {{
            suki_free(suki_state, suki_watermark);
            if let Some((suki_member, suki_vote)) = suki_vote {{
                let suki_key = {key};
                if let Some(suki_voters) = {entry} {{
                    if std::collections::BTreeSet::insert(suki_voters, suki_member) && suki_voters.len() == {members} {{
                        suki_out.push(suki_key);
                    }}
                }}
            }}
        }}"
    )
}

pub(super) fn match_pairs(position: &str) -> String {
    let entry = entry(position);
    let side = |own: &str, other: &str, pair: &str| {
        format!(
            "if let Some((suki_key, suki_own)) = suki_{own} {{
                let suki_sides: Option<&mut (Vec<_>, Vec<_>)> = {entry};
                if let Some((suki_lefts, suki_rights)) = suki_sides {{
                    for suki_other in suki_{other}s.iter() {{ suki_out.push((Clone::clone(&suki_key), {pair})); }}
                    suki_{own}s.push(suki_own);
                }}
            }}"
        )
    };
    let left = side("left", "right", "(Clone::clone(&suki_own), Clone::clone(suki_other))");
    let right = side("right", "left", "(Clone::clone(suki_other), Clone::clone(&suki_own))");
    format!(
        "|suki_state, (suki_left, suki_right, suki_watermark), suki_out| {{ suki_free(suki_state, suki_watermark); {left} {right} }}"
    )
}

/// Returns the expression that finds the entry of `suki_key`, which has this `position`.
fn entry(position: &str) -> String {
    format!("suki_entry(suki_state, {position}, Clone::clone(&suki_key))")
}
