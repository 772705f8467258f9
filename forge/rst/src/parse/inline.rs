//! Inline markup.
//!
//! A search for an end-string that fails is not repeated, and a name is scanned once, so time stays
//! linear.

use super::Parser;
use super::roles::split_title;
use super::urls::{destination, link_urls};
use crate::definitions::{Destination, Name, collapse_spaces};
use crate::tree::Node;

/// The longest name of a role or a note, in bytes.
const MAX_LABEL_BYTES: usize = 100;

/// The quotes and brackets between which a start-string is text.
const PAIRS: [(char, char); 9] = [
    ('\'', '\''),
    ('"', '"'),
    ('<', '>'),
    ('(', ')'),
    ('[', ']'),
    ('{', '}'),
    ('“', '”'),
    ('‘', '’'),
    ('«', '»'),
];

/// Markup with a start-string and an end-string.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Kind {
    Strong,
    Emphasis,
    Literal,
    Target,
    Interpreted,
    Substitution,
}

/// Each kind with its start-string and end-string. Longer start-strings come first.
const DELIMITERS: [(Kind, &str, &str); 6] = [
    (Kind::Strong, "**", "**"),
    (Kind::Emphasis, "*", "*"),
    (Kind::Literal, "``", "``"),
    (Kind::Target, "_`", "`"),
    (Kind::Interpreted, "`", "`"),
    (Kind::Substitution, "|", "|"),
];

/// Returns the length of the name that begins a text: words that single `-_.:+` join.
pub(super) fn name_length(text: &str) -> usize {
    let mut length = 0;
    for (at, found) in text.char_indices() {
        if found.is_alphanumeric() {
            length = at + found.len_utf8();
        } else if at != length || at == 0 || !"-_.:+".contains(found) {
            break;
        }
    }
    length
}

fn short_name(text: &str) -> &str {
    &text[..name_length(&text[..text.floor_char_boundary(MAX_LABEL_BYTES)])]
}

/// Returns the label of a text that begins with `[1]`, `[#]`, `[#name]`, `[*]` or `[name]`.
pub(super) fn note_label(text: &str) -> Option<&str> {
    let rest = text.strip_prefix('[')?;
    let length = match rest.strip_prefix('#') {
        Some(name) => 1 + short_name(name).len(),
        None if rest.starts_with('*') => 1,
        None => short_name(rest).len(),
    };
    (length > 0 && rest[length..].starts_with(']')).then(|| &rest[..length])
}

/// Returns the name of a text that begins with `:role:`.
fn role_name(text: &str) -> Option<&str> {
    let rest = text.strip_prefix(':')?;
    let name = short_name(rest);
    (!name.is_empty() && rest[name.len()..].starts_with(':')).then_some(name)
}

/// Removes the backslashes that escape a character, and escaped white space.
pub(super) fn unescape(text: &str) -> String {
    let (mut result, mut characters) = (String::with_capacity(text.len()), text.chars());
    while let Some(found) = characters.next() {
        match found {
            '\\' => result.extend(characters.next().filter(|next| !next.is_whitespace())),
            _ => result.push(found),
        }
    }
    result
}

fn is_boundary(neighbour: Option<char>, punctuation: &str) -> bool {
    neighbour.is_none_or(|found| {
        found.is_whitespace()
            || punctuation.contains(found)
            || !(found.is_ascii() || found.is_alphanumeric())
    })
}

/// Returns whether markup may end before this text.
fn may_end_before(text: &str) -> bool {
    is_boundary(text.chars().next(), "-.,:;!?\\/'\")]}>")
}

/// Returns the underscores that make a reference of what precedes this text; empty if none do.
fn reference_suffix(text: &str) -> &'static str {
    let fits = |suffix: &&str| text.strip_prefix(suffix).is_some_and(may_end_before);
    ["__", "_"].into_iter().find(fits).unwrap_or_default()
}

/// Returns the suffix with which markup ends before this text, or `None` if it cannot end there.
fn suffix(kind: Kind, text: &str) -> Option<&str> {
    if matches!(kind, Kind::Interpreted | Kind::Substitution) && text.starts_with('_') {
        return Some(reference_suffix(text)).filter(|suffix| !suffix.is_empty());
    }
    if kind == Kind::Interpreted
        && let Some(role) = role_name(text)
        && may_end_before(&text[role.len() + 2..])
    {
        return Some(&text[..role.len() + 2]);
    }
    may_end_before(text).then_some("")
}

/// Finds the end-string in a text that follows a start-string. Returns the content and the suffix.
fn find_end<'a>(kind: Kind, end: &str, text: &'a str) -> Option<(&'a str, &'a str)> {
    let (mut is_escaped, mut follows_text) = (false, false);
    for (at, found) in text.char_indices() {
        if follows_text
            && !is_escaped
            && let Some(rest) = text[at..].strip_prefix(end)
            && let Some(suffix) = suffix(kind, rest)
        {
            return Some((&text[..at], suffix));
        }
        follows_text = !found.is_whitespace() || (is_escaped && kind == Kind::Interpreted);
        is_escaped = found == '\\' && !is_escaped && kind != Kind::Literal;
    }
    None
}

struct Scanner<'a> {
    parser: &'a mut Parser,
    /// The kinds that have no end-string in the rest of the text.
    unclosed: Vec<Kind>,
    /// The length of the text after the last name that was no reference.
    after_name: usize,
}

impl Scanner<'_> {
    /// Reads the markup that begins a text, and returns it with its length.
    fn markup(&mut self, text: &str, previous: Option<char>) -> Option<(Node, usize)> {
        if text.starts_with(char::is_alphanumeric) {
            return self.simple_reference(text);
        }
        if let Some(label) = note_label(text) {
            let length = label.len() + 2;
            return (reference_suffix(&text[length..]) == "_").then(|| {
                let (key, label) = (self.parser.reference_keys.next(label), label.to_owned());
                (Node::NoteReference { key, label }, length + 1)
            });
        }
        let role = role_name(text);
        let prefix = role.map_or(0, |role| role.len() + 2);
        let mut delimiters = DELIMITERS.into_iter();
        let (kind, start, end) = delimiters.find(|it| text[prefix..].starts_with(it.1))?;
        let rest = &text[prefix + start.len()..];
        let first = rest.chars().next().filter(|it| !it.is_whitespace())?;
        if (role.is_some() && kind != Kind::Interpreted)
            || (role.is_none() && previous.is_some_and(|it| PAIRS.contains(&(it, first))))
            || (kind == Kind::Substitution && first == '|')
            || self.unclosed.contains(&kind)
        {
            return None;
        }
        let Some((content, suffix)) = find_end(kind, end, rest) else {
            self.unclosed.push(kind);
            return None;
        };
        let length = prefix + start.len() + content.len() + end.len() + suffix.len();
        Some((self.parser.delimited(kind, content, role, suffix), length))
    }

    fn simple_reference(&mut self, text: &str) -> Option<(Node, usize)> {
        if text.len() > self.after_name {
            return None;
        }
        let (name, rest) = text.split_at(name_length(text));
        self.after_name = rest.len();
        let suffix = reference_suffix(rest);
        (!suffix.is_empty()).then(|| {
            let link = self.parser.reference(name, suffix, Node::text(name));
            (link, name.len() + suffix.len())
        })
    }
}

impl Parser {
    pub(super) fn inline(&mut self, text: &str) -> Vec<Node> {
        let mut scanner = Scanner {
            parser: self,
            unclosed: Vec::new(),
            after_name: text.len(),
        };
        let (mut nodes, mut written, mut at) = (Vec::new(), 0, 0);
        let (mut previous, mut is_escaped) = (None, false);
        while let Some(found) = text[at..].chars().next() {
            let may_start = !is_escaped
                && (found.is_alphanumeric() || "*`_|:[".contains(found))
                && is_boundary(previous, "-:/'\"<([{");
            if may_start && let Some((node, length)) = scanner.markup(&text[at..], previous) {
                link_urls(&text[written..at], &mut nodes);
                nodes.push(node);
                at += length;
                (written, previous) = (at, None);
                continue;
            }
            is_escaped = found == '\\' && !is_escaped;
            previous = Some(found);
            at += found.len_utf8();
        }
        link_urls(&text[written..], &mut nodes);
        nodes
    }

    fn delimited(&mut self, kind: Kind, content: &str, role: Option<&str>, suffix: &str) -> Node {
        match kind {
            Kind::Strong => Node::leaf("strong", unescape(content)),
            Kind::Emphasis => Node::leaf("em", unescape(content)),
            Kind::Literal => Node::leaf("code", content.replace('\n', " ")),
            Kind::Target => {
                let text = unescape(content);
                let id = self.definitions.new_id(&text);
                let url = Destination::Url(format!("#{id}"));
                self.definitions.define(Name::new(&text), url);
                Node::leaf("span", text).with("id", id)
            }
            Kind::Substitution => {
                let node = Node::Substitution(collapse_spaces(content));
                match suffix {
                    "" => node,
                    _ => self.reference(content, suffix, node),
                }
            }
            Kind::Interpreted if suffix.starts_with('_') => self.phrase_reference(content, suffix),
            Kind::Interpreted => self.role(role.or(role_name(suffix)), content),
        }
    }

    /// Links to the target of a name, or with two underscores to the next anonymous target.
    fn reference(&mut self, name: &str, suffix: &str, content: Node) -> Node {
        let name = match suffix {
            "_" => Name::new(name),
            _ => {
                self.anonymous_references += 1;
                Name::Anonymous(self.anonymous_references)
            }
        };
        Node::Link(Destination::Target(name), vec![content])
    }

    fn phrase_reference(&mut self, content: &str, suffix: &str) -> Node {
        let (title, link) = split_title(content);
        let Some(title) = title else {
            let text = unescape(content);
            return self.reference(&text, suffix, Node::text(&text));
        };
        let text = unescape(if title.is_empty() { link } else { title });
        let destination = destination(link);
        if suffix == "_" {
            let name = Name::new(&text);
            self.definitions.define(name, destination.clone());
        }
        Node::Link(destination, vec![Node::Text(text)])
    }
}
