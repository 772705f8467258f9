//! The literal attributes and requirements of a `conanfile.py`, which is never run.

use registry_protocol::{Dependency, Details};

use super::reference;

/// The longest expression that is read.
const MAX_EXPRESSION_BYTES: usize = 8 << 10;

/// The most requirements that are read.
const MAX_REQUIREMENTS: usize = 256;

/// Returns the string literals with which an expression starts.
fn strings(text: &str) -> Vec<String> {
    let mut rest = &text[..text.floor_char_boundary(MAX_EXPRESSION_BYTES)];
    let (mut found, mut depth) = (Vec::new(), 0_usize);
    loop {
        let length = match rest.as_bytes() {
            [b'(' | b'[', ..] => {
                depth += 1;
                1
            }
            [b' ' | b'\t' | b',', ..] => 1,
            [b'\n', ..] if depth > 0 => 1,
            [b'\\', b'\n', ..] => 2,
            [b'#', ..] => rest.find('\n').unwrap_or(rest.len()),
            _ => match literal(rest) {
                Some((value, length)) => {
                    found.push(value);
                    length
                }
                None => return found,
            },
        };
        rest = &rest[length..];
    }
}

/// Returns the value and the length of the string literal at the start of a text.
fn literal(text: &str) -> Option<(String, usize)> {
    let quote = ["\"\"\"", "'''", "\"", "'"]
        .into_iter()
        .find(|it| text.starts_with(it))?;
    let (mut chars, mut value) = (text.char_indices().skip(quote.len()), String::new());
    loop {
        match chars.next()? {
            (at, _) if text[at..].starts_with(quote) => return Some((value, at + quote.len())),
            (_, '\\') => value.push(match chars.next()?.1 {
                'n' | 't' | '\n' => ' ',
                escaped => escaped,
            }),
            (_, c) => value.push(c),
        }
    }
}

/// Returns the text after each `word` that starts an indented line.
fn after<'a>(text: &'a str, word: &'a str) -> impl Iterator<Item = &'a str> {
    text.match_indices(word).filter_map(move |(at, _)| {
        let before = text[..at].trim_end_matches([' ', '\t']);
        (before.len() < at && before.ends_with('\n')).then(|| &text[at + word.len()..])
    })
}

fn attribute(text: &str, name: &str) -> Vec<String> {
    let value = after(text, name).find_map(|it| it.trim_start_matches(' ').strip_prefix('='));
    value.map(strings).unwrap_or_default()
}

pub(super) fn details(text: &str) -> Details {
    let description = attribute(text, "description").concat();
    Details {
        description: Vec::from_iter(description.split_whitespace()).join(" "),
        license: attribute(text, "license").join(", "),
        homepage: attribute(text, "homepage").concat(),
        repository_url: attribute(text, "url").concat(),
        keywords: attribute(text, "topics"),
        authors: attribute(text, "author"),
        ..Details::default()
    }
}

pub(super) fn dependencies(text: &str) -> Vec<Dependency> {
    let mut found = Vec::new();
    for (kind, word) in [
        ("runtime", "requires"),
        ("build", "tool_requires"),
        ("build", "python_requires"),
        ("test", "test_requires"),
    ] {
        let call = format!("self.{word}");
        let calls = after(text, &call).take(MAX_REQUIREMENTS).flat_map(strings);
        let all = attribute(text, word).into_iter().chain(calls);
        for required in all.take(MAX_REQUIREMENTS - found.len()) {
            let (name, version) = reference::split(super::version::without_revision(&required));
            if reference::check_name(&name).is_ok() {
                found.push(Dependency {
                    kind: kind.to_owned(),
                    name,
                    requirement: version.to_owned(),
                });
            }
        }
    }
    found
}
