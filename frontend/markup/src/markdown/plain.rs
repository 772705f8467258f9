//! Text that is not Markdown, such as titles and commit messages.

use maud::{Markup, PreEscaped, html};

/// Renders text with links on its web addresses.
pub fn render_plain(text: &str) -> Markup {
    let is_separator = |c: char| c.is_whitespace() || "<>\"`".contains(c);
    html! {
        @for word in text.split_inclusive(is_separator) {
            @match find_url(word.trim_end_matches(is_separator)) {
                Some((start, url)) => {
                    (&word[..start]) a href=(url) rel="nofollow noreferrer" { (url) } (&word[start + url.len()..])
                }
                None => { (word) }
            }
        }
    }
}

/// Returns the address in a word with its position, without the punctuation that follows it.
fn find_url(word: &str) -> Option<(usize, &str)> {
    let scheme = &word[..word.find("://")?];
    let before = scheme
        .strip_suffix("https")
        .or_else(|| scheme.strip_suffix("http"))?;
    let (rest, mut depth) = (&word[before.len()..], 0);
    let unmatched = rest.find(|c: char| {
        depth += i32::from("([".contains(c)) - i32::from(")]".contains(c));
        depth < 0
    });
    let url = rest[..unmatched.unwrap_or(rest.len())]
        .trim_end_matches(['.', ',', ':', ';', '!', '?', '\'']);
    (!url.ends_with("://")).then_some((before.len(), url))
}

/// Like [`render_plain`], and shows text between backticks as code.
pub fn render_title(text: &str) -> Markup {
    let (mut parts, mut rest) = (Vec::new(), text);
    while let Some((before, after)) = rest.split_once('`')
        && let Some((code, after)) = after.split_once('`')
        && !code.trim().is_empty()
    {
        parts.push((before, code));
        rest = after;
    }
    html! { @for (before, code) in parts { (render_plain(before)) code { (code) } } (render_plain(rest)) }
}

/// Links the parts of a rendered title that are not links yet. Punctuation between links stays text.
pub fn link_remainder(title: &Markup, class: &str, url: &str) -> Markup {
    html! {
        @for part in title.0.split_inclusive("</a>") {
            @let (text, link) = part.split_at(part.find("<a ").unwrap_or(part.len()));
            @if text.contains(char::is_alphanumeric) || text.len() == title.0.len() {
                a class=(class) href=(url) { (PreEscaped(text)) }
            } @else {
                (PreEscaped(text))
            }
            (PreEscaped(link))
        }
    }
}
