//! The statements of generated programs.

/// The elements that a statement accepts: pairs, or pairs with a text.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Width {
    /// Pairs; a text is removed first.
    Pairs,
    /// Both; the result has pairs.
    Reads,
    /// Both; the result has the elements of `X`.
    Passes,
}

/// Whether the stream that a statement makes has an order.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Ordered {
    Never,
    /// As `X` has it.
    Kept,
    Always,
}

/// A kind of statement.
#[derive(Clone, Copy)]
pub struct Row {
    /// The text of the statement. `X`, `Y` are earlier streams, `N` is the new one, `T` a tick at the location of `X`,
    /// `L` that location, `O` another process, `U` a tick there; `#` is the number of the step.
    pub text: &'static str,
    pub width: Width,
    /// Whether `X` must have an order.
    pub needs_order: bool,
    pub ordered: Ordered,
}

const fn pairs(text: &'static str) -> Row {
    Row { text, width: Width::Pairs, needs_order: false, ordered: Ordered::Never }
}

const fn reads(text: &'static str) -> Row {
    Row { width: Width::Reads, ..pairs(text) }
}

const fn passes(text: &'static str) -> Row {
    Row { width: Width::Passes, ..pairs(text) }
}

impl Row {
    const fn needs_order(self) -> Row {
        Row { needs_order: true, ..self }
    }

    const fn keeps_order(self) -> Row {
        Row { ordered: Ordered::Kept, ..self }
    }

    const fn orders(self) -> Row {
        Row { ordered: Ordered::Always, ..self }
    }
}

/// All of them.
pub const ROWS: &[Row] = &[
    reads("N = X.map(|x| (x.1, x.0));").keeps_order(),
    reads("N = X.map(|x| (x.0, (x.1 + 1) % 4));").keeps_order(),
    passes("N = X.filter(|x| x.1 > 0);").keeps_order(),
    reads("N = X.filter_map(|x| (x.0 > 0).then_some((x.1, x.0)));").keeps_order(),
    pairs("N = X.flat_map(|x| vec![x, (x.1, x.0)]);").keeps_order(),
    passes("N = X.union(Y);"),
    passes("N = X.unique();"),
    pairs("N = X.join(Y).map(|x| (x.1.0, x.1.1));"),
    reads("N = X.cross_product(Y).map(|x| (x.0.0, x.1.1));"),
    passes("N = X.send(O);").keeps_order(),
    reads("N = X.broadcast(m).map(|x| (x.0, (x.1 + 1) % 4)).send(O).map(|x| x.1);"),
    passes("N = X.broadcast(m).send(L).quorum(|x| x, 2);"),
    passes("w_# = X.unordered(); #[lossy] let N = w_#.send(O);"),
    passes("N = X.arrival_order();").orders(),
    reads("N = X.HISTORY;").needs_order().keeps_order(),
    reads("N = X.key_by(|x| x.0).arrival_order().HISTORY.values();"),
    reads("N = X.batch(T).persist().count().all_ticks().map(|x| (x, x));").orders(),
    passes("N = X.batch(T).max().all_ticks();").orders(),
    reads("N = X.batch(T).key_by(|x| x.0).fold(|| 0, #[commutative] |sum, x| *sum += x.1).values().all_ticks().map(|x| (x, x));"),
    reads("b_# = X.batch(T); let s_# = Y.count().snapshot(T); let N = b_#.cross_singleton(s_#).map(|x| (x.0.0, *x.1)).all_ticks();").keeps_order(),
    reads("b_# = X.batch(T).all_ticks_atomic(); let s_# = b_#.count().snapshot(T); let N = s_#.all_ticks().map(|x| (x, x));").orders(),
    reads("N = X.batch(T).sort().enumerate().map(|x| (x.0, x.1.1)).all_ticks();").orders(),
    pairs("N = X.union(back_#).send(L); let back_# = N.filter(|x| x.1 < 2).map(|x| (x.0, x.1 + 2)).send(L);"),
    passes("N = X.arrival_order().deal(m).demux(m).send(O).map(|x| x.1);"),
    reads("N = X.map(|x| Max::new(x.1)).merge().snapshot(T).map(|x| (*x.get(), 0)).all_ticks();").orders(),
    passes("N = X.persist_to(\"log_#\").inspect(|x| format!(\"{x:?}\"));").keeps_order(),
    passes("w_# = Y.map(|x| x.0); let N = X.broadcast(m).send(L).quorum(|x| x, 2).until(w_#, |x| x.0);"),
    pairs("w_# = Y.map(|x| x.0); let N = X.join(Y).until(w_#, |x| *x).map(|x| (x.1.0, x.1.1));"),
    pairs("w_# = Y.send(L); let N = X.join(X).until(w_#.map(|x| x.0), |x| *x).map(|x| x.1).union(w_#).arrival_order().HISTORY;").orders(),
    passes("N = X.send(O).union(X.send(O));"),
    reads("N = X.send(O).map(|x| (x.1, x.0)).map(|x| (x.0, (x.1 + 1) % 4));").keeps_order(),
    reads("N = L.interval(1s).map(|_| (7, 7));").orders(),
    reads("N = L.random(1s).map(|x| (x, 1));"),
    reads("N = L.source_iter(|| vec![(1, 2), (2, 1)]);"),
    pairs("p_# = X.persist_to(\"log_#\"); let N = p_#.union(L.recover::<(u64, u64)>(\"log_#\")).unique();"),
    passes("N = X.unordered();"),
    passes("N = X.key_by(|x| x.0).entries().map(|x| x.1);"),
    reads("N = X.key_by(|x| x.1).keys().map(|x| (x, x));"),
    passes("N = X.batch(T).min().all_ticks();"),
    pairs("N = X.batch(T).sort().reduce(|sum, x| *sum = (sum.0, (sum.1 * 3 + x.1) % 7)).all_ticks();"),
    passes("N = X.batch(T).sort().first().all_ticks();"),
    passes("N = X.batch(T).sort().last().all_ticks();"),
    passes("N = X.batch(T).persist().delta().all_ticks();"),
    pairs("b_# = X.batch(T); let k_# = b_#.filter(|x| x.1 > 0).map(|x| x.0); let N = b_#.anti_join(k_#).all_ticks();"),
    pairs("b_# = X.batch(T); let m_# = b_#.filter(|x| x.1 > 0).max(); let N = m_#.unwrap_or(b_#.count().map(|x| (x, x))).all_ticks();"),
    passes("N = X.batch(T).defer_tick().all_ticks();"),
    passes("N = X.batch(T).filter_if_some(T.first_tick()).all_ticks();"),
    passes("b_# = X.batch(T); let m_# = b_#.filter(|x| x.1 > 0).max(); let N = b_#.filter_if_none(m_#).all_ticks();"),
    pairs("a_# = X.batch(T).all_ticks_atomic(); let c_# = a_#.count().snapshot(T); let e_# = a_#.end_atomic(); let N = c_#.all_ticks().map(|x| (x, x)).union(e_#);"),
    pairs("m_#: SetUnion<(u64, u64)> = X.map(|x| SetUnion::from_one(x)); let N = m_#.merge().snapshot(T).map(|x| (x.len() as u64, 0)).all_ticks();"),
    reads("N = X.map(|x| (x.0, x)).join(Y.map(|x| (x.0, x))).map(|x| (x.0, (x.1.0.1, x.1.1.1))).map(|x| x.1);"),
    reads("N = X.map(|x| (x.0, x)).join(Y.map(|x| (x.0, x))).filter(|x| x.1.1.1 > 0).map(|x| (x.1.0.1, x.1.1.1));"),
    passes("N = X.unordered().send(O).unique();"),
    passes("N = X.unique().unique();"),
    reads("N = X.union(Y).map(|x| (x.1, x.0));"),
    passes("N = X.broadcast(m).send(O).filter(|x| x.1.1 > 0).map(|x| x.1);"),
    reads("N = X.broadcast(m).send(O).map(|x| x.1).map(|x| (x.0, (x.1 + 1) % 4));"),
    passes("N = X.broadcast(m).send(O).map(|x| x.1).unique();"),
    passes("N = X.broadcast(m);").keeps_order(),
    reads("N = X.unordered().map(|x| Max::new(x.1)).send(O).merge().snapshot(U).map(|x| (*x.get(), 0)).all_ticks();"),
    reads("N = X.batch(T).map(|x| (x.1, x.0)).max().all_ticks();").orders(),
    passes("N = X.batch(T).filter(|x| x.1 > 0).max().all_ticks();").orders(),
    reads("N = X.batch(T).filter(|x| x.1 > 0).count().all_ticks().map(|x| (x, x));").orders(),
    pairs("c_# = Y.unordered().key_by(|x| x.0).count(); let N = X.unordered().batch(T).join(c_#.snapshot(T).entries()).map(|x| x.1).all_ticks();"),
    pairs("N = X.flat_map(|x| vec![x, (x.1, x.0)]).union(Y).arrival_order().HISTORY;").orders(),
    pairs("N = X.flat_map(|x| vec![x, (x.1, x.0)]).union(Y).key_by(|x| x.0).arrival_order().HISTORY.values();"),
    pairs("N = X.flat_map(|x| vec![x, (x.1, x.0)]).batch(T).count().all_ticks().map(|x| (x, x));").orders(),
    pairs("N = X.union(X.map(|x| (x.1, x.0))).batch(T).max().all_ticks();").orders(),
    pairs("b_# = X.batch(T); let N = b_#.all_ticks().union(b_#.count().all_ticks().map(|x| (x, x))).union(Y).arrival_order().HISTORY;").orders(),
    passes("N = X.arrival_order().ordered_by(|x| x.0);"),
    passes("N = X.interleave(Y);").orders(),
];

/// Abbreviations for scans whose results reveal the order of their input.
pub const SCANS: [(&str, &str); 5] = [
    ("HISTORY", "scan(|| 0u64, |sum, x, out| { *sum = (*sum * 3 + x.1) % 7; out.push((x.0, *sum)); })"),
    (
        "TOTALS",
        "scan(|| std::collections::BTreeMap::<u64, u64>::new(), |sums, x, out| {
            *sums.entry(x.0).or_insert(0) += x.1; out.push((x.0, *sums.entry(x.0).or_insert(0))); })",
    ),
    (
        "TRANSFERS",
        "scan(|| std::collections::BTreeMap::<u64, u64>::new(), |sums, x, out| {
            *sums.entry(x.0).or_insert(0) += 1; let sum = *sums.entry(x.0).or_insert(0);
            *sums.entry(x.1).or_insert(0) += sum; out.push((x.0, sum)); })",
    ),
    ("DIGITS", "scan(|| 0, |acc, x, out| { *acc = *acc * 10 + x; out.push(*acc); })"),
    (
        "DIGITS_BY_PARITY",
        "scan(|| std::collections::BTreeMap::<u64, u64>::new(), |all, x, out| {
            let acc = *all.entry(x % 2).or_insert(0) * 10 + x; *all.entry(x % 2).or_insert(0) = acc; out.push(acc); })",
    ),
];
