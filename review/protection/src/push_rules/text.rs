//! Patterns for messages, addresses and the names of refs.

use regex::Regex;
use serde::Deserialize;
use serde_json::Value;

use super::offence::shorten;
use super::parse::invalid;
use crate::ProtectionError;
use crate::limits::{COMPILED_PATTERN_BYTES, TEXT_PATTERN_CHARS};
use crate::pattern::compile_regex;
use crate::ruleset::read;

#[derive(Clone, Copy, Debug, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Operator {
    StartsWith,
    EndsWith,
    Contains,
    Regex,
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct Given {
    /// The rule in its author's words.
    #[serde(default)]
    name: String,
    #[serde(default)]
    negate: bool,
    operator: Operator,
    pattern: String,
}

/// What a text must match, or must not.
#[derive(Debug)]
pub(super) struct TextPattern {
    given: Given,
    regex: Regex,
}

impl TextPattern {
    pub(super) fn parse(parameters: &Value, ignores_case: bool) -> Result<Self, ProtectionError> {
        let given: Given = read("rules", parameters)?;
        if !(1..=TEXT_PATTERN_CHARS).contains(&given.pattern.chars().count()) {
            return Err(invalid(format!(
                "a pattern has 1 to {TEXT_PATTERN_CHARS} characters"
            )));
        }
        let literal = regex::escape(&given.pattern);
        let expression = match given.operator {
            Operator::StartsWith => format!("^{literal}"),
            Operator::EndsWith => format!("{literal}$"),
            Operator::Contains => literal,
            Operator::Regex => from_re2(&given.pattern),
        };
        let flags = if ignores_case { "(?i)" } else { "" };
        let regex = compile_regex(&format!("{flags}{expression}"), COMPILED_PATTERN_BYTES);
        let regex = regex.map_err(invalid)?;
        Ok(Self { given, regex })
    }

    pub(super) fn allows(&self, text: &str) -> bool {
        self.regex.is_match(text) != self.given.negate
    }

    /// Returns whether it says what a text must be, and not what it must not be.
    pub(super) fn is_required(&self) -> bool {
        !self.given.negate
    }

    /// Describes it as an infinitive, such as `to start with "v"`.
    pub(super) fn describe(&self) -> String {
        let Given {
            name,
            negate,
            operator,
            pattern,
        } = &self.given;
        let verb = match operator {
            Operator::StartsWith => "start with",
            Operator::EndsWith => "end with",
            Operator::Contains => "contain",
            Operator::Regex => "match",
        };
        let not = if *negate { "not " } else { "" };
        match name.trim() {
            "" => format!("{not}to {verb} \"{pattern}\""),
            name => format!("{not}to {verb} \"{pattern}\" [{}]", shorten(name)),
        }
    }
}

/// Translates what RE2, the syntax of GitHub's patterns, reads differently from the `regex` crate. Its `\d`, `\s`, `\w` and
/// `\b` are ASCII, which also compiles to a small fraction of the size. It has no nested classes and no set operations.
fn from_re2(pattern: &str) -> String {
    let (mut expression, mut rest, mut is_in_class) = (String::new(), pattern, false);
    while let Some(letter) = rest.chars().next() {
        rest = &rest[letter.len_utf8()..];
        match letter {
            '\\' => expression += &translate_escape(&mut rest),
            '[' if !is_in_class => {
                // A bracket at the start is a member.
                let start = ["^]", "]"].into_iter().find(|it| rest.starts_with(it));
                let (start, after) = rest.split_at(start.map_or(0, str::len));
                expression.extend(["[", start]);
                (rest, is_in_class) = (after, true);
            }
            '[' if rest.starts_with(':') && rest.contains(":]") => {
                let (name, after) = rest.split_once(":]").unwrap_or_default();
                expression.extend(["[", name, ":]"]);
                rest = after;
            }
            '[' | '&' | '~' if is_in_class => expression.extend(['\\', letter]),
            _ => {
                is_in_class &= letter != ']';
                expression.push(letter);
            }
        }
    }
    expression
}

/// Translates and consumes what follows a backslash.
fn translate_escape(rest: &mut &str) -> String {
    let Some(letter) = rest.chars().next() else {
        return "\\".to_owned();
    };
    *rest = &rest[letter.len_utf8()..];
    let not = if letter.is_ascii_uppercase() { "^" } else { "" };
    match letter {
        'd' | 'D' => format!("[{not}0-9]"),
        's' | 'S' => format!(r"[{not}\t\n\f\r\x20]"),
        'w' | 'W' => format!("[{not}0-9A-Za-z_]"),
        'b' | 'B' => format!(r"(?-u:\{letter})"),
        '<' | '>' => letter.to_string(),
        'Q' => {
            let whole = *rest;
            let (literal, after) = whole.split_once(r"\E").unwrap_or((whole, ""));
            *rest = after;
            regex::escape(literal)
        }
        _ => format!("\\{letter}"),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::TextPattern;

    #[test]
    fn patterns_match_as_in_re2() {
        for (operator, pattern, matching, other) in [
            ("starts_with", "a.", "a.b", "ab a."),
            ("ends_with", "(1)", "x (1)", "(1)\nx"),
            ("contains", "Fix", "a\nFix b", "fix"),
            ("regex", r"^ABC", "ABC\nx", "x\nABC"),
            (
                "regex",
                r"(?m)^Fixes: \#\d+$",
                "a\nFixes: #1\nb",
                "Fixes: #٣",
            ),
            ("regex", r"(?m)\A.{1,5}$", "größe\nlong body", "longer"),
            ("regex", r"^[\w.-]{1,200}\s\S+$", "a.b-c ü", "ä b"),
            ("regex", r"\bAPP-\d\b", "修正APP-1", "XAPP-1"),
            ("regex", r"^[[(]\<a\>[])&&]$", "[<a>]", "[a]"),
            ("regex", r"^[^][:digit:]]\Q.*\E$", "a.*", "1.*"),
        ] {
            for negate in [false, true] {
                let given = json!({ "operator": operator, "pattern": pattern, "negate": negate });
                let it = TextPattern::parse(&given, false).unwrap();
                assert_eq!(
                    [it.allows(matching), it.allows(other)],
                    [!negate, negate],
                    "{pattern}"
                );
            }
        }
    }
}
