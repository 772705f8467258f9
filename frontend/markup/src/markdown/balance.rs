//! Rewrites HTML so that it has only allowed tags, all closed in order and within a bounded depth.

use super::sanitize::TAGS;
use super::tokens::{Tag, Token, tokenize};
use crate::limits::MAX_HTML_DEPTH;

/// Tags that are shown as text (GitHub Flavored Markdown, section 6.11).
const DISALLOWED: &[&str] = &[
    "iframe",
    "noembed",
    "noframes",
    "plaintext",
    "script",
    "style",
    "textarea",
    "title",
    "xmp",
];

/// Elements without content.
const VOID: &[&str] = &["br", "col", "hr", "img", "input", "source", "wbr"];

/// Elements that end an open paragraph.
const BLOCKS: &[&str] = &[
    "blockquote",
    "center",
    "dd",
    "details",
    "div",
    "dl",
    "dt",
    "figcaption",
    "figure",
    "h1",
    "h2",
    "h3",
    "h4",
    "h5",
    "h6",
    "hr",
    "li",
    "ol",
    "p",
    "pre",
    "section",
    "summary",
    "table",
    "ul",
];

pub(super) fn balance(html: &str) -> String {
    let mut writer = Writer {
        output: String::with_capacity(html.len()),
        open: Vec::new(),
    };
    let is_among = |names: &[&'static str], tag: &Tag<'_>| {
        let mut names = names.iter().copied();
        names.find(|name| tag.name.eq_ignore_ascii_case(name))
    };
    for token in tokenize(html) {
        match token {
            Token::Text(text) => writer.text(text),
            Token::Open(tag) | Token::Close(tag) if is_among(DISALLOWED, &tag).is_some() => {
                writer.text(tag.source);
            }
            Token::Open(tag) => {
                if let Some(name) = is_among(TAGS, &tag) {
                    writer.open(name, &tag);
                }
            }
            Token::Close(tag) => match is_among(TAGS, &tag) {
                // Browsers read `</br>` as a line break.
                Some("br") => writer.open("br", &tag),
                Some(name) => writer.close(&[name], &[]),
                None => {}
            },
        }
    }
    writer.close_to(0);
    writer.output
}

struct Writer {
    output: String,
    open: Vec<&'static str>,
}

impl Writer {
    fn text(&mut self, text: &str) {
        self.output.push_str(&text.replace('<', "&lt;"));
    }

    fn open(&mut self, name: &'static str, tag: &Tag<'_>) {
        // End tags that HTML lets authors omit.
        match name {
            "a" => self.close(&["a"], BLOCKS),
            "li" => self.close(&["li"], &["ol", "ul"]),
            "dd" | "dt" => self.close(&["dd", "dt"], &["dl"]),
            "td" | "th" => self.close(&["td", "th"], &["table"]),
            "tr" => self.close(&["tr"], &["table"]),
            _ => {}
        }
        if BLOCKS.contains(&name) {
            self.close(&["p"], &[]);
        }
        if !VOID.contains(&name) {
            if self.open.len() >= MAX_HTML_DEPTH {
                return;
            }
            self.open.push(name);
        }
        self.output.extend(["<", name]);
        for (key, value) in &tag.attributes {
            let is_plain = |byte: u8| byte.is_ascii_alphabetic() || byte == b'-';
            if !key.is_empty() && key.bytes().all(is_plain) {
                let value = value.replace('"', "&quot;");
                self.output.extend([" ", key, "=\"", &value, "\""]);
            }
        }
        self.output.push('>');
    }

    /// Closes the innermost element among `names`, unless one of `boundaries` is open inside it.
    fn close(&mut self, names: &[&str], boundaries: &[&str]) {
        let is_relevant = |name: &&str| names.contains(name) || boundaries.contains(name);
        if let Some(depth) = self.open.iter().rposition(is_relevant)
            && names.contains(&self.open[depth])
        {
            self.close_to(depth);
        }
    }

    fn close_to(&mut self, depth: usize) {
        for name in self.open.drain(depth..).rev() {
            self.output.extend(["</", name, ">"]);
        }
    }
}
