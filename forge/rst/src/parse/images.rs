//! The directives `image` and `figure`.

use super::Parser;
use super::directives::Directive;
use super::urls::destination;
use crate::tree::{Group, Node, compact};

/// The units of length, in CSS pixels.
const UNITS: [(&str, f64); 7] = [
    ("", 1.0),
    ("px", 1.0),
    ("pt", 96.0 / 72.0),
    ("em", 16.0),
    ("mm", 9.6 / 2.54),
    ("cm", 96.0 / 2.54),
    ("in", 96.0),
];

/// Converts a length to the value of an HTML attribute: pixels or a percentage.
fn length(text: &str, scale: f64) -> Option<String> {
    let unit = text.trim_start_matches(|found: char| found.is_ascii_digit() || found == '.');
    let number = text[..text.len() - unit.len()].parse::<f64>().ok()? * scale;
    if unit.trim() == "%" {
        return Some(format!("{number:.0}%"));
    }
    let (_, pixels) = UNITS.iter().find(|(name, _)| *name == unit.trim())?;
    Some(format!("{:.0}", number * pixels))
}

/// Puts an image that is a block of its own into a paragraph.
pub(super) fn place(image: Node, directive: &Directive<'_>) -> Node {
    match directive.option("align") {
        Some("center") => Node::element("p", vec![image]).with("align", "center"),
        _ => Node::Group(Group::Images, vec![image]),
    }
}

impl Parser {
    /// Returns an image with its link. `name` is that of its substitution, or empty.
    pub(super) fn image(&self, directive: &Directive<'_>, name: &str) -> Node {
        let url: String = directive.argument().split_whitespace().collect();
        let fallback = if name.is_empty() { &url } else { name };
        let mut image = Node::element("img", vec![])
            .with("src", &url)
            .with("alt", directive.option("alt").unwrap_or(fallback));
        let percent = directive.option("scale").unwrap_or_default();
        let percent = percent.trim_end_matches(['%', ' ']).parse::<u16>();
        let scale = f64::from(percent.unwrap_or(100)) / 100.0;
        for side in ["width", "height"] {
            if let Some(value) = directive.option(side).and_then(|it| length(it, scale)) {
                image = image.with(side, value);
            }
        }
        let align = directive.option("align");
        if let Some(align) = align.filter(|it| *it != "center" && directive.name == "image") {
            image = image.with("align", align);
        }
        match directive.option("target") {
            Some(target) => Node::Link(destination(target), vec![image]),
            None => image,
        }
    }

    pub(super) fn figure(&mut self, directive: &Directive<'_>) -> Node {
        let mut content = vec![self.image(directive, "")];
        let caption = compact(self.blocks(directive.content));
        if !caption.is_empty() {
            content.push(Node::element("figcaption", caption));
        }
        let figure = Node::element("figure", content);
        match directive.option("align") {
            Some(align) => Node::element("div", vec![figure]).with("align", align),
            None => figure,
        }
    }
}
