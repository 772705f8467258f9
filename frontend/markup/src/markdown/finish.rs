//! Adds heading anchors, resolved links, highlighting and formulas to sanitised HTML.

use std::collections::{HashMap, HashSet};

use comrak::Anchorizer;
use maud::{Render, html};

use super::links::{self, LinkKind};
use super::tokens::{Tag, Token, tokenize, unescape};
use super::{MarkdownError, Options};
use crate::budget::{self, Allowance};
use crate::highlight::{Highlighter, Language};
use crate::limits::{MAX_HIGHLIGHT_WORK, MAX_IMAGE_SOURCES};
use crate::math::Typesetter;

const ID_PREFIX: &str = "user-content-";

/// The most tokens of a heading from which its anchor is made.
const MAX_HEADING_TOKENS: usize = 100;

/// Finishes the parts of one document, which share anchors, macros and limits. Charges the page for
/// the document, also if its links or formulas make it exceed the allowance.
pub(super) fn finish(
    parts: &[&str],
    options: &Options<'_>,
    allowance: Allowance,
) -> Result<Vec<String>, MarkdownError> {
    let (mut tokens, mut ranges) = (Vec::new(), Vec::new());
    for part in parts {
        let start = tokens.len();
        tokens.extend(tokenize(part));
        ranges.push(start..tokens.len());
    }
    let mut writer = Writer {
        output: String::new(),
        options,
        anchors: Anchors::collect(&tokens),
        highlighter: Highlighter::new(),
        is_highlighting: budget::is_ample(),
        typesetter: Typesetter::default(),
    };
    let (mut finished, mut bytes, mut tags) = (Vec::new(), 0, 0);
    let is_complete = ranges.into_iter().all(|range| {
        let room = allowance.html_bytes - bytes;
        let written = writer.part(&tokens[..range.end], range.start, room);
        bytes += writer.output.len();
        tags += budget::count_tags(&writer.output);
        finished.push(std::mem::take(&mut writer.output));
        written.is_some()
    });
    // Highlighting and macros take time even if they write nothing.
    let work = MAX_HIGHLIGHT_WORK - writer.highlighter.budget() + writer.typesetter.work();
    // The tags of a refused document cost only their sanitising.
    let tags = if is_complete { tags } else { tokens.len() / 2 };
    budget::charge(work + budget::cost(allowance.source_bytes, bytes, tags));
    is_complete.then_some(finished).ok_or(allowance.refusal)
}

fn is_heading(tag: &Tag<'_>) -> bool {
    matches!(tag.name.as_bytes(), [b'h', b'1'..=b'6'])
}

/// Returns the source of the formula with which the tokens begin, whether it is displayed on a line
/// of its own, and the number of its tokens.
fn formula<'a>(tokens: &[Token<'a>]) -> Option<(&'a str, bool, usize)> {
    let (Token::Open(tag), rest) = tokens.split_first()? else {
        return None;
    };
    let is_display = match tag.name {
        "code" | "span" => tag.get("data-math-style")? == "display",
        "pre" if tag.get("lang") == Some("math") => true,
        _ => return None,
    };
    match rest {
        [Token::Text(text), Token::Close(_), ..] => Some((*text, is_display, 3)),
        [
            Token::Open(_),
            Token::Text(text),
            Token::Close(_),
            Token::Close(end),
            ..,
        ] if end.name == tag.name => Some((*text, is_display, 5)),
        _ => None,
    }
}

/// The link targets in a document.
#[derive(Default)]
struct Anchors {
    /// The anchor name of each heading, by the index of its tag.
    headings: HashMap<usize, String>,
    /// The names of all targets, without the prefix.
    names: HashSet<String>,
}

impl Anchors {
    fn collect(tokens: &[Token<'_>]) -> Self {
        let (mut anchors, mut anchorizer) = (Self::default(), Anchorizer::new());
        for (index, token) in tokens.iter().enumerate() {
            let Token::Open(tag) = token else { continue };
            anchors.names.extend(explicit_name(tag));
            if is_heading(tag) {
                let mut text = String::new();
                for token in tokens[index + 1..].iter().take(MAX_HEADING_TOKENS) {
                    match token {
                        Token::Text(piece) => text.push_str(piece),
                        Token::Open(tag) | Token::Close(tag) if is_heading(tag) => break,
                        _ => {}
                    }
                }
                let name = anchorizer.anchorize(unescape(&text).trim_matches('\n'));
                let name = explicit_name(tag).unwrap_or(name);
                anchors.names.insert(name.clone());
                anchors.headings.insert(index, name);
            }
        }
        anchors
    }

    /// Returns the URL of a fragment. One that the document lacks may be on the page, and is kept.
    fn link(&self, fragment: &str) -> String {
        let name = links::decode(fragment);
        let mut spellings = [name.clone(), name.to_lowercase()].into_iter();
        match spellings.find(|name| self.names.contains(name)) {
            Some(name) => format!("#{ID_PREFIX}{}", links::encode(&name)),
            None => format!("#{fragment}"),
        }
    }
}

/// Returns the id or anchor name that the author gave an element, without the prefix.
fn explicit_name(tag: &Tag<'_>) -> Option<String> {
    let name = links::decode(&unescape(tag.get("id").or_else(|| tag.get("name"))?));
    Some(name.strip_prefix(ID_PREFIX).unwrap_or(&name).to_owned())
}

struct Writer<'a> {
    output: String,
    options: &'a Options<'a>,
    anchors: Anchors,
    highlighter: Highlighter,
    is_highlighting: bool,
    typesetter: Typesetter,
}

impl Writer<'_> {
    /// Writes the tokens from `index` on. Returns `None` if the output exceeds `room`.
    fn part(&mut self, tokens: &[Token<'_>], mut index: usize, room: usize) -> Option<()> {
        // The open headings, by the index of their tag, and whether a link is open.
        let (mut headings, mut is_in_link) = (Vec::new(), false);
        while let Some(token) = tokens.get(index) {
            if let Some((source, is_display, length)) = formula(&tokens[index..]) {
                let formula = self.typesetter.render(&unescape(source), is_display);
                self.output.push_str(&formula.0);
                index += length - 1;
            } else {
                match token {
                    Token::Text(text) => self.output.push_str(text),
                    Token::Open(tag) if tag.name == "pre" => {
                        index += self.code_block(tag, &tokens[index + 1..]);
                    }
                    Token::Open(tag) => {
                        is_in_link |= tag.name == "a";
                        if is_heading(tag) {
                            headings.push(index);
                        }
                        self.open(tag, index);
                    }
                    Token::Close(tag) => {
                        is_in_link &= tag.name != "a";
                        if is_heading(tag)
                            && let Some(heading) = headings.pop()
                            && !is_in_link
                        {
                            self.permalink(heading);
                        }
                        self.output.push_str(tag.source);
                    }
                }
            }
            index += 1;
            if self.output.len() > room {
                return None;
            }
        }
        Some(())
    }

    fn attribute(&mut self, name: &str, value: &str) {
        self.output.extend([" ", name, "=\""]);
        value.render_to(&mut self.output);
        self.output.push('"');
    }

    fn open(&mut self, tag: &Tag<'_>, index: usize) {
        if tag.name == "input" && tag.get("type") != Some("checkbox") {
            return;
        }
        self.output.extend(["<", tag.name]);
        let name = explicit_name(tag).or_else(|| self.anchors.headings.get(&index).cloned());
        if let Some(name) = name {
            self.attribute("id", &format!("{ID_PREFIX}{name}"));
            if tag.name == "a" && tag.get("href").is_none() {
                self.attribute("name", &name);
            }
        }
        for (name, value) in &tag.attributes {
            let value = unescape(value);
            // Trimming other spaces could uncover a scheme that the sanitiser took for a path.
            let url = value.trim_ascii();
            match *name {
                "id" | "name" | "data-wikilink" => {}
                "href" => self.link(tag, url),
                "src" | "poster" => self.attribute(name, &self.media_url(url)),
                "srcset" => self.attribute(name, &self.source_set(&value)),
                _ => self.attribute(name, &value),
            }
        }
        self.output.push_str(match tag.name {
            "img" if tag.get("alt").is_none() => " alt=\"\" referrerpolicy=\"no-referrer\">",
            "img" => " referrerpolicy=\"no-referrer\">",
            "input" => " disabled aria-label=\"Task\">",
            "table" => " tabindex=\"0\">",
            "video" => " controls preload=\"metadata\">",
            _ => ">",
        });
    }

    fn link(&mut self, tag: &Tag<'_>, url: &str) {
        let kind = match tag.get("data-wikilink") {
            Some(_) if self.options.wiki_links => LinkKind::Wiki,
            _ => LinkKind::Page,
        };
        let resolved = match url.strip_prefix('#') {
            Some(fragment) => self.anchors.link(fragment),
            None => links::resolve(url, kind, self.options),
        };
        self.attribute("href", &resolved);
        if links::is_absolute(url) {
            self.attribute("rel", "nofollow noreferrer");
        }
    }

    fn media_url(&self, url: &str) -> String {
        links::resolve(url, LinkKind::Media, self.options)
    }

    /// Resolves a `srcset`, which the sanitiser writes as `url 1x, url 2x`.
    fn source_set(&self, sources: &str) -> String {
        let resolve = |source: &str| {
            let (url, size) = source.split_at(source.find(' ').unwrap_or(source.len()));
            self.media_url(url) + size
        };
        let sources: Vec<String> = sources
            .split(", ")
            .take(MAX_IMAGE_SOURCES)
            .map(resolve)
            .collect();
        sources.join(", ")
    }

    fn permalink(&mut self, heading: usize) {
        if let Some(name) = self.anchors.headings.get(&heading) {
            let (href, label) = (
                format!("#{ID_PREFIX}{}", links::encode(name)),
                name.replace('-', " "),
            );
            let link =
                html! { a.anchor name=(name) href=(href) aria-label={ "Permalink: " (label) } {} };
            self.output.push_str(&link.into_string());
        }
    }

    /// Writes the start of a `<pre>`, with its content if that is code in a known language. Returns
    /// the number of tokens after the tag that were consumed.
    fn code_block(&mut self, tag: &Tag<'_>, rest: &[Token<'_>]) -> usize {
        // An info string such as `rust,no_run` or `{r}` has more than the language.
        let info = tag.get("lang").unwrap_or_default();
        let name = info
            .split([',', ':', '{', '}'])
            .find(|name| !name.is_empty());
        if name.is_some_and(|name| name.eq_ignore_ascii_case("mermaid")) {
            self.output
                .push_str("<pre tabindex=\"0\" data-diagram=\"mermaid\">");
            return 0;
        }
        self.output.push_str("<pre tabindex=\"0\">");
        let Some(language) = name
            .filter(|_| self.is_highlighting)
            .and_then(Language::named)
        else {
            return 0;
        };
        let (text, consumed) = match rest {
            [Token::Open(code), Token::Text(text), ..] if code.name == "code" => {
                self.output.push_str("<code>");
                (unescape(text), 2)
            }
            [Token::Text(text), ..] => (unescape(text), 1),
            _ => return 0,
        };
        let lines = self.highlighter.highlight(Some(language), text.split('\n'));
        for (index, line) in lines.iter().enumerate() {
            if index > 0 {
                self.output.push('\n');
            }
            line.render_to(&mut self.output);
        }
        consumed
    }
}
