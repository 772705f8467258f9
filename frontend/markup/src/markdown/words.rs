//! Links on words of the text, such as mentions and issue numbers.

use std::ops::Range;

use maud::{Render, html};

use super::tokens::{Token, tokenize, unescape};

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
pub(super) struct Verbatim(usize);

impl Verbatim {
    pub(super) fn track(&mut self, token: &Token<'_>) {
        let is_verbatim = |name| matches!(name, "a" | "code" | "kbd" | "pre" | "samp" | "tt");
        match token {
            Token::Open(tag) if is_verbatim(tag.name) => self.0 += 1,
            Token::Close(tag) if is_verbatim(tag.name) => self.0 = self.0.saturating_sub(1),
            _ => {}
        }
    }

    pub(super) fn is_open(&self) -> bool {
        self.0 > 0
    }
}

pub(super) fn linkable_text(html: &str) -> Vec<String> {
    let (mut verbatim, mut runs) = (Verbatim::default(), Vec::new());
    for token in tokenize(html) {
        verbatim.track(&token);
        match token {
            Token::Text(text) if !verbatim.is_open() && !text.trim().is_empty() => {
                runs.push(unescape(text));
            }
            _ => {}
        }
    }
    runs
}

/// Writes escaped text with its links. Links with an invalid range are skipped.
pub(super) fn write(escaped: &str, linker: &WordLinker<'_>, output: &mut String) {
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
    }
    text[position..].render_to(output);
}
