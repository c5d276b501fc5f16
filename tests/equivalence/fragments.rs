//! Reads the fragments that programs are composed of. `README.md` describes their format.

use std::sync::LazyLock;

/// The statements that turn one stream of rows into another, or the rows of a table of substitutions.
pub struct Fragment {
    /// `start`, `step`, `core`, `end` or `table`.
    pub role: &'static str,
    pub name: &'static str,
    /// The rest of the header: conditions, effects and weight, or the columns of a table.
    pub words: Vec<&'static str>,
    pub lines: Vec<&'static str>,
}

pub static FRAGMENTS: LazyLock<Vec<Fragment>> = LazyLock::new(|| {
    let mut all: Vec<Fragment> = Vec::new();
    for file in ["tables", "transport", "functions", "handlers", "stores", "state", "epochs"] {
        let text = crate::read(&format!("tests/equivalence/fragments/{file}.txt")).leak();
        for line in text.lines().filter(|line| !line.is_empty() && !line.starts_with("//")) {
            match line.split(' ').collect::<Vec<_>>()[..] {
                ["==", role, name, ref words @ ..] => {
                    assert!(all.iter().all(|other| other.name != name), "two fragments are named {name}");
                    all.push(Fragment { role, name, words: words.to_vec(), lines: Vec::new() });
                }
                _ => all.last_mut().expect("a header comes first").lines.push(line),
            }
        }
    }
    all
});

impl Fragment {
    /// Returns the words of the header that begin with `sign`, without it.
    pub fn marked(&self, sign: char) -> impl Iterator<Item = &'static str> {
        self.words.iter().filter_map(move |word| word.strip_prefix(sign))
    }

    pub fn applies(&self, has: impl Fn(&str) -> bool) -> bool {
        let mut needed = self.words.iter().filter(|word| word.starts_with(char::is_lowercase));
        needed.all(|word| has(word)) && !self.marked('!').any(has)
    }

    pub fn weight(&self) -> u64 {
        self.marked('*').next().map_or(1, |weight| weight.parse().expect("a weight is a number"))
    }
}
