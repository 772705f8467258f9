//! Paragraphs, literal blocks, doctests, line blocks and block quotes.

use super::lines::{after_marker, dedent, indent, indented, leading, line_at, until_blank};
use super::{Parsed, Parser};
use crate::limits::MAX_DEPTH;
use crate::tree::Node;

pub(super) fn doctest(lines: &[&str]) -> Option<Parsed> {
    after_marker(lines[0], ">>>")?;
    let lines = until_blank(lines);
    Some((vec![Node::code("python", lines)], lines.len()))
}

/// Returns the text of an attribution's first line, after its dash.
fn attribution(line: &str) -> Option<&str> {
    let mut dashes = ["---", "--", "—"].into_iter();
    let text = dashes.find_map(|dash| line.strip_prefix(dash))?;
    (!text.is_empty() && !text.starts_with('-')).then(|| text.trim_start())
}

impl Parser {
    /// Parses a paragraph, and the literal block that it announces with `::`.
    pub(super) fn paragraph(&mut self, lines: &[&str]) -> Parsed {
        let count = 1 + leading(&lines[1..], |line| !line.is_empty() && indent(line) == 0).len();
        let source = lines[..count].join("\n");
        let before_marker = source.strip_suffix("::");
        let before_marker = before_marker.filter(|text| !text.ends_with('\\'));
        let text = match before_marker {
            Some(text) if text.is_empty() || text.ends_with([' ', '\n']) => text.trim_end(),
            Some(text) => &source[..=text.len()],
            None => &source,
        };
        let mut nodes = Vec::new();
        if !text.is_empty() {
            nodes.push(Node::element("p", self.inline(text)));
        }
        let literal = before_marker.and_then(|_| self.literal_block(&lines[count..]));
        let (literal, literal_count) = literal.unwrap_or_default();
        nodes.extend(literal);
        (nodes, count + literal_count)
    }

    fn literal_block(&self, lines: &[&str]) -> Option<Parsed> {
        let blanks = leading(lines, str::is_empty).len();
        let block = match lines.get(blanks)?.chars().next()? {
            ' ' => dedent(indented(&lines[blanks..], 1)),
            quote if quote.is_ascii_punctuation() => {
                leading(&lines[blanks..], |line| line.starts_with(quote)).to_vec()
            }
            _ => return None,
        };
        let code = Node::code(&self.language, &block);
        Some((vec![code], blanks + block.len()))
    }

    pub(super) fn line_block(&mut self, lines: &[&str]) -> Option<Parsed> {
        let (mut count, mut entries) = (0, Vec::new());
        while let Some(first) = after_marker(line_at(lines, count), "|") {
            let rest = leading(&lines[count + 1..], |line| indent(line) > 0);
            let parts = [first].into_iter().chain(rest.iter().map(|it| it.trim()));
            let text = parts.collect::<Vec<_>>().join("\n");
            entries.push((indent(&lines[count][1..]), text));
            count += 1 + rest.len();
        }
        let indents = entries.iter().map(|(indent, _)| *indent);
        let least = indents.filter(|indent| *indent > 0).min().unwrap_or(0);
        let mut content = Vec::new();
        for (indent, text) in &entries {
            if !content.is_empty() {
                content.extend([Node::element("br", vec![]), Node::text("\n")]);
            }
            let spaces = indent.saturating_sub(least).min(4 * MAX_DEPTH);
            content.push(Node::text("\u{2002}".repeat(spaces)));
            content.extend(self.inline(text));
        }
        (count > 0).then(|| (vec![Node::element("p", content)], count))
    }

    pub(super) fn block_quote(&mut self, lines: &[&str]) -> Option<Parsed> {
        let block = dedent(indented(lines, 1));
        (!block.is_empty()).then(|| (self.quotes(&block), block.len()))
    }

    /// Parses the content of block quotes, each of which an attribution may end.
    pub(super) fn quotes(&mut self, lines: &[&str]) -> Vec<Node> {
        let (mut lines, mut quotes) = (lines, Vec::new());
        loop {
            lines = &lines[leading(lines, str::is_empty).len()..];
            if lines.is_empty() {
                return quotes;
            }
            let is_end = |pair: &[&str]| pair[0].is_empty() && attribution(pair[1]).is_some();
            let end = lines.windows(2).position(is_end);
            let end = end.map_or(lines.len(), |at| at + 1);
            let mut content = self.blocks(&lines[..end]);
            let source = until_blank(&lines[end..]);
            if let Some(text) = attribution(&source.join("\n")) {
                content.push(Node::element("p", self.inline(&format!("— {text}"))));
            }
            quotes.push(Node::element("blockquote", content));
            lines = &lines[end + source.len()..];
        }
    }
}
