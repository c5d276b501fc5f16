//! The input files. They are the same in every run.

use crate::USAGE;
use fastrand::Rng;
use std::fs::File;
use std::io::{self, BufWriter, Write};

const SEED: u64 = 1;

type Generator = fn(&mut Rng, &mut dyn Write) -> io::Result<()>;

/// Writes the file of an input to the working directory.
pub fn write(input: &str) -> Result<(), String> {
    let (name, generator): (_, Generator) = match input {
        "words" => ("words.txt", words),
        "keys" => ("keys.jsonl", keys),
        "graph" => ("edges.csv", graph::<1_000_000>),
        "links" => ("edges.csv", graph::<200_000>),
        "path" => ("edges.csv", path),
        _ => return Err(USAGE.into()),
    };
    let written = File::create(name).map(BufWriter::new).and_then(|mut file| {
        generator(&mut Rng::with_seed(SEED), &mut file)?;
        file.flush()
    });
    written.map_err(|error| format!("cannot write {name}: {error}"))
}

/// Writes a million lines of ten words. They are drawn from 50,000 random words of 3 to 9 letters, with weights of 1 / rank.
fn words(rng: &mut Rng, out: &mut dyn Write) -> io::Result<()> {
    let (mut vocabulary, mut total) = (Vec::new(), 0.0);
    for rank in 1..=50_000 {
        total += 1.0 / f64::from(rank);
        vocabulary.push((total, (0..rng.u32(3..=9)).map(|_| rng.lowercase()).collect::<String>()));
    }
    for _ in 0..1_000_000 {
        let line: [&str; 10] = std::array::from_fn(|_| {
            let drawn = rng.f64() * total;
            vocabulary[vocabulary.partition_point(|(sum, _)| *sum < drawn)].1.as_str()
        });
        writeln!(out, "{}", line.join(" "))?;
    }
    Ok(())
}

/// Writes 500,000 numbers, from each of which the programs derive 100 keys.
fn keys(rng: &mut Rng, out: &mut dyn Write) -> io::Result<()> {
    (0..500_000).try_for_each(|_| writeln!(out, "{}", rng.u32(..)))
}

/// Writes ten random edges for each node.
fn graph<const NODES: u32>(rng: &mut Rng, out: &mut dyn Write) -> io::Result<()> {
    (0..10 * NODES).try_for_each(|_| writeln!(out, "{},{}", rng.u32(..NODES), rng.u32(..NODES)))
}

/// Writes a path of 10,000 edges, on which a search finds one node in each round.
fn path(_: &mut Rng, out: &mut dyn Write) -> io::Result<()> {
    (0..10_000).try_for_each(|from| writeln!(out, "{from},{}", from + 1))
}
