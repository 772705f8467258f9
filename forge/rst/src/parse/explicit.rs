//! Blocks that begin with `..`: targets, footnotes, citations, substitutions and comments.

use super::directives::Directive;
use super::inline::{note_label, unescape};
use super::lines::{after_marker, body, indent, leading, line_at};
use super::urls::destination;
use super::{Parsed, Parser};
use crate::definitions::{Destination, Name, Note, collapse_spaces};
use crate::tree::{Group, Node, compact};

/// Splits `name: link`, which follows `.. _`. The name may be in backquotes.
fn split_target(text: &str) -> Option<(&str, &str)> {
    if let Some(quoted) = text.strip_prefix('`') {
        let (name, rest) = quoted.split_once('`')?;
        return Some((name, after_marker(rest.trim_start(), ":")?));
    }
    let mut colons = text.match_indices(':').map(|(at, _)| text.split_at(at));
    colons.find_map(|(name, rest)| {
        let link = after_marker(rest, ":")?;
        (!name.ends_with('\\') && !name.is_empty()).then_some((name, link))
    })
}

/// Decodes the argument of `unicode`: codes such as `U+2122` or `0xA9`, and text.
fn unicode(argument: &str) -> String {
    let decode = |word: &str| {
        let lower = word.to_ascii_lowercase();
        let mut prefixes = ["0x", "x", "\\x", "u+", "u", "\\u", "&#x"].into_iter();
        let hex = |prefix| {
            let digits = lower.strip_prefix(prefix)?.trim_end_matches(';');
            u32::from_str_radix(digits, 16).ok()
        };
        let code = word.parse().ok().or_else(|| prefixes.find_map(hex));
        let decoded = code.and_then(char::from_u32);
        decoded.map_or_else(|| word.to_owned(), String::from)
    };
    let words = argument.split_whitespace();
    words.take_while(|word| *word != "..").map(decode).collect()
}

impl Parser {
    /// Reads a hyperlink target, and returns the number of its lines.
    pub(super) fn target(&mut self, lines: &[&str]) -> Option<usize> {
        let first = match after_marker(lines[0], "__") {
            Some(link) => format!("_: {link}"),
            None => after_marker(lines[0], "..")?.strip_prefix('_')?.to_owned(),
        };
        let rest = leading(&lines[1..], |line| indent(line) > 0);
        let text = format!("{first} {}", rest.join(" "));
        let (name, link) = split_target(&text)?;
        self.labels.push(match name {
            "_" => {
                self.anonymous_targets += 1;
                Name::Anonymous(self.anonymous_targets)
            }
            _ => Name::new(&unescape(name)),
        });
        if !link.trim().is_empty() {
            let names = std::mem::take(&mut self.labels);
            self.define_all(names, destination(link.trim()));
        }
        Some(1 + rest.len())
    }

    pub(super) fn explicit_markup(&mut self, lines: &[&str]) -> Option<Parsed> {
        let first = after_marker(lines[0], "..")?;
        if first.is_empty() && line_at(lines, 1).is_empty() {
            // An empty comment ends the previous block, and takes no indented lines.
            return Some((Vec::new(), 1));
        }
        let mut block = body(lines, first);
        let count = block.len();
        let nodes = if let Some(label) = note_label(first)
            && let Some(text) = after_marker(&first[label.len() + 1..], "]")
        {
            block[0] = text;
            vec![self.note(label, &block)]
        } else if let Some((name, text)) = first.strip_prefix('|').and_then(|it| it.split_once('|'))
        {
            block[0] = text.trim_start();
            self.define_substitution(name, &block);
            Vec::new()
        } else if let Some(directive) = Directive::read(&block, &lines[..count]) {
            self.directive(&directive)
        } else {
            Vec::new()
        };
        Some((nodes, count))
    }

    fn note(&mut self, label: &str, lines: &[&str]) -> Node {
        let (key, definitions) = (self.note_keys.next(label), &mut self.definitions);
        let index = definitions.notes.len();
        let id = definitions.new_id(&format!("footnote-{}", index + 1));
        definitions.define(Name::new(&key), Destination::Url(format!("#{id}")));
        definitions.notes_by_key.entry(key).or_insert(index);
        definitions.notes.push(Note {
            label: label.to_owned(),
            id: id.clone(),
        });
        let mut content = self.blocks(lines);
        match content.first_mut() {
            Some(Node::Element(first)) if first.tag == "p" => {
                first.children.insert(0, Node::NoteLabel(index));
            }
            _ => content.insert(0, Node::element("p", vec![Node::NoteLabel(index)])),
        }
        let note = Node::element("div", content).with("id", id);
        Node::Group(Group::Notes, vec![note])
    }

    fn define_substitution(&mut self, name: &str, lines: &[&str]) {
        let lines = &lines[usize::from(lines[0].is_empty())..];
        let Some(directive) = Directive::read(lines, lines) else {
            return;
        };
        let name = collapse_spaces(name);
        let nodes = match directive.name.as_str() {
            "image" => vec![self.image(&directive, &name)],
            "unicode" => vec![Node::text(unicode(&directive.argument()))],
            "replace" => self.inline(directive.body().join("\n").trim()),
            "raw" => compact(self.directive(&directive)),
            _ => return,
        };
        // A name in another case is found only if no name matches exactly.
        let known = &mut self.definitions.substitutions;
        known.entry(name.to_lowercase()).or_insert(nodes.clone());
        known.insert(name, nodes);
    }
}
