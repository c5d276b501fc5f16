//! Word count over lines: mappers split lines into words, a counter keeps a total for each word.

use suki::prelude::*;
const MAPPERS: usize = 3;
const WORDS_PER_LINE: u64 = 5;

#[suki::data]
struct Line { id: u64, text: String }
#[suki::data]
struct Report { id: u64, totals: Vec<(String, u64)> }

/// One word of a line. The line is complete when `of` words have reached the counter.
#[suki::data]
struct Word { line: u64, client: ClientId, position: usize, of: usize, text: String }
#[suki::data]
struct Total { line: u64, client: ClientId, position: usize, of: usize, text: String, total: u64 }

#[suki::cluster(MAPPERS)]
pub struct Mappers;
#[suki::process]
pub struct Counter;
#[suki::external]
pub struct Clients;

/// Word count over lines: mappers split lines into words, a counter keeps a total for each word.
///
/// A client receives the total of each word of its line. The totals include that line.
#[suki::flow]
pub fn word_count(mappers: Mappers, counter: Counter, clients: Clients) {
    #[unique(id)] #[balanced]
    #[bytes(64)]
    let lines = clients.input::<(MemberId<Mappers>, Line)>("lines").demux(mappers);
    #[selectivity(5.0)]                                  // WORDS_PER_LINE
    #[bytes(48)]
    let words = lines.flat_map(|(client, line)| {
        let words: Vec<String> = line.text.split_whitespace().map(str::to_string).collect();
        let of = words.len();
        let word = |(position, text)| Word { line: line.id, client, position, of, text };
        words.into_iter().enumerate().map(word).collect::<Vec<_>>()
    }).send(counter);

    // The `_` declares that the table is meant to grow: it has an entry for every word.
    #[selectivity(1.0)]
    #[bytes(72)]
    let _totals = words.map(|(_, word)| word)
        .key_by(|word| word.text.clone())
        .arrival_order()
        .scan(|| 0u64, |total, word: Word, out: &mut Vec<Total>| {
            let Word { line, client, position, of, text } = word;
            *total += 1;
            out.push(Total { line, client, position, of, text, total: *total });
        })
        .values();

    // A line is done when all of its words have been counted. Its list is then empty again, which frees its key.
    #[selectivity(0.2)]
    #[bytes(128)]
    let reports = _totals.key_by(|total| total.line)
        .arrival_order()
        .scan(|| Vec::<Total>::new(), |counted, total: Total, out: &mut Vec<(ClientId, Report)>| {
            let (id, client, of) = (total.line, total.client, total.of);
            counted.push(total);
            if counted.len() == of {
                counted.sort_by_key(|total| total.position);
                let totals = std::mem::take(counted).into_iter().map(|total| (total.text, total.total)).collect();
                out.push((client, Report { id, totals }));
            }
        })
        .values();
    clients.output("reports", reports);

    clients.drive::<(MemberId<Mappers>, Line)>("lines", |i, rng| {
        let words: Vec<String> = (0..WORDS_PER_LINE).map(|_| format!("word{}", rng.below(1_000))).collect();
        (MemberId::new((i % MAPPERS as u64) as u32), Line { id: i, text: words.join(" ") })
    });
    clients.answer("lines", "reports", |(_, line): &(MemberId<Mappers>, Line), report: &Report| line.id == report.id);
    clients.observe("reports", View::Bag);
}
