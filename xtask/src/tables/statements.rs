//! Collects the SQL of a crate, so that a change of it can be noticed.

use std::io;
use std::path::Path;

use super::source::Literal;
use super::{is_checked, read_sources, sql};

/// The words that mark a fragment which names no table.
const KEYWORDS: &str = "AND AS ASC BY CASE COALESCE COUNT DESC EXISTS IN INDEX LIKE LIMIT NULL OR RETURNING SELECT SET VALUES WHERE";

/// Returns the statements and fragments of the crate at `path`, sorted and with single spaces.
pub(crate) fn statements(root: &Path, path: &str) -> io::Result<Vec<String>> {
    let directory = root.join(path).join("src");
    if !is_checked(path) || !directory.is_dir() {
        return Ok(Vec::new());
    }
    let sources = read_sources(&directory)?;
    let names_table = |literal: &Literal| !sql::references(&literal.text).is_empty();
    let with_tables = Vec::from_iter(
        sources
            .iter()
            .filter(|it| it.literals.iter().any(names_table)),
    );
    if with_tables.is_empty() {
        return Ok(Vec::new());
    }
    // A constant that is used beside a statement may be a list of columns or a table's name.
    let is_used = |name: &String| with_tables.iter().any(|it| it.constants.contains(name));
    let is_sql = |it: &&Literal| {
        names_table(it) || is_fragment(&it.text) || it.constant.as_ref().is_some_and(is_used)
    };
    let literals = sources.iter().flat_map(|it| &it.literals).filter(is_sql);
    let mut texts =
        Vec::from_iter(literals.map(|it| Vec::from_iter(it.text.split_whitespace()).join(" ")));
    texts.sort();
    Ok(texts)
}

fn is_fragment(text: &str) -> bool {
    let is_keyword = |word: &&str| {
        word.starts_with(char::is_uppercase) && KEYWORDS.split(' ').any(|it| it == *word)
    };
    [" $", "($", " ?", "(?", " = "]
        .iter()
        .any(|it| text.contains(it))
        || sql::tokens(text).iter().any(is_keyword)
}
