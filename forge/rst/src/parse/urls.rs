//! The destinations of links, and the URLs and mail addresses in plain text.

use std::ops::Range;

use super::inline::{name_length, unescape};
use crate::definitions::{Destination, Name};
use crate::tree::Node;

const SCHEMES: [&str; 6] = [
    "https://", "http://", "ftp://", "ircs://", "irc://", "mailto:",
];

/// Reads the link of a target: a URL, a mail address, or another target as `name_`.
pub(super) fn destination(link: &str) -> Destination {
    if let Some(name) = link.strip_suffix('_') {
        let phrase = name.strip_prefix('`').and_then(|it| it.strip_suffix('`'));
        let is_name =
            name_length(name) == name.len() || (name.contains(' ') && !name.contains('/'));
        if let Some(name) = phrase.or(is_name.then_some(name)) {
            return Destination::Target(Name::new(&unescape(name)));
        }
    }
    let url = unescape(&link.split_whitespace().collect::<String>());
    Destination::Url(match find_address(&url) == Some(0..url.len()) {
        true => format!("mailto:{url}"),
        false => url,
    })
}

fn find_url(word: &str) -> Option<Range<usize>> {
    let is_url = |found: char| found.is_ascii_graphic() && !"<>\"`{}|^".contains(found);
    let find = |scheme: &&str| Some((word.find(scheme)?, scheme.len()));
    let (start, scheme) = SCHEMES.iter().filter_map(find).min()?;
    if word[..start].ends_with(|found: char| found.is_ascii_alphanumeric() || found == '+') {
        return None;
    }
    let rest = &word[start..];
    let url = &rest[..rest.find(|found| !is_url(found)).unwrap_or(rest.len())];
    // Punctuation at the end belongs to the sentence.
    let url =
        url.trim_end_matches(|it: char| !it.is_ascii_alphanumeric() && !"_~*/=+".contains(it));
    let closes = url.contains('(') && !url.contains(')') && rest[url.len()..].starts_with(')');
    (url.len() > scheme).then(|| start..start + url.len() + usize::from(closes))
}

fn find_address(word: &str) -> Option<Range<usize>> {
    let (before, after) = word.split_once('@')?;
    let is_name = |found: char| found.is_ascii_alphanumeric() || "._-+".contains(found);
    let start = before.trim_end_matches(is_name).len();
    let domain = &after[..after.find(|found| !is_name(found)).unwrap_or(after.len())];
    let domain = domain.trim_end_matches(|found: char| !found.is_ascii_alphanumeric());
    let is_address = start < before.len()
        && domain.contains('.')
        && !before[..start].ends_with(['\\', '/', ':'])
        && !after[domain.len()..].starts_with('/');
    is_address.then(|| start..before.len() + 1 + domain.len())
}

/// Appends a text that has no markup, with links for its URLs and addresses.
pub(super) fn link_urls(text: &str, nodes: &mut Vec<Node>) {
    let (mut written, mut at) = (0, 0);
    for word in text.split_inclusive(char::is_whitespace) {
        let url = word.contains(':').then(|| find_url(word)).flatten();
        let url = url.map(|range| (range, ""));
        if let Some((range, scheme)) = url.or_else(|| Some((find_address(word)?, "mailto:"))) {
            nodes.push(Node::Text(unescape(&text[written..at + range.start])));
            written = at + range.end;
            let shown = unescape(&word[range]);
            nodes.push(Node::link(format!("{scheme}{shown}"), shown));
        }
        at += word.len();
    }
    if written < text.len() {
        nodes.push(Node::Text(unescape(&text[written..])));
    }
}
