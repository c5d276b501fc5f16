//! Reading a program with its files: its syntax by `text`, what follows from it by `check`.

use crate::check::{implicitly_lossy_hop, infer_whole, is_own_growth, without_acceptances};
use crate::positions::written_out;
use crate::sharding::Edition;
use crate::shards::Function;
use crate::source::Sources;
pub(crate) mod old_data;

use crate::text::{self, Load, Read};
use crate::{Diagnostic, Program, Stream, sharding};

/// A program with everything that is known of it.
#[derive(Clone, Debug)]
pub struct Reading {
    /// The program; it has its docs and Rust items only when a text has errors.
    pub program: Program,
    /// The stream that each operator yields; to be relied on when no diagnostic is an error.
    pub streams: Vec<Stream>,
    /// All that is wrong or doubtful, in textual order.
    pub diagnostics: Vec<Diagnostic>,
    /// The texts that places are in.
    pub sources: Sources,
}

/// Reads a program with the files that it uses, and checks it: statements that are broken are reported, and all
/// others are checked nevertheless.
///
/// `load` gives the text of a file by its name, which is relative to where `name` is, or says why it cannot.
///
/// ```
/// let cell = "flow twice(x) { x.map(|(client, n)| (client, 2 * n)) }";
/// let text = "use \"cells/twice.ir\"; process leader; external clients;
///     let doubled = clients.input::<u64>(\"in\").send(leader).twice();
///     clients.output(\"out\", doubled);";
/// let mut load = |name: &str| match name {
///     "examples/cells/twice.ir" => Ok(cell.to_string()),
///     _ => Err("not found".to_string()),
/// };
/// let reading = suki_ir::read("examples/doubling.ir", text, &mut load);
/// assert!(reading.diagnostics.is_empty());
/// assert_eq!(reading.program.operators.len(), 4);
/// ```
pub fn read(name: &str, text: &str, load: &mut Load) -> Reading {
    read_sources(Sources::of(name, text), load)
}

/// Reads a program as [`read`] does, but as if its shards had the option `remainder`, because its data has that function.
pub fn read_with_remainders(name: &str, text: &str, load: &mut Load) -> Reading {
    let mut sources = Sources::of(name, text);
    sources.has_remainders = true;
    read_sources(sources, load)
}

fn read_sources(sources: Sources, load: &mut Load) -> Reading {
    // A predicted loss becomes an error last, because the program must be complete despite it.
    let reading = checked(sources, load);
    Reading { diagnostics: reading.diagnostics.into_iter().map(Diagnostic::refusing_loss).collect(), ..reading }
}

fn checked(mut sources: Sources, load: &mut Load) -> Reading {
    let Read { program, mut diagnostics, lacks_names, mut shards, notes } = text::parsed(&mut sources, load);
    if sources.has_remainders {
        shards.iter_mut().for_each(|declaration| declaration.function = Function::Remainder);
    }
    let (streams, found) = infer_whole(&program);
    let is_partial = diagnostics.iter().any(Diagnostic::is_error);
    // Of a program with holes nothing can be said that depends on all of it.
    let follows = |found: &Diagnostic| is_partial && (!found.is_error() || found.code.is_of_the_whole());
    let placed = |found| sources.at_use(text::narrowed(sources.resolved(found), &sources));
    let is_in_library = |found: &Diagnostic| sources.is_library(sources.resolved(found.clone()).span);
    let is_tolerated =
        |found: &Diagnostic| implicitly_lossy_hop(&program, found).is_some_and(|hop| sources.tolerates_rejoin(hop));
    let is_hidden = |found: &Diagnostic| {
        follows(found) || is_own_growth(&program, found) && is_in_library(found) || is_tolerated(found)
    };
    diagnostics.extend(found.iter().filter(|found| !is_hidden(found)).cloned().map(placed));
    if !shards.is_empty() && !diagnostics.iter().any(Diagnostic::is_error) {
        // Facts affect the names in an expansion, and stored data depends on those.
        let expand = |edition| sharding::expand(written_out(without_acceptances(program.clone())), &shards, edition);
        match expand(Edition::Current) {
            Ok(expanded) => {
                let released = (shards[0].function == Function::Remainder).then(|| expand(Edition::Released).ok());
                let expanded = expanded.with_record_of(written_out(program.clone()), notes, released.flatten());
                let (streams, more) = infer_whole(&expanded);
                diagnostics.extend(sharding::errors(&program, &found, more).into_iter().map(placed));
                return Reading { program: expanded, streams, diagnostics, sources };
            }
            Err(error) => diagnostics.push(placed(error)),
        }
    }
    diagnostics.sort_by_key(|diagnostic| (diagnostic.span.start, !diagnostic.is_error()));
    diagnostics
        .dedup_by(|next, first| (next.span, next.code, &next.message) == (first.span, first.code, &first.message));
    let program =
        if is_partial { text::usable(program, &diagnostics) } else { written_out(program).with_facts_at_hops() };
    // Names are added last, so that no diagnostic uses one that the author did not write.
    if lacks_names && !is_partial {
        let program = text::canonicalize(program).with_record(notes);
        return Reading { streams: infer_whole(&program).0, program, diagnostics, sources };
    }
    Reading { program: program.with_record(notes), streams, diagnostics, sources }
}
