//! Links on words of the text, such as mentions and issue numbers.

use std::ops::Range;

use maud::{Markup, PreEscaped, Render, html};

use super::links::decode;
use super::tokens::{Token, tokenize, unescape};
use crate::budget::{self, Allowance};

/// A function that finds the links in a run of plain text. They must be in order and not overlap.
pub type WordLinker<'a> = dyn Fn(&str) -> Vec<WordLink> + 'a;

/// A link on a part of a run of text.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct WordLink {
    /// The linked bytes.
    pub range: Range<usize>,
    /// The target. It is escaped but not sanitised.
    pub url: String,
    /// The link's CSS class.
    pub class: &'static str,
    /// The text to show instead of the linked bytes, such as a short commit id.
    pub label: Option<String>,
    /// A tooltip.
    pub title: Option<String>,
}

/// Counts the open elements in which words are not linked.
#[derive(Default)]
struct Verbatim(usize);

impl Verbatim {
    fn track(&mut self, token: &Token<'_>) {
        let is_verbatim =
            |name| matches!(name, "a" | "code" | "kbd" | "math" | "pre" | "samp" | "tt");
        match token {
            Token::Open(tag) if is_verbatim(tag.name) => self.0 += 1,
            Token::Close(tag) if is_verbatim(tag.name) => self.0 = self.0.saturating_sub(1),
            _ => {}
        }
    }

    fn is_open(&self) -> bool {
        self.0 > 0
    }
}

/// A link whose text is its address.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BareUrl {
    /// The address.
    pub url: String,
    /// Whether it has a line of a paragraph to itself.
    pub is_alone: bool,
}

impl BareUrl {
    /// The number of its tokens.
    const TOKENS: usize = 3;

    fn at(tokens: &[Token<'_>], index: usize) -> Option<Self> {
        let (before, rest) = tokens.split_at(index);
        let [
            Token::Open(open),
            Token::Text(text),
            Token::Close(_),
            after @ ..,
        ] = rest
        else {
            return None;
        };
        let url = unescape(open.get("href")?);
        if decode(&url) != decode(&unescape(text)) {
            return None;
        }
        let is_alone = is_line_edge(before.iter().rev()) && is_line_edge(after.iter());
        Some(Self { url, is_alone })
    }
}

fn is_line_edge<'a>(mut tokens: impl Iterator<Item = &'a Token<'a>>) -> bool {
    let next = tokens.find(|token| !matches!(token, Token::Text(text) if text.trim().is_empty()));
    matches!(next, Some(Token::Open(tag) | Token::Close(tag)) if matches!(tag.name, "p" | "br" | "li"))
}

/// The parts of a rendered text that [`add_links`] can change.
#[derive(Debug, Default)]
pub struct Linkable {
    /// The runs of text outside code and links.
    pub runs: Vec<String>,
    /// The links whose text is their address.
    pub urls: Vec<BareUrl>,
}

impl Linkable {
    /// Searches HTML that this crate rendered.
    pub fn find(html: &str) -> Self {
        let tokens: Vec<_> = tokenize(html).collect();
        let (mut verbatim, mut found) = (Verbatim::default(), Self::default());
        for (index, token) in tokens.iter().enumerate() {
            match token {
                _ if verbatim.is_open() => {}
                Token::Text(text) if !text.trim().is_empty() => found.runs.push(unescape(text)),
                _ => found.urls.extend(BareUrl::at(&tokens, index)),
            }
            verbatim.track(token);
        }
        found
    }
}

/// Links words and replaces bare URLs in HTML that this crate rendered. The text stays as it is if
/// the links would exceed its share of the page's [`budget`].
pub fn add_links(
    html: &Markup,
    words: &WordLinker<'_>,
    urls: &mut dyn FnMut(&BareUrl) -> Option<Markup>,
) -> Markup {
    let room = html.0.len() + Allowance::next(html.0.len()).html_bytes;
    let tokens: Vec<_> = tokenize(&html.0).collect();
    let (mut output, mut index, mut verbatim) = (String::new(), 0, Verbatim::default());
    while let Some(token) = tokens.get(index) {
        let url = BareUrl::at(&tokens, index).filter(|_| !verbatim.is_open());
        if let Some(replacement) = url.and_then(|url| urls(&url)) {
            output.push_str(&replacement.0);
            index += BareUrl::TOKENS;
        } else {
            match token {
                Token::Text(text) if !verbatim.is_open() => write(text, words, &mut output, room),
                Token::Text(text) => output.push_str(text),
                Token::Open(tag) | Token::Close(tag) => output.push_str(tag.source),
            }
            verbatim.track(token);
            index += 1;
        }
        if output.len() > room {
            break;
        }
    }
    budget::charge(output.len().saturating_sub(html.0.len()));
    match output.len() > room {
        true => html.clone(),
        false => PreEscaped(output),
    }
}

/// Writes escaped text with its links, until the output exceeds `room`. Links with an invalid range are skipped.
fn write(escaped: &str, linker: &WordLinker<'_>, output: &mut String, room: usize) {
    if escaped.trim().is_empty() {
        return output.push_str(escaped);
    }
    let (text, mut position) = (unescape(escaped), 0);
    for link in linker(&text) {
        let before = text.get(position..link.range.start);
        let Some((before, word)) = before.zip(text.get(link.range.clone())) else {
            continue;
        };
        let label = link.label.as_deref().unwrap_or(word);
        html! { (before) a class=(link.class) href=(link.url) title=[&link.title] { (label) } }
            .render_to(output);
        position = link.range.end;
        if output.len() > room {
            return;
        }
    }
    text[position..].render_to(output);
}
