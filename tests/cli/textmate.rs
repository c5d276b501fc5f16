//! A TextMate grammar as editors read it: the leftmost rule wins, the first one listed among those, the end of what is
//! open before all. Without what our grammar does not use: injections, `while`, captures with patterns of their own.

use fancy_regex::{Captures, Regex};
use serde_json::Value;
use std::cell::RefCell;
use std::collections::HashMap;
use std::rc::Rc;

/// A piece of text with the innermost scope that it has, empty for none.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Token {
    /// The text.
    pub text: String,
    /// The scope, without the language's ending.
    pub scope: String,
}

/// A grammar.
pub struct Grammar {
    root: Value,
    regexes: RefCell<HashMap<String, Rc<Regex>>>,
}

/// A rule that has begun and not ended.
struct Open<'g> {
    rule: &'g Value,
    /// None for the grammar itself.
    end: Option<Rc<Regex>>,
}

impl Grammar {
    /// Reads the JSON of a grammar.
    pub fn new(json: &str) -> Grammar {
        Grammar { root: serde_json::from_str(json).expect("it is JSON"), regexes: RefCell::default() }
    }

    /// The tokens of a text, and how many rules are still open at its end.
    pub fn tokens(&self, text: &str) -> (Vec<Token>, usize) {
        let mut open = vec![Open { rule: &self.root, end: None }];
        let mut tokens = Vec::new();
        text.lines().for_each(|line| self.line(line, &mut open, &mut tokens));
        tokens.retain(|token| !token.text.trim().is_empty());
        (tokens, open.len() - 1)
    }

    fn line<'g>(&'g self, line: &str, open: &mut Vec<Open<'g>>, tokens: &mut Vec<Token>) {
        let mut at = 0;
        loop {
            let top = open.last().expect("the grammar itself never ends");
            let (inside, scope) = (top.rule, scope(top.rule));
            let closing = top.end.as_ref().and_then(|end| captures(end, line, at)).map(|found| (None, found));
            let rules = self.listed(&inside["patterns"]).into_iter().filter_map(|rule| {
                let pattern = rule["match"].as_str().or(rule["begin"].as_str()).expect("it has one of them");
                captures(&self.regex(pattern), line, at).map(|found| (Some(rule), found))
            });
            let first = closing.into_iter().chain(rules).min_by_key(|(_, found)| whole(found).0);
            let Some((rule, found)) = first else {
                push(tokens, &line[at..], scope);
                return;
            };
            let (start, stop) = whole(&found);
            push(tokens, &line[at..start], scope);
            match rule {
                None => {
                    pieces(&found, &inside["endCaptures"], scope, tokens);
                    open.pop();
                }
                Some(rule) if rule["match"].is_string() => {
                    pieces(&found, &rule["captures"], self::scope(rule), tokens);
                    assert!(stop > at || start < stop, "`{}` matches nothing and goes on for ever", rule["match"]);
                }
                Some(rule) => {
                    pieces(&found, &rule["beginCaptures"], self::scope(rule), tokens);
                    let first = found.get(1).map_or("", |group| group.as_str());
                    let end = rule["end"].as_str().expect("what begins has an end").replace("\\1", first);
                    open.push(Open { rule, end: Some(self.regex(&end)) });
                }
            }
            at = stop;
        }
    }

    /// The rules of a list, with those that it includes.
    fn listed<'g>(&'g self, patterns: &'g Value) -> Vec<&'g Value> {
        let mut found = Vec::new();
        for rule in patterns.as_array().into_iter().flatten() {
            match rule["include"].as_str() {
                Some("$self") => found.extend(self.listed(&self.root["patterns"])),
                Some(name) => {
                    let named = &self.root["repository"][&name[1..]];
                    assert!(named.is_object(), "nothing is called {name}");
                    let is_rule = named["match"].is_string() || named["begin"].is_string();
                    found.extend(if is_rule { vec![named] } else { self.listed(&named["patterns"]) });
                }
                None => found.push(rule),
            }
        }
        found
    }

    fn regex(&self, pattern: &str) -> Rc<Regex> {
        let mut regexes = self.regexes.borrow_mut();
        let made = || Rc::new(Regex::new(pattern).unwrap_or_else(|error| panic!("{pattern}: {error}")));
        regexes.entry(pattern.to_string()).or_insert_with(made).clone()
    }
}

fn captures<'t>(regex: &Regex, line: &'t str, at: usize) -> Option<Captures<'t, str>> {
    regex.captures_from_pos(line, at).expect("it needs few steps")
}

fn whole(found: &Captures<'_, str>) -> (usize, usize) {
    found.get(0).map_or((0, 0), |all| (all.start(), all.end()))
}

fn scope(rule: &Value) -> &str {
    rule["name"].as_str().or(rule["contentName"].as_str()).map_or("", |name| name.trim_end_matches(".ir"))
}

/// What a rule has found, by the names of its groups.
fn pieces(found: &Captures<'_, str>, names: &Value, scope: &str, tokens: &mut Vec<Token>) {
    let all = found.get(0).expect("a match has a whole");
    let named = |group: usize| names[group.to_string()]["name"].as_str().map(|name| name.trim_end_matches(".ir"));
    let scope = named(0).unwrap_or(scope);
    let mut at = 0;
    for group in 1..found.len() {
        if let (Some(name), Some(part)) = (named(group), found.get(group)) {
            push(tokens, &all.as_str()[at..part.start() - all.start()], scope);
            push(tokens, part.as_str(), name);
            at = part.end() - all.start();
        }
    }
    push(tokens, &all.as_str()[at..], scope);
}

fn push(tokens: &mut Vec<Token>, text: &str, scope: &str) {
    tokens.push(Token { text: text.to_string(), scope: scope.to_string() });
}
