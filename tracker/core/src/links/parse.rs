//! Finds mentions, references and commit ids in text.

use std::borrow::Cow;
use std::ops::Range;
use std::sync::LazyLock;

use frontend_markup::markdown::linkable_text;
use regex::{Captures, Regex};

const KEYWORDS: [&str; 9] = [
    "close", "closes", "closed", "fix", "fixes", "fixed", "resolve", "resolves", "resolved",
];

fn compile(pattern: &str) -> Regex {
    Regex::new(pattern).expect("a valid pattern")
}

static WORD: LazyLock<Regex> = LazyLock::new(|| {
    compile(
        r"(?x-u)
        @(?<name>\w(?:[\w.-]*\w)?) (?:/(?<team>\w(?:[\w.-]*\w)?))?
        | (?:(?<owner>\w[\w.-]*)/(?<repository>[\w.-]+))? \#(?<number>[0-9]{1,10})
        | [0-9a-f]{7,64}",
    )
});

static URL: LazyLock<Regex> = LazyLock::new(|| {
    compile(
        r"(?x-u) (?<link>\]\()? (?<base>https?://[\w.:/\[\]~-]+?)
        /(?<repository>[\w.-]+/[\w.-]+)/(?:issues|pulls|pull)/(?<number>[0-9]{1,10})\b [\w/?=&\#-]*",
    )
});

static UPLOAD: LazyLock<Regex> = LazyLock::new(|| compile("attachments/([0-9a-f-]{36})"));

/// The address of an issue. Names are in lower case.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Address {
    /// The owner and the name of its repository, unless that is the text's own.
    pub(super) repository: Option<(String, String)>,
    pub(super) number: u64,
}

/// A word that may name something. Names are in lower case.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Word {
    Account(String),
    Team { organization: String, name: String },
    Issue { address: Address, closes: bool },
    Commit(String),
}

fn is_word_character(c: char) -> bool {
    c.is_ascii_alphanumeric() || c == '_'
}

/// Finds the words of plain text, with their places.
pub(super) fn find_words(text: &str) -> Vec<(Range<usize>, Word)> {
    let word = |found: Captures<'_>| {
        let range = found.get(0)?.range();
        let (before, after) = (&text[..range.start], &text[range.end..]);
        if before.ends_with(|c| is_word_character(c) || c == '/' || c == '&')
            || after.starts_with(is_word_character)
        {
            return None;
        }
        let group = |name| found.name(name).map(|it| it.as_str().to_ascii_lowercase());
        let word = match (group("name"), group("team"), group("number")) {
            (Some(organization), Some(name), _) => Word::Team { organization, name },
            (Some(name), None, _) => Word::Account(name),
            (None, _, Some(number)) => Word::Issue {
                address: Address {
                    repository: group("owner").zip(group("repository")),
                    number: number.parse().ok()?,
                },
                closes: ends_with_keyword(before),
            },
            (None, _, None) => Word::Commit(text[range.clone()].to_owned()),
        };
        Some((range, word))
    };
    WORD.captures_iter(text).filter_map(word).collect()
}

fn ends_with_keyword(text: &str) -> bool {
    let text = text.trim_end_matches([' ', '\t']);
    let text = text.strip_suffix(':').unwrap_or(text);
    let last = text
        .rsplit(|c: char| !c.is_alphanumeric() && c != '-' && c != '_')
        .next()
        .unwrap_or_default();
    KEYWORDS
        .iter()
        .any(|keyword| keyword.eq_ignore_ascii_case(last))
}

/// Rewrites the URLs of issues below any of `bases` as `owner/name#1`, also those that are the target
/// of a Markdown link.
fn shorten_urls<'a>(text: &'a str, bases: &[String]) -> Cow<'a, str> {
    URL.replace_all(text, |found: &Captures<'_>| {
        if !bases
            .iter()
            .any(|base| base.eq_ignore_ascii_case(&found["base"]))
        {
            return found[0].to_owned();
        }
        let start = if found.name("link").is_some() {
            "] "
        } else {
            " "
        };
        format!("{start}{}#{} ", &found["repository"], &found["number"])
    })
}

/// Returns the words of plain text, such as a title or a commit message.
pub(super) fn plain_words(text: &str, bases: &[String]) -> Vec<Word> {
    let words = find_words(&shorten_urls(text, bases));
    words.into_iter().map(|(_, word)| word).collect()
}

/// Returns the words of Markdown that are outside code. It blocks.
pub(super) fn markdown_words(text: &str, bases: &[String]) -> Vec<Word> {
    let text = shorten_urls(text, bases);
    if !WORD.is_match(&text) {
        return Vec::new();
    }
    let runs = linkable_text(&text).unwrap_or_default();
    runs.iter()
        .flat_map(|run| find_words(run))
        .map(|(_, word)| word)
        .collect()
}

/// Returns whether a text may have a mention or a reference.
pub(super) fn may_have_links(text: &str) -> bool {
    text.contains(['@', '#']) || text.contains("://")
}

/// Returns the UUIDs of the attachments that a text links to.
pub(crate) fn linked_uploads(text: &str) -> impl Iterator<Item = String> {
    UPLOAD.captures_iter(text).map(|found| found[1].to_owned())
}

#[cfg(test)]
mod tests {
    use super::{Word, markdown_words};

    fn describe(word: Word) -> String {
        match word {
            Word::Account(name) => format!("@{name}"),
            Word::Team { organization, name } => format!("@{organization}/{name}"),
            Word::Commit(digits) => digits,
            Word::Issue { address, closes } => {
                let repository = address
                    .repository
                    .map(|(owner, name)| format!("{owner}/{name}"));
                format!(
                    "{}#{}{}",
                    repository.unwrap_or_default(),
                    address.number,
                    if closes { "!" } else { "" }
                )
            }
        }
    }

    #[test]
    fn finds_words_outside_code_and_marks_closing_keywords() {
        let cases = [
            ("see #1, (#2) and Alice/My.App#3.", "#1 #2 alice/my.app#3"),
            ("a#1 #2x #12345678901 &amp;#3 a/b/c#4", ""),
            (
                "@Bob. @carol-x, bob@example.org @acme/Core-Team!",
                "@bob @carol-x @acme/core-team",
            ),
            ("请看#7和@bob", "#7 @bob"),
            (
                "`#1 @bob`\n\n```\nfixes #2\n```\n\n    #3\n\n<!-- closes #4 -->\n\n[#5](x)",
                "",
            ),
            (
                "Fixes #1, #2 and CLOSES: a/b#3\r\nresolved #4",
                "#1! #2 a/b#3! #4!",
            ),
            (
                "prefix #1, hot-fix #2, fix `x` #3, to fix\n#4",
                "#1 #2 #3 #4",
            ),
            ("in 1a2b3c4 but not 1a2b3c or 1a2b3c4z", "1a2b3c4"),
            (
                "fixes https://example.org/git/a/b/issues/1#issuecomment-5.",
                "a/b#1!",
            ),
            (
                "[this](https://example.org/git/a/b/pull/2/files) <https://example.org/git/a/b/pulls/3>",
                "a/b#2 a/b#3",
            ),
            (
                "https://example.com/git/a/b/issues/1 `https://example.org/git/a/b/issues/2`",
                "",
            ),
        ];
        for (text, expected) in cases {
            let words = markdown_words(text, &["https://example.org/git".to_owned()]);
            let words: Vec<String> = words.into_iter().map(describe).collect();
            assert_eq!(words.join(" "), expected, "{text}");
        }
    }
}
