//! The patterns of `branches`, `tags` and `paths`.

use std::str::Chars;

use regex::RegexSet;

/// The most bytes of all patterns of one filter together.
pub const MAX_PATTERN_BYTES: usize = 32 << 10;

/// An ordered list of patterns, of which those that start with `!` exclude.
#[derive(Clone, Debug)]
pub struct Filter {
    patterns: RegexSet,
    is_negative: Vec<bool>,
    is_ignore: bool,
}

impl Filter {
    /// Compiles the patterns of a key such as `branches`, or with `is_ignore` of `branches-ignore`.
    pub fn new(patterns: &[String], is_ignore: bool) -> Result<Self, String> {
        if patterns.iter().map(String::len).sum::<usize>() > MAX_PATTERN_BYTES {
            return Err(format!(
                "the patterns are longer than {MAX_PATTERN_BYTES} bytes together"
            ));
        }
        let translated = patterns.iter().map(|pattern| {
            translate(pattern.strip_prefix('!').unwrap_or(pattern))
                .map_err(|cause| format!("invalid pattern `{pattern:.200}`: {cause}"))
        });
        let translated = translated.collect::<Result<Vec<_>, _>>()?;
        Ok(Self {
            patterns: RegexSet::new(translated).map_err(|_| "the patterns are too complex")?,
            is_negative: patterns.iter().map(|p| p.starts_with('!')).collect(),
            is_ignore,
        })
    }

    /// Returns whether a branch, a tag or one changed path passes the filter. The last pattern that
    /// matches decides.
    pub fn accepts(&self, name: &str) -> bool {
        let last = self.patterns.matches(name).into_iter().next_back();
        last.is_some_and(|index| !self.is_negative[index]) != self.is_ignore
    }
}

/// Translates a pattern to a regular expression, which is matched without backtracking.
fn translate(pattern: &str) -> Result<String, &'static str> {
    if pattern.is_empty() {
        return Err("it is empty");
    }
    let mut regex = String::from("(?s)^");
    let mut chars = pattern.chars();
    let (mut can_repeat, mut starts_component) = (false, true);
    while let Some(mut c) = chars.next() {
        match c {
            '*' if starts_component && chars.as_str().starts_with("*/") => {
                // `**/` also matches no directory at all.
                regex.push_str("(?:.*/|)");
                chars.nth(1);
                c = '/';
            }
            '*' if chars.as_str().starts_with('*') => {
                regex.push_str(".*");
                chars.next();
            }
            '*' => regex.push_str("[^/]*"),
            '?' | '+' if can_repeat => regex.push(c),
            '?' | '+' => {
                return Err("`?` and `+` repeat a character; write `\\?` or `\\+` to match them");
            }
            '[' => regex += &translate_class(&mut chars)?,
            '\\' => regex += &literal(chars.next().ok_or("it ends with `\\`")?),
            _ => regex += &literal(c),
        }
        (can_repeat, starts_component) = (!matches!(c, '*' | '?' | '+'), c == '/');
    }
    Ok(regex + "$")
}

/// Translates the characters and ranges that follow `[`.
fn translate_class(chars: &mut Chars<'_>) -> Result<String, &'static str> {
    const UNCLOSED: &str = "`[` has no matching `]`";
    let mut class = String::new();
    loop {
        let first = match chars.next().ok_or(UNCLOSED)? {
            ']' if class.is_empty() => return Err("`[]` lists no character"),
            ']' => return Ok(format!("[{class}]")),
            '\\' => chars.next().ok_or(UNCLOSED)?,
            c => c,
        };
        class += &literal(first);
        if chars.as_str().starts_with('-') && !chars.as_str().starts_with("-]") {
            let last = chars.nth(1).ok_or(UNCLOSED)?;
            if first > last || !first.is_ascii_alphanumeric() || !last.is_ascii_alphanumeric() {
                return Err("a range must be in ascending order and of letters or digits");
            }
            class.extend(['-', last]);
        }
    }
}

fn literal(c: char) -> String {
    regex::escape(c.encode_utf8(&mut [0; 4]))
}
