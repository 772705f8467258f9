//! The patterns of EditorConfig sections. Unlike git's, they have `**` within a name, and ranges of
//! numbers.

use std::ops::RangeInclusive;

use regex::{Regex, escape};

use crate::limits::SECTION_BYTES;

/// Returns whether a section applies to a path below the directory of its file.
pub(super) fn matches(pattern: &str, path: &str) -> bool {
    if pattern.len() > SECTION_BYTES {
        return false;
    }
    let mut translator = Translator::default();
    // With a slash in front, `**/` also matches no directory.
    let start = if pattern.contains('/') { "" } else { "/**" };
    translator.push(&format!("{start}/{}", pattern.trim_start_matches('/')));
    let Ok(regex) = Regex::new(&format!("(?s)^{}$", translator.regex)) else {
        return false;
    };
    regex.captures(&format!("/{path}")).is_some_and(|captures| {
        let mut numbers = captures.iter().skip(1).zip(&translator.ranges);
        numbers.all(|(found, range)| {
            found.is_none_or(|found| found.as_str().parse().is_ok_and(|it| range.contains(&it)))
        })
    })
}

/// Builds a regular expression with one group for each range of numbers.
#[derive(Default)]
struct Translator {
    regex: String,
    ranges: Vec<RangeInclusive<i64>>,
}

impl Translator {
    fn push(&mut self, mut pattern: &str) {
        while let Some(first) = pattern.chars().next() {
            let rest = &pattern[first.len_utf8()..];
            let special = match first {
                '/' if rest.starts_with("**/") => self.emit("(?:/.*)?", &rest[2..]),
                '*' if rest.starts_with('*') => self.emit(".*", &rest[1..]),
                '*' => self.emit("[^/]*", rest),
                '?' => self.emit("[^/]", rest),
                '[' => self.push_class(rest),
                '{' => self.push_braces(rest),
                '\\' => rest.chars().next().and_then(|escaped| {
                    self.emit(&escape(&escaped.to_string()), &rest[escaped.len_utf8()..])
                }),
                _ => None,
            };
            if special.is_none() {
                self.regex.push_str(&escape(&first.to_string()));
            }
            pattern = special.unwrap_or(rest);
        }
    }

    fn emit<'a>(&mut self, regex: &str, rest: &'a str) -> Option<&'a str> {
        self.regex.push_str(regex);
        Some(rest)
    }

    /// Translates the text after `[`, and returns what follows the class, if it is one.
    fn push_class<'a>(&mut self, text: &'a str) -> Option<&'a str> {
        let (class, rest) = text
            .split_once(']')
            .filter(|(class, _)| !class.contains('/'))?;
        let (negation, class) = class.strip_prefix('!').map_or(("", class), |it| ("^/", it));
        let class = escape(class).replace(r"\-", "-");
        self.emit(&format!("[{negation}{class}]"), rest)
    }

    /// Translates the text after `{`, and returns what follows the choice or range, if it is one.
    fn push_braces<'a>(&mut self, text: &'a str) -> Option<&'a str> {
        let (choices, rest) = split_choices(text)?;
        if let [range] = choices[..] {
            let (low, high) = range.split_once("..")?;
            self.ranges.push(low.parse().ok()?..=high.parse().ok()?);
            return self.emit("(0|-?[1-9][0-9]*)", rest);
        }
        for (index, choice) in choices.into_iter().enumerate() {
            self.regex.push_str(if index == 0 { "(?:" } else { "|" });
            self.push(choice);
        }
        self.emit(")", rest)
    }
}

/// Splits the text after `{` at its own commas, and returns what follows its `}`.
fn split_choices(text: &str) -> Option<(Vec<&str>, &str)> {
    let (mut choices, mut start, mut depth) = (Vec::new(), 0, 0);
    let mut characters = text.char_indices();
    while let Some((at, character)) = characters.next() {
        match character {
            '\\' => drop(characters.next()),
            '{' => depth += 1,
            '}' if depth > 0 => depth -= 1,
            ',' | '}' if depth == 0 => {
                choices.push(&text[start..at]);
                start = at + 1;
                if character == '}' {
                    return Some((choices, &text[start..]));
                }
            }
            _ => {}
        }
    }
    None
}
