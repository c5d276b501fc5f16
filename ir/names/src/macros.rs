//! The names in the arguments of macros and in format strings.

use crate::walk::Walker;
use crate::{Event, Kind, Namespace, Role};
use proc_macro2::{Spacing, TokenStream, TokenTree};
use std::collections::BTreeSet;
use syn::ext::IdentExt;
use syn::parse::discouraged::Speculative;
use syn::parse::{ParseStream, Parser};
use syn::visit::Visit;
use syn::{Expr, ExprLit, Ident, Lit, LitStr, Pat, Token};

/// The standard macros that have a format string, by its position among their arguments.
const FORMATTING: [&[&str]; 3] = [
    &[
        "format",
        "format_args",
        "print",
        "println",
        "eprint",
        "eprintln",
        "panic",
        "todo",
        "unimplemented",
        "unreachable",
    ],
    &["write", "writeln", "assert", "debug_assert"],
    &["assert_eq", "assert_ne", "debug_assert_eq", "debug_assert_ne"],
];

/// An argument of a macro, with its label if it is written as `label = value`.
type Argument = (Option<Ident>, Expr);

impl Walker<'_> {
    pub(crate) fn macro_call(&mut self, call: &syn::Macro) {
        let mut names = call.path.segments.iter().map(|segment| segment.ident.to_string());
        let name = names.next_back().unwrap_or_default();
        let is_standard = names.all(|root| ["std", "core", "alloc"].contains(&root.as_str()));
        let format = FORMATTING.iter().position(|macros| macros.contains(&name.as_str()));
        let visited = match (name.as_str(), format) {
            _ if !is_standard => None,
            ("stringify", _) => Some(()),
            ("matches", _) => self.matches(call),
            ("vec" | "dbg" | "concat", _) | (_, Some(_)) => self.expressions(call, format),
            _ => None,
        };
        if visited.is_none() {
            self.event(Event::UnknownMacro(&call.path));
            for token in call.tokens.clone() {
                let Ok(text) = syn::parse2::<LitStr>(token.into()) else { continue };
                placeholders(&text).iter().for_each(|name| self.name(name, Namespace::Value, Role::PossibleFormat));
            }
            self.unknown_tokens(call.tokens.clone(), name == "json");
        }
    }

    /// Visits the format string and the arguments in an attribute of a derive. A name in lower case may be a field there.
    pub(crate) fn message(&mut self, tokens: &TokenStream) {
        let outer = std::mem::replace(&mut self.is_in_macro, true);
        let text = tokens.clone().into_iter().next().and_then(|first| syn::parse2::<LitStr>(first.into()).ok());
        if let Some(text) = text {
            let constants = placeholders(&text).into_iter().filter(crate::is_constant);
            constants.for_each(|name| self.name(&name, Namespace::Value, Role::PossibleFormat));
            self.unknown_tokens(tokens.clone(), false);
        }
        self.is_in_macro = outer;
    }

    fn matches(&mut self, call: &syn::Macro) -> Option<()> {
        let parse = |input: ParseStream| {
            let (value, _) = (input.parse::<Expr>()?, input.parse::<Token![,]>()?);
            let pattern = Pat::parse_multi_with_leading_vert(input)?;
            let guard = input.parse::<Option<Token![if]>>()?.map(|_| input.parse::<Expr>()).transpose()?;
            input.parse::<Option<Token![,]>>()?;
            Ok((value, pattern, guard))
        };
        let (value, pattern, guard) = call.parse_body_with(parse).ok()?;
        self.visit_expr(&value);
        self.bind(&pattern, Kind::Variable, true);
        guard.iter().for_each(|guard| self.visit_expr(guard));
        Some(())
    }

    /// Visits a list of expressions, of which the one at the position `format` may be a format string.
    fn expressions(&mut self, call: &syn::Macro, format: Option<usize>) -> Option<()> {
        let parse = |input: ParseStream| {
            let (mut arguments, mut has_comma): (Vec<Argument>, bool) = (Vec::new(), false);
            while !input.is_empty() {
                let label = format.and_then(|_| label(input, '='));
                arguments.push((label, input.parse()?));
                has_comma = input.parse::<Option<Token![,]>>()?.is_some();
                if !has_comma && !input.is_empty() {
                    input.parse::<Token![;]>()?;
                }
            }
            Ok((arguments, has_comma))
        };
        let (arguments, has_comma) = call.parse_body_with(parse).ok()?;
        arguments.iter().for_each(|(_, value)| self.visit_expr(value));
        if let Some((None, Expr::Lit(ExprLit { lit: Lit::Str(text), .. }))) = format.and_then(|at| arguments.get(at)) {
            let labels: BTreeSet<Ident> =
                arguments.iter().filter_map(|(label, _)| Some(label.as_ref()?.unraw())).collect();
            let role = Role::Format { end: call.delimiter.span().close(), has_comma };
            placeholders(text).difference(&labels).for_each(|name| self.name(name, Namespace::Value, role));
        }
        Some(())
    }

    /// Visits the expressions among tokens of unknown syntax.
    ///
    /// A name before `=` is a label. So is one before `:`, unless the macro has expressions as keys.
    pub(crate) fn unknown_tokens(&mut self, tokens: TokenStream, has_keys: bool) {
        let parse = |input: ParseStream| {
            while !input.is_empty() {
                if label(input, '=').is_some() || !has_keys && label(input, ':').is_some() {
                    continue;
                }
                let ahead = input.fork();
                if let Ok(expression) = ahead.parse::<Expr>() {
                    input.advance_to(&ahead);
                    self.scoped(|walker| walker.visit_expr(&expression));
                    continue;
                }
                match input.parse()? {
                    TokenTree::Group(group) => self.unknown_tokens(group.stream(), has_keys),
                    TokenTree::Ident(name) if syn::parse2::<Ident>(TokenTree::from(name.clone()).into()).is_ok() => {
                        self.name(&name, Namespace::Value, Role::Expression);
                    }
                    // A field, a metavariable or a lifetime.
                    TokenTree::Punct(sign) if ".$'".contains(sign.as_char()) && input.peek(Ident::peek_any) => {
                        input.call(Ident::parse_any)?;
                    }
                    TokenTree::Ident(_) | TokenTree::Punct(_) | TokenTree::Literal(_) => {}
                }
            }
            Ok(())
        };
        // An error can only be a leftover token in an expression that has been visited.
        let _ = parse.parse2(tokens);
    }
}

/// Parses a name that `sign` follows, unless the sign begins `==`, `=>` or `::`.
fn label(input: ParseStream, sign: char) -> Option<Ident> {
    let parsed = input.step(|cursor| {
        let found = cursor.ident().and_then(|(name, rest)| {
            let (punct, rest) = rest.punct()?;
            let is_longer = punct.spacing() == Spacing::Joint
                && rest.punct().is_some_and(|(next, _)| [sign, '>'].contains(&next.as_char()));
            (punct.as_char() == sign && !is_longer).then_some((Some(name), rest))
        });
        Ok(found.unwrap_or((None, *cursor)))
    });
    parsed.ok().flatten()
}

/// Returns the names that a format string uses as a value, width or precision.
fn placeholders(literal: &LitStr) -> BTreeSet<Ident> {
    let text = literal.value().replace("{{", "");
    let is_part = |letter: char| letter.is_alphanumeric() || letter == '_';
    let mut names = Vec::new();
    for (inside, _) in text.split('{').skip(1).filter_map(|piece| piece.split_once('}')) {
        let (value, options) = inside.split_once(':').unwrap_or((inside, ""));
        names.push(value.trim_end());
        // The flag `0` may precede a width.
        let counts = options.rsplit('$').skip(1).filter_map(|before| before.rsplit(|letter| !is_part(letter)).next());
        names.extend(counts.map(|count| count.trim_start_matches('0')));
    }
    let ident = |name: &str| {
        let is_name = name.chars().all(is_part) && !name.starts_with(char::is_numeric);
        let mut ident = Ident::parse_any.parse_str(is_name.then_some(name)?).ok()?;
        ident.set_span(literal.span());
        Some(ident)
    };
    names.into_iter().filter_map(ident).collect()
}
