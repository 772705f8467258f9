//! The syntax of a CODEOWNERS file, and matching paths against its patterns.

use crate::limits::CODEOWNERS_PATTERN_BYTES;

const INVALID_OWNER: &str = "Invalid owner";
const INVALID_PATTERN: &str = "Invalid pattern";

/// A problem in one line of a CODEOWNERS file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LineError {
    /// The number of the line, from 1.
    pub line: usize,
    /// The position of the faulty word, from 1.
    pub column: usize,
    /// A short name of the problem, such as `Invalid pattern`.
    pub kind: &'static str,
    /// The suggested correction.
    pub suggestion: String,
    /// The text of the line, shortened if it is long.
    pub source: String,
}

/// A word of a line, with its position from 1.
pub(super) type Word = (usize, String);

/// One line with a pattern.
#[derive(Debug)]
pub(super) struct Rule {
    pub(super) line: usize,
    pub(super) source: String,
    pub(super) pattern: Pattern,
    /// `@user`, `@organization/team` or an email address, in lower case.
    pub(super) owners: Vec<Word>,
}

impl Rule {
    /// Returns the rule of a line that was skipped for a malformed owner. It still claims its files.
    pub(super) fn recover(error: &LineError) -> Option<Self> {
        let mut words = words(&error.source).into_iter();
        let (_, pattern) = words.next().filter(|_| error.kind == INVALID_OWNER)?;
        let mut owners = Vec::from_iter(words.map(|(at, word)| (at, word.to_lowercase())));
        if error.source.chars().count() == CODEOWNERS_PATTERN_BYTES {
            // The text was shortened, so its last word may be the start of another name.
            owners.pop();
            owners.push((error.column, String::new()));
        }
        Some(Self {
            line: error.line,
            source: error.source.clone(),
            pattern: Pattern::parse(&pattern).ok()?,
            owners,
        })
    }

    /// Returns a rule without owners for the files that a line with an invalid pattern may mean. A
    /// negation and a line without owners claim none.
    pub(super) fn for_invalid_pattern(error: &LineError) -> Option<Self> {
        let (_, text) = words(&error.source).into_iter().next()?;
        let may_have_owners =
            error.source.contains('@') || error.source.len() >= CODEOWNERS_PATTERN_BYTES;
        if error.kind != INVALID_PATTERN || text.starts_with('!') || !may_have_owners {
            return None;
        }
        let mut rule = Self::for_all_files();
        rule.line = error.line;
        if text.contains('\\')
            && let Ok(pattern) = Pattern::parse(&text.replace('\\', "/"))
        {
            rule.pattern = pattern;
        }
        Some(rule)
    }

    /// Returns a rule that matches every file and has no owner.
    pub(super) fn for_all_files() -> Self {
        Self {
            line: 1,
            source: String::new(),
            pattern: Pattern(vec![None]),
            owners: Vec::new(),
        }
    }
}

/// Parses a file. A line with an error is skipped.
pub(super) fn parse(text: &str) -> (Vec<Rule>, Vec<LineError>) {
    let (mut rules, mut errors) = (Vec::new(), Vec::new());
    let text = text.replace("\r\n", "\n");
    for (index, text) in text.split(['\n', '\r']).enumerate() {
        let mut words = words(text).into_iter();
        let Some((column, pattern)) = words.next() else {
            continue;
        };
        let owners: Vec<Word> = words.map(|(at, word)| (at, word.to_lowercase())).collect();
        let line = index + 1;
        let source: String = text.chars().take(CODEOWNERS_PATTERN_BYTES).collect();
        let invalid = owners.iter().find(|(_, owner)| !is_owner(owner));
        let (column, kind, suggestion) = match (Pattern::parse(&pattern), invalid) {
            (Err(suggestion), _) => (column, INVALID_PATTERN, suggestion),
            (_, Some((column, _))) => {
                let forms = "write each owner as @user, @organization/team or an email address, \
                             with spaces between them";
                (*column, INVALID_OWNER, forms)
            }
            (Ok(pattern), None) => {
                rules.push(Rule {
                    line,
                    source,
                    pattern,
                    owners,
                });
                continue;
            }
        };
        let suggestion = suggestion.to_owned();
        errors.push(LineError {
            line,
            column,
            kind,
            suggestion,
            source,
        });
    }
    (rules, errors)
}

/// Splits a line at white space that no backslash escapes, up to its comment.
fn words(line: &str) -> Vec<Word> {
    let mut words: Vec<Word> = Vec::new();
    let (mut is_open, mut is_escaped) = (false, false);
    for (index, letter) in line.chars().enumerate() {
        if !is_escaped && (letter.is_whitespace() || letter == '\u{feff}') {
            is_open = false;
            continue;
        }
        match words.last_mut() {
            Some((_, word)) if is_open => word.push(letter),
            _ if letter == '#' => break,
            _ => words.push((index + 1, letter.into())),
        }
        (is_open, is_escaped) = (true, letter == '\\' && !is_escaped);
    }
    words
}

pub(super) fn is_owner(word: &str) -> bool {
    let is_name = |name: &str| {
        let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || b"-_.".contains(&byte);
        !name.is_empty() && name.bytes().all(is_plain)
    };
    match word.split_once('@') {
        Some(("", name)) => name.splitn(2, '/').all(is_name),
        Some((local, domain)) => !local.contains(char::is_control) && is_name(domain),
        None => false,
    }
}

/// A part of a pattern for one name.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Token {
    Letter(char),
    /// `?`
    One,
    /// `*`
    Any,
}

/// A pattern in gitignore's syntax, without negation and ranges. `None` stands for `**`.
#[derive(Debug)]
pub(super) struct Pattern(Vec<Option<Vec<Token>>>);

impl Pattern {
    fn parse(text: &str) -> Result<Self, &'static str> {
        if text.len() > CODEOWNERS_PATTERN_BYTES {
            return Err("shorten the pattern");
        } else if text.starts_with('!') {
            return Err("negation is not supported: add a later line without owners");
        } else if text.starts_with('@') && !text.contains('/') {
            return Err("start the line with a pattern, such as * for all files");
        }
        let text = text
            .strip_prefix('.')
            .filter(|rest| rest.starts_with('/'))
            .unwrap_or(text);
        let mut segments = Vec::new();
        if !text.trim_end_matches('/').contains('/') {
            segments.push(None);
        }
        for name in text.split('/').filter(|name| !name.is_empty()) {
            segments.push(if name == "**" {
                None
            } else {
                Some(tokens(name)?)
            });
        }
        // A directory covers everything below it, except that `dir/*` covers only its own files.
        if text.ends_with('/') || text.ends_with("/**") {
            segments.extend([Some(vec![Token::Any]), None]);
        } else if !text.ends_with("/*") {
            segments.push(None);
        }
        Ok(Self(segments))
    }

    /// Returns whether the pattern covers the file with these path segments.
    pub(super) fn matches(&self, path: &[Vec<char>]) -> bool {
        let is_letter =
            |token: &Token, letter: &char| [Token::One, Token::Letter(*letter)].contains(token);
        wildcard(&self.0, path, Option::is_none, |segment, name| {
            let tokens = segment.as_deref().unwrap_or_default();
            wildcard(tokens, name, |token| *token == Token::Any, is_letter)
        })
    }
}

fn tokens(name: &str) -> Result<Vec<Token>, &'static str> {
    let (mut letters, mut tokens) = (name.chars(), Vec::new());
    while let Some(letter) = letters.next() {
        tokens.push(match letter {
            '*' => Token::Any,
            '?' => Token::One,
            '\\' => match letters.next() {
                Some(escaped) if !escaped.is_alphanumeric() => Token::Letter(escaped),
                _ => return Err("separate directories with /, not with \\"),
            },
            letter => Token::Letter(letter),
        });
    }
    Ok(tokens)
}

/// Matches items against a pattern in which a star stands for any number of them.
fn wildcard<P, T>(
    pattern: &[P],
    items: &[T],
    is_star: impl Fn(&P) -> bool,
    fits: impl Fn(&P, &T) -> bool,
) -> bool {
    let (mut at, mut item, mut retry) = (0, 0, None);
    while item < items.len() {
        match (pattern.get(at), retry) {
            (Some(part), _) if is_star(part) => {
                at += 1;
                retry = Some((at, item));
            }
            (Some(part), _) if fits(part, &items[item]) => (at, item) = (at + 1, item + 1),
            (_, Some((after_star, start))) => {
                (at, item) = (after_star, start + 1);
                retry = Some((at, item));
            }
            (_, None) => return false,
        }
    }
    pattern[at..].iter().all(is_star)
}

#[cfg(test)]
mod tests {
    use super::{Pattern, parse};

    #[test]
    fn patterns_match_as_on_github() {
        for (pattern, matching, other) in [
            ("*", "a b/c", ""),
            ("*.js", "a.js x/y/a.js", "a.json a.JS"),
            (
                "/build/logs/",
                "build/logs/a build/logs/x/a",
                "build/logs x/build/logs/a",
            ),
            ("docs/*", "docs/a.md", "docs/x/a.md x/docs/a.md"),
            ("apps/", "apps/a x/apps/y/a", "apps x/apps"),
            ("**/logs", "logs/a x/y/logs/z/a logs", "catalogs/a"),
            ("./docs", "docs docs/a", "x/docs/a"),
            ("a/**/b?", "a/b1 a/x/y/b2", "a/b a/b12"),
            ("a/**", "a/b a/b/c", "a b/a/c"),
            ("/app/[id]/", "app/[id]/a", "app/i/a"),
            ("\\#a\\*", "#a*", "#ab"),
        ] {
            let parsed = Pattern::parse(pattern).unwrap();
            for (paths, expected) in [(matching, true), (other, false)] {
                for path in paths.split_whitespace() {
                    let names: Vec<_> =
                        path.split('/').map(|name| name.chars().collect()).collect();
                    assert_eq!(parsed.matches(&names), expected, "{pattern} {path}");
                }
            }
        }
    }

    #[test]
    fn bad_lines_are_skipped_and_reported_with_any_line_ending() {
        let text = "# note\n\n\t*\t@Bob\u{a0}a@example.org # why\n!a @bob\nb bob\nmy\\ dir/\n\
                    c @bob, @carol\nd\\e @bob\n@bob\n";
        for ending in ["\n", "\r\n", "\r"] {
            let (rules, errors) = parse(&text.replace('\n', ending));
            let rules: Vec<_> = rules
                .iter()
                .map(|rule| (rule.line, rule.owners.len()))
                .collect();
            assert_eq!(rules, [(3, 2), (6, 0)]);
            let errors: Vec<_> = errors
                .iter()
                .map(|error| (error.line, error.column))
                .collect();
            assert_eq!(errors, [(4, 1), (5, 3), (7, 3), (8, 1), (9, 1)]);
        }
    }
}
