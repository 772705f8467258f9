//! Prepares documents and users' queries for the tokenizer.

/// Begins the tokens that are not words. It is removed from all text, so no user can write one.
const MARKER: char = '\u{e000}';
/// The fewest characters of a word that also matches longer words without a `*`.
const PREFIX_CHARS: usize = 3;
/// The most words and phrases of a query. Further ones are ignored.
const TERMS: usize = 32;

/// Returns whether a character belongs to a script that puts no spaces between words.
fn is_unspaced(c: char) -> bool {
    matches!(c,
        '\u{0e00}'..='\u{0eff}' // Thai and Lao
        | '\u{3040}'..='\u{30ff}' // kana
        | '\u{3400}'..='\u{9fff}' | '\u{f900}'..='\u{faff}' | '\u{20000}'..='\u{3ffff}' // Han
        | '\u{ac00}'..='\u{d7af}' // Hangul
        | '\u{ff66}'..='\u{ff9f}' // half-width kana
    )
}

/// Appends text in which each character of an unspaced script is a word. A query for several of them
/// is then a phrase.
fn push_words(output: &mut String, text: &str) {
    for c in text.chars() {
        match c {
            MARKER | '"' | '\0' => output.push(' '),
            c if is_unspaced(c) => output.extend([' ', c, ' ']),
            c => output.push(c),
        }
    }
}

fn scope_token(scope: i64) -> String {
    format!("{MARKER}{:x}", scope.cast_unsigned())
}

/// Returns what is indexed for a document. A marker between texts keeps phrases within one.
pub(crate) fn content(scope: i64, texts: &[String]) -> String {
    let mut content = scope_token(scope);
    for text in texts {
        content.extend([' ', MARKER, ' ']);
        push_words(&mut content, text);
    }
    content
}

/// A search for documents that contain all of some words and phrases, in any case and with or
/// without accents.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Query(Vec<String>);

impl Query {
    /// Parses what a user typed. A phrase is in double quotes. A word also matches longer words if it
    /// ends in `*`, or has three characters and is not a number. Nothing else is syntax.
    pub fn parse(text: &str) -> Self {
        let mut terms = Vec::new();
        for (index, part) in text.split(['"', '“', '”']).enumerate() {
            if index % 2 == 1 {
                terms.extend(term(part, false));
                continue;
            }
            for word in part.split_whitespace() {
                let is_long = word.chars().filter(|c| c.is_alphanumeric()).count() >= PREFIX_CHARS;
                let is_prefix =
                    word.ends_with('*') || (is_long && word.contains(char::is_alphabetic));
                terms.extend(term(word, is_prefix));
            }
        }
        terms.truncate(TERMS);
        Self(terms)
    }

    /// Returns the FTS5 expression, or `None` if there are no words and so no matches.
    pub(crate) fn expression(&self, scope: Option<i64>) -> Option<String> {
        let scope = scope.map(|scope| format!("\"{}\"", scope_token(scope)));
        let terms: Vec<&str> = self.0.iter().chain(&scope).map(String::as_str).collect();
        (!self.0.is_empty()).then(|| terms.join(" AND "))
    }
}

fn term(text: &str, is_prefix: bool) -> Option<String> {
    let mut term = String::from('"');
    push_words(&mut term, text);
    term.push_str(if is_prefix { "\"*" } else { "\"" });
    text.contains(char::is_alphanumeric).then_some(term)
}
