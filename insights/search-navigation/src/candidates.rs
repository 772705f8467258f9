//! Chooses the files to parse, and their order, without parsing them.

use std::cmp::Reverse;

use frontend_code_ui::parent;
use frontend_content::decode_path;
use git_id::ObjectId;
use git_pack::ReadError;
use git_services::Services;
use regex::bytes::Regex;
use search_symbols::is_same_family;

use crate::limits::MAX_TREE_ENTRIES;

/// The directories whose files come last.
const SECONDARY_DIRECTORIES: [&str; 8] = [
    "__tests__",
    "dist",
    "node_modules",
    "test",
    "testdata",
    "tests",
    "third_party",
    "vendor",
];

/// The words after which a name is usually declared.
const DECLARING_WORDS: [&str; 21] = [
    "class",
    "const",
    "def",
    "enum",
    "fn",
    "func",
    "function",
    "interface",
    "let",
    "macro_rules!",
    "mod",
    "namespace",
    "record",
    "static",
    "struct",
    "trait",
    "type",
    "var",
    "void",
    "case",
    "union",
];

/// The most bytes before a name that are examined.
const PREFIX_BYTES: usize = 200;

/// Lists the other files in the language of `origin`, nearest first, and whether the list is cut.
pub(crate) fn list(
    services: &dyn Services,
    tree: &ObjectId,
    origin: &str,
) -> Result<(Vec<(String, ObjectId)>, bool), ReadError> {
    let listing = services.list_tree(tree, true, MAX_TREE_ENTRIES)?;
    let mut files: Vec<_> = listing
        .entries
        .iter()
        .filter(|entry| {
            entry.mode.is_file() && is_same_family(&String::from_utf8_lossy(&entry.path), origin)
        })
        .map(|entry| (decode_path(&entry.path), entry.id))
        .filter(|(path, _)| path != origin)
        .collect();
    files.sort_by_cached_key(|(path, _)| distance(origin, path));
    Ok((files, listing.more))
}

/// Orders a file by the directories that it shares with `origin`. Tests and vendored code come last.
fn distance(origin: &str, path: &str) -> (bool, bool, Reverse<usize>) {
    let (from, to) = (parent(origin), parent(path));
    let pairs = from.split('/').zip(to.split('/'));
    let shared = pairs.take_while(|(one, other)| one == other).count();
    let mut rest = to.split('/').skip(shared);
    let is_secondary = rest.any(|name| SECONDARY_DIRECTORIES.contains(&name));
    (from != to, is_secondary, Reverse(shared))
}

/// How a file mentions a name, judged by its text alone.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Mention {
    Use,
    /// It looks like a declaration, so the file is parsed even when there are enough references.
    Declaration,
}

/// Finds a name as a whole word.
pub(crate) struct Word(Regex);

impl Word {
    pub(crate) fn new(name: &str) -> Result<Self, regex::Error> {
        Regex::new(&regex::escape(name)).map(Self)
    }

    /// Returns the strongest mention in a text.
    pub(crate) fn mention(&self, text: &[u8]) -> Option<Mention> {
        let is_word =
            |byte: Option<&u8>| byte.is_some_and(|it| it.is_ascii_alphanumeric() || *it == b'_');
        let mention = |found: regex::bytes::Match<'_>| {
            let (before, after) = (&text[..found.start()], &text[found.end()..]);
            if is_word(before.last()) || is_word(after.first()) {
                return None;
            }
            let before = &before[before.len().saturating_sub(PREFIX_BYTES)..];
            let line = before.rsplit(|byte| *byte == b'\n').next()?;
            Some(
                match looks_declared(&String::from_utf8_lossy(line), after) {
                    true => Mention::Declaration,
                    false => Mention::Use,
                },
            )
        };
        self.0.find_iter(text).filter_map(mention).max()
    }
}

/// Guesses from the start of its line and the text after it whether a name is declared.
fn looks_declared(before: &str, after: &[u8]) -> bool {
    let mut words = before.split_whitespace();
    let Some(first) = words.next() else {
        // A member, a variant or a constant may start its line, but so does a call.
        let rest = after
            .split(|byte| *byte == b'\n')
            .next()
            .unwrap_or_default();
        let is_call = rest.starts_with(b"(") && !rest.trim_ascii_end().ends_with(b"{");
        return !is_call && !rest.starts_with(b".");
    };
    let last = words.next_back().unwrap_or(first);
    let has_modifier = matches!(
        first,
        "abstract"
            | "async"
            | "final"
            | "func"
            | "internal"
            | "private"
            | "protected"
            | "pub"
            | "public"
            | "static"
    );
    DECLARING_WORDS.contains(&last)
        || last.ends_with("prototype.")
        || last.ends_with("exports.")
        || (has_modifier
            && !before.contains('=')
            && (!before.contains('(') || (first == "func" && last.ends_with(')'))))
}
