//! Signatures, and whether one accepts the calls that another did.

use scan_core::excerpt;
use scan_syntax::{Language, Node, Source, children, line, walk};

use crate::outline::modifiers;
use crate::words;

/// The most parameters of a function that are compared.
const MAX_PARAMETERS: usize = 64;

/// The most characters of a signature that are shown.
const MAX_TEXT_CHARS: usize = 300;

#[derive(Default)]
pub(crate) struct Signature {
    /// The declaration on one line, without comments and string literals, which may hold secrets.
    pub(crate) text: String,
    /// The line on which the declaration ends.
    pub(crate) end_line: u32,
    parameters: Vec<Parameter>,
    result: String,
    /// Whether it is `async` (Python, Rust) or `static` (other languages).
    is_modified: bool,
}

#[derive(Clone)]
struct Parameter {
    name: String,
    /// The normalised type; empty if it is unknown.
    kind: String,
    is_optional: bool,
    is_rest: bool,
    by_position: bool,
    by_name: bool,
}

/// Returns the leaves below a node, without comments.
pub(crate) fn tokens(node: Node<'_>) -> impl Iterator<Item = Node<'_>> {
    let mut comment_end = 0;
    walk(node).map(|(node, _)| node).filter(move |node| {
        if node.kind().ends_with("comment") {
            comment_end = node.end_byte();
        }
        node.child_count() == 0 && node.start_byte() >= comment_end
    })
}

impl Signature {
    /// Reads the signature of a definition, which is `node` or its value.
    pub(crate) fn of(
        source: &Source<'_>,
        node: Node<'_>,
        definition: Node<'_>,
        owner: &str,
    ) -> Self {
        let field = |name: &str| definition.child_by_field_name(name);
        let body = field(if node.kind() == "type_spec" {
            "type"
        } else {
            "body"
        });
        let end = body.map_or(node.end_byte(), |body| body.start_byte());
        let (mut text, mut copied) = (String::new(), node.start_byte());
        let slice = |start, end| source.file.text().get(start..end).unwrap_or_default();
        for (part, _) in walk(node).take_while(|(part, _)| part.start_byte() < end) {
            let is_string = part.is_named() && part.kind().contains("string");
            if (is_string || part.is_extra()) && part.start_byte() >= copied {
                text.extend([
                    slice(copied, part.start_byte()),
                    if is_string { "\"…\"" } else { "" },
                ]);
                copied = part.end_byte();
            }
        }
        text.push_str(slice(copied, end));
        let text = Vec::from_iter(text.split_whitespace()).join(" ");
        let result = match field("result").or(field("return_type")).or(field("type")) {
            Some(list) if list.kind() == "parameter_list" => parameters(source, list, owner)
                .into_iter()
                .map(|it| it.kind)
                .collect(),
            result => result
                .map(|it| type_of(source, it, owner))
                .unwrap_or_default(),
        };
        let modifier = match source.language {
            Language::Python | Language::Rust => "async",
            _ => "static",
        };
        let list = field("parameters").or(field("parameter"));
        Self {
            text: excerpt(text.trim_end_matches([':', ';']), MAX_TEXT_CHARS),
            end_line: line(body.unwrap_or(node)),
            parameters: list
                .map(|list| parameters(source, list, owner))
                .unwrap_or_default(),
            result,
            is_modified: modifiers(source, node).any(|it| it == modifier),
        }
    }

    /// Returns whether the calls that were valid for `old` are still valid.
    pub(crate) fn accepts(&self, old: &Self, language: Language) -> bool {
        let new = &self.parameters;
        let mut is_passed = vec![false; new.len()];
        for (index, old) in old.parameters.iter().enumerate() {
            let named = new
                .iter()
                .position(|it| it.name == old.name && !matches!(&*it.name, "" | "_"));
            let own = match old.by_position {
                _ if old.is_rest => None,
                true => new.get(index).filter(|it| it.by_position).map(|_| index),
                false => named,
            };
            let rest = new
                .iter()
                .position(|it| it.is_rest && it.by_position == old.by_position);
            let Some(target) = own
                .or(rest)
                .filter(|target| named.is_none_or(|it| it == *target))
            else {
                // JavaScript ignores surplus arguments.
                if language == Language::JavaScript && named.is_none() {
                    continue;
                }
                return false;
            };
            let new = &new[target];
            let lost_name = old.by_name && !new.is_rest && !(new.by_name && named.is_some());
            let is_wider =
                new.kind.starts_with("impl") || new.kind == old.kind.replace("&mut", "&");
            if lost_name
                || old.is_optional && !new.is_optional
                || differ(&old.kind, &new.kind) && !is_wider
            {
                return false;
            }
            is_passed[target] = true;
        }
        new.iter()
            .zip(is_passed)
            .all(|(new, is_passed)| is_passed || new.is_optional)
            && self.is_modified == old.is_modified
            && !differ(&old.result, &self.result)
            && (old.result.is_empty() || !self.result.is_empty() || language != Language::Go)
    }
}

fn differ(old: &str, new: &str) -> bool {
    old != new && !matches!(old, "" | "void") && !matches!(new, "" | "any")
}

fn parameters(source: &Source<'_>, list: Node<'_>, owner: &str) -> Vec<Parameter> {
    let is_python = source.language == Language::Python;
    let (mut all, mut by_position) = (Vec::<Parameter>::new(), true);
    let nodes = if list.kind() == "identifier" {
        vec![list]
    } else {
        children(list)
    };
    for node in nodes
        .into_iter()
        .filter(|it| !it.is_extra())
        .take(MAX_PARAMETERS)
    {
        let (kind, text) = (node.kind(), source.text(node));
        let field = |name: &str| node.child_by_field_name(name);
        let is_rest = is_python && text.starts_with('*')
            || text.starts_with("...")
            || matches!(kind, "variadic_parameter_declaration" | "spread_parameter");
        let name = field("name")
            .or(field("pattern"))
            .map_or(text, |name| source.text(name));
        let is_unnamed = source.language == Language::Go && field("name").is_none();
        let name = words(name)
            .next()
            .filter(|_| !is_unnamed)
            .unwrap_or_default();
        let parameter = Parameter {
            name: excerpt(name, MAX_TEXT_CHARS),
            kind: type_of(source, field("type").unwrap_or(node), owner),
            is_optional: is_rest
                || field("value").is_some()
                || kind == "optional_parameter"
                || source.language == Language::JavaScript,
            is_rest,
            by_position: by_position && !text.starts_with("**"),
            by_name: is_python
                && !is_rest
                && !name.starts_with('_')
                && !matches!(name, "self" | "cls"),
        };
        by_position &= !(is_python && is_rest);
        match kind {
            "positional_separator" => all.iter_mut().for_each(|it| it.by_name = false),
            "keyword_separator" | "attribute_item" | "receiver_parameter" => {}
            _ => {
                // Go declares several parameters with one type.
                let mut cursor = node.walk();
                let others = node
                    .children_by_field_name("name", &mut cursor)
                    .filter(Node::is_named)
                    .skip(1);
                all.push(parameter.clone());
                all.extend(
                    others
                        .take(MAX_PARAMETERS.saturating_sub(all.len()))
                        .map(|name| Parameter {
                            name: source.text(name).to_owned(),
                            ..parameter.clone()
                        }),
                );
            }
        }
    }
    all
}

/// Returns a type without what callers do not depend on: paths, lifetimes, type variables and layout.
fn type_of(source: &Source<'_>, node: Node<'_>, owner: &str) -> String {
    match source.language {
        Language::Python | Language::JavaScript => return String::new(),
        // Only a compiler can tell whether other types became wider or narrower.
        Language::TypeScript => {
            let text = source.text(node).trim_start_matches([':', ' ']);
            return String::from_iter(
                ["string", "number", "boolean"]
                    .into_iter()
                    .filter(|it| *it == text),
            );
        }
        _ => {}
    }
    // Go and Java have real types such as `DB`.
    let variable_length = if source.language == Language::Rust {
        2
    } else {
        1
    };
    let parts = tokens(node).map(|token| match (token.kind(), source.text(token)) {
        ("identifier" | "::" | "'" | "," | "<" | ">" | "." | "@" | "final" | "dyn", _) => "",
        (_, "Self") => owner,
        (_, "...") => "[]",
        (_, text) if text.len() <= variable_length && text.chars().all(char::is_uppercase) => "",
        ("type_identifier", text)
            if source.language == Language::Java && text.starts_with(char::is_lowercase) =>
        {
            ""
        }
        (_, text) => text,
    });
    let text: String = parts.take(MAX_TEXT_CHARS).collect();
    let text = text
        .replace("interface{}", "any")
        .replace("&String", "&str");
    text.trim_start_matches("mut").to_owned()
}
