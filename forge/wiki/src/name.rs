//! The titles of pages, and their names in files and addresses.
//!
//! GitHub and Gitea both write the spaces of a title as dashes. Gitea also percent-encodes the name,
//! and marks with a final `.-` one whose dashes are real. Both forms are read. New files use Gitea's
//! form, but keep non-ASCII letters readable, which Gitea accepts too.

use std::borrow::Cow;

use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, percent_decode_str, utf8_percent_encode};

use crate::error::WikiError;
use crate::limits::FILE_NAME_BYTES;

const DASH_MARKER: &str = ".-";

/// The extensions of the files that are pages.
const EXTENSIONS: [&str; 5] = ["md", "markdown", "mdown", "mkdn", "mkd"];

/// Names that have a meaning of their own in the wiki's addresses.
const RESERVED: [&str; 4] = ["_pages", "_new", "_edit", "raw"];

const ESCAPED: &AsciiSet = &NON_ALPHANUMERIC
    .remove(b'-')
    .remove(b'.')
    .remove(b'_')
    .remove(b'~')
    .remove(b' ');

/// Validates a title, and returns it without surrounding spaces.
pub(crate) fn check_title(title: &str) -> Result<&str, WikiError> {
    let title = title.trim();
    let problem = if title.is_empty() {
        "a page needs a title"
    } else if title.contains(char::is_control) {
        "a title is one line without control characters"
    } else if title.chars().all(|c| c == '.') || RESERVED.contains(&key(title).as_str()) {
        "this title is reserved; choose another"
    } else if file_name(title).len() > FILE_NAME_BYTES {
        "the title is too long for a file name of 255 bytes"
    } else {
        return Ok(title);
    };
    Err(WikiError::invalid("title", problem))
}

/// Returns the name of the file for a new page.
pub(crate) fn file_name(title: &str) -> String {
    let mut name = String::new();
    for c in mark(title).chars() {
        match c.is_ascii() {
            true => name.extend(utf8_percent_encode(c.encode_utf8(&mut [0; 4]), ESCAPED)),
            false => name.push(c),
        }
    }
    name + ".md"
}

/// Returns the path segment that addresses a page.
pub fn slug(title: &str) -> String {
    let encoded = utf8_percent_encode(&mark(title), ESCAPED).to_string();
    encoded.replace(' ', "%20")
}

fn mark(title: &str) -> String {
    match title.contains('-') || strip_extension(title).is_some() {
        true => format!("{title}{DASH_MARKER}"),
        false => title.replace(' ', "-"),
    }
}

fn unmark(name: &str) -> Cow<'_, str> {
    match name.strip_suffix(DASH_MARKER) {
        Some(name) => name.into(),
        None => name.replace('-', " ").into(),
    }
}

fn strip_extension(name: &str) -> Option<&str> {
    let (stem, extension) = name.rsplit_once('.')?;
    let is_known = EXTENSIONS
        .iter()
        .any(|it| it.eq_ignore_ascii_case(extension));
    (is_known && !stem.is_empty()).then_some(stem)
}

/// Returns the title of the page in a file, or `None` if the file is not a page.
pub fn title_of_file(path: &str) -> Option<String> {
    let name = unmark(strip_extension(path.rsplit('/').next()?)?);
    let decoded = percent_decode_str(&name).decode_utf8();
    let title = decoded.map_or_else(|_| name.to_string(), Cow::into_owned);
    (!title.trim().is_empty()).then_some(title)
}

/// Returns the title that a decoded path segment stands for.
pub(crate) fn title_of_slug(slug: &str) -> String {
    unmark(strip_extension(slug).unwrap_or(slug)).into_owned()
}

/// Returns the form in which titles are compared: letter case, and dashes for spaces, do not count.
/// GitHub stores a real dash as U+2010.
pub(crate) fn key(title: &str) -> String {
    title.trim().to_lowercase().replace(['-', '\u{2010}'], " ")
}

#[cfg(test)]
mod tests {
    use percent_encoding::percent_decode_str;

    use super::{check_title, file_name, key, slug, title_of_file, title_of_slug};

    #[test]
    fn titles_survive_file_names_and_addresses() {
        for (title, file) in [
            ("Home Page", "Home-Page.md"),
            ("100% Free", "100%25-Free.md"),
            ("2000-01-02 meeting", "2000-01-02 meeting.-.md"),
            ("C++/CLI?", "C%2B%2B%2FCLI%3F.md"),
            ("../up", "..%2Fup.md"),
            ("notes.md", "notes.md.-.md"),
            ("Größe 日本", "Größe-日本.md"),
        ] {
            assert_eq!(file_name(title), file);
            assert_eq!(title_of_file(file).as_deref(), Some(title));
            let slug = slug(title);
            assert_eq!(
                title_of_slug(&percent_decode_str(&slug).decode_utf8_lossy()),
                title
            );
        }
    }

    #[test]
    fn files_of_other_forges_are_read() {
        for (file, title) in [
            ("guides/C++-tips.markdown", "C++ tips"),
            ("50%-off.MD", "50% off"),
            ("Gr%C3%B6%C3%9Fe.md", "Größe"),
        ] {
            assert_eq!(title_of_file(file).as_deref(), Some(title));
        }
        assert_eq!(title_of_file("logo.png"), None);
        assert_eq!(key("How\u{2010}To Use"), key("how-to-use"));
    }

    #[test]
    fn unusable_titles_are_refused() {
        for title in [" ", "..", "RAW", "_pages", "a\0b", "a\nb", &"x".repeat(253)] {
            assert!(check_title(title).is_err(), "{title:?}");
        }
        assert_eq!(check_title(" _Sidebar ").unwrap(), "_Sidebar");
    }
}
