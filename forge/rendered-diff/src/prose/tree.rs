//! Reads the HTML of `frontend-markup` as blocks.
//!
//! That HTML is balanced and of bounded depth, has double-quoted attributes, and escapes `<` and `>`
//! in text and values. So it can be cut at these characters, and its pieces stay safe.

use std::hash::{BuildHasher, Hash, Hasher, RandomState};

use crate::align::Item;

#[rustfmt::skip]
const BLOCKS: [&str; 33] = [
    "article", "blockquote", "caption", "center", "colgroup", "dd", "details", "div", "dl", "dt",
    "figcaption", "figure", "h1", "h2", "h3", "h4", "h5", "h6", "hr", "li", "ol", "p", "pre",
    "section", "summary", "table", "tbody", "td", "tfoot", "th", "thead", "tr",
    "ul",
];

const VOID: [&str; 7] = ["br", "col", "hr", "img", "input", "source", "wbr"];

/// Splits HTML into tags and texts.
pub(super) fn tokens(mut html: &str) -> impl Iterator<Item = &str> + Clone {
    std::iter::from_fn(move || {
        let end = match html.starts_with('<') {
            true => html.find('>').map(|at| at + 1),
            false => html.find('<'),
        };
        let (token, rest) = html.split_at(end.unwrap_or(html.len()));
        html = rest;
        Some(token).filter(|token| !token.is_empty())
    })
}

/// Returns the name of a start tag; empty for other tokens.
pub(super) fn tag_name(token: &str) -> &str {
    let tag = token.strip_prefix('<').unwrap_or_default();
    tag.split([' ', '>', '/']).next().unwrap_or_default()
}

/// Returns the length of the text, or of the element with its content, that begins some HTML.
pub(super) fn node_length(html: &str) -> usize {
    let (mut length, mut depth) = (0, 0_usize);
    for token in tokens(html) {
        length += token.len();
        match tag_name(token) {
            "" => depth = depth.saturating_sub(usize::from(token.starts_with("</"))),
            name => depth += usize::from(!is_void(name)),
        }
        if depth == 0 {
            break;
        }
    }
    length
}

pub(super) fn is_void(name: &str) -> bool {
    VOID.contains(&name)
}

fn is_block(name: &str) -> bool {
    BLOCKS.contains(&name)
}

/// Removes ids and the links of headings, which two versions on one page would repeat.
pub(crate) fn without_anchors(html: &str) -> String {
    let (mut result, mut tokens) = (String::with_capacity(html.len()), tokens(html));
    while let Some(token) = tokens.next() {
        if token.starts_with("<a class=\"anchor\"") {
            tokens.next();
        } else if token.starts_with('<') {
            // The pieces are names and values by turns.
            let mut pieces = token.split_inclusive('"');
            while let Some(name) = pieces.next() {
                let value = pieces.next().unwrap_or_default();
                match name
                    .strip_suffix(" id=\"")
                    .or(name.strip_suffix(" name=\""))
                {
                    Some(before) => result.push_str(before),
                    None => result.extend([name, value]),
                }
            }
        } else {
            result.push_str(token);
        }
    }
    result
}

/// A block element, or a run of text and inline elements between blocks.
pub(super) struct Block<'a> {
    pub(super) html: &'a str,
    /// The start tag; empty for a run.
    pub(super) tag: &'a str,
    pub(super) children: Vec<Block<'a>>,
    /// Whether its white space is shown as written.
    pub(super) is_preformatted: bool,
    hash: u64,
}

impl<'a> Block<'a> {
    pub(super) fn name(&self) -> &'a str {
        tag_name(self.tag)
    }

    /// Reads all blocks of some HTML. Blocks can be compared if they were read with one hasher.
    pub(super) fn read_all(mut html: &'a str, hasher: &RandomState) -> Vec<Self> {
        Self::read_children(&mut html, false, hasher)
    }

    /// Reads blocks up to the end tag of their parent.
    fn read_children(html: &mut &'a str, is_preformatted: bool, state: &RandomState) -> Vec<Self> {
        let mut blocks = Vec::new();
        while let Some(token) = tokens(html).next().filter(|it| !it.starts_with("</")) {
            let (start, name) = (*html, tag_name(token));
            let is_preformatted = is_preformatted || name == "pre";
            let (mut hasher, mut children) = (state.build_hasher(), Vec::new());
            let tag = if is_block(name) { token } else { "" };
            if tag.is_empty() {
                let run = take_run(html);
                match is_preformatted {
                    true => run.hash(&mut hasher),
                    false if run.trim_ascii().is_empty() => continue,
                    false => run
                        .split_ascii_whitespace()
                        .for_each(|it| it.hash(&mut hasher)),
                }
            } else {
                *html = &html[tag.len()..];
                if !is_void(name) {
                    children = Self::read_children(html, is_preformatted, state);
                    *html = &html[tokens(html).next().map_or(0, str::len)..];
                }
                tag.hash(&mut hasher);
                children.iter().for_each(|it| it.hash.hash(&mut hasher));
            }
            // AsciiDoc wraps each section, whose blocks could then not be folded.
            let is_wrapper = matches!(tag, "<div>" | "<div class=\"\">" | "<section>");
            if name == "article" || (is_wrapper && children.iter().all(|it| !it.tag.is_empty())) {
                blocks.append(&mut children);
                continue;
            }
            blocks.push(Self {
                html: &start[..start.len() - html.len()],
                tag,
                children,
                is_preformatted,
                hash: hasher.finish(),
            });
        }
        blocks
    }
}

/// Takes the text and inline elements up to the next block or end tag.
fn take_run<'a>(html: &mut &'a str) -> &'a str {
    let start = *html;
    let is_inline = |token: &str| !token.starts_with("</") && !is_block(tag_name(token));
    while tokens(html).next().is_some_and(is_inline) {
        *html = &html[node_length(html)..];
    }
    &start[..start.len() - html.len()]
}

impl Item for Block<'_> {
    type Key = u64;

    fn key(&self) -> u64 {
        self.hash
    }

    fn text(&self) -> impl Iterator<Item = &str> {
        tokens(self.html).filter(|token| !token.starts_with('<'))
    }

    fn is_same_kind(&self, other: &Self) -> bool {
        // A diagram is drawn from its text, which marks would corrupt.
        let is_diagram = |block: &Self| block.tag.contains(" data-diagram=");
        self.name() == other.name() && !is_diagram(self) && !is_diagram(other)
    }
}
