//! Checks nodes against the shapes that the grammar gives them.

use super::{Faults, quote};
use crate::expression::{Expression, Segment, segments};
use crate::{Node, NodeKind};

/// The most characters of a string that contains an expression.
const MAX_TEMPLATE_CHARS: usize = 21_000;

/// Keys with the shapes of their values. A name that ends in `!` is required, and `*` stands for all others.
pub(super) type Fields = &'static [(&'static str, Shape)];

/// The allowed form of a node. Lists of words are separated by spaces.
#[derive(Clone, Copy)]
pub(super) enum Shape {
    /// Anything, without a look at its expressions.
    Ignored,
    /// Anything.
    Any,
    /// A scalar, which keeps its type.
    Scalar,
    /// A scalar, which becomes text unless it is null.
    Text,
    /// The same, but not empty.
    Name,
    Boolean,
    Number,
    /// One of these words.
    Word(&'static str),
    /// An expression with or without `${{ }}`.
    If,
    List(&'static Shape),
    /// A mapping with the keys of all these groups.
    Keys(&'static [Fields]),
    /// A mapping with any keys.
    Map(&'static Shape),
    Optional(&'static Shape),
    /// The first of these that is of the node's kind: scalar, sequence or mapping.
    Either(&'static [Shape]),
    /// A mapping whose shape is chosen by the first of these keys that it has; the message if it has none.
    ByKey(Fields, &'static str),
    /// A shape in which expressions may use these contexts and functions.
    In(&'static str, &'static Shape),
    /// A shape that a function chooses.
    Chosen(fn(&Node) -> Shape),
    /// A mapping whose values have the shapes that a function gives their keys.
    Table(fn(&str) -> Result<Shape, String>),
}

impl Shape {
    /// Reports where the node differs from the shape. `scope` lists what its expressions may use.
    pub(super) fn check(self, node: &mut Node, scope: &str, faults: &mut Faults) {
        let result = match self {
            Self::Ignored => Ok(()),
            Self::Optional(_) if node.is_null() => Ok(()),
            Self::In(scope, shape) => return shape.check(node, scope, faults),
            Self::Optional(shape) => return shape.check(node, scope, faults),
            Self::Chosen(choose) => return choose(node).check(node, scope, faults),
            _ if node.has_expression() => check_template(node.as_str(), scope),
            _ if !self.has_kind_of(node) => Err(self.mismatch(node)),
            _ => self.check_literal(node, scope, faults),
        };
        faults.keep(node, result);
    }

    fn check_literal(
        self,
        node: &mut Node,
        scope: &str,
        faults: &mut Faults,
    ) -> Result<(), String> {
        match (self, &mut node.kind) {
            (Self::Either(shapes), _) => {
                if let Some(shape) = shapes.iter().find(|shape| shape.has_kind_of(node)) {
                    shape.check(node, scope, faults);
                }
            }
            (Self::ByKey(variants, message), _) => {
                let mut keys = node.entries().iter();
                let shape = keys.find_map(|(key, _)| find(&[variants], key.as_str()));
                shape.ok_or(message)?.check(node, scope, faults);
            }
            (_, NodeKind::Sequence(items)) => {
                let shape = if let Self::List(item) = self {
                    *item
                } else {
                    self
                };
                for item in items {
                    shape.check(item, scope, faults);
                }
            }
            (_, NodeKind::Mapping(entries)) => {
                for (key, value) in entries {
                    let shape = self.shape_of_value(key, scope);
                    if let Some(shape) = faults.keep(key, shape) {
                        shape.check(value, scope, faults);
                    }
                }
                return self.check_required(node);
            }
            (Self::If, NodeKind::Text(text)) if !text.trim().is_empty() => {
                return check_expression(text, scope);
            }
            (Self::Text | Self::Name, NodeKind::Bool(_) | NodeKind::Number(_)) => {
                node.kind = NodeKind::Text(node.to_value().to_text());
            }
            _ => {}
        }
        match self {
            Self::Name if node.as_str().is_empty() => Err(self.mismatch(node)),
            Self::Word(words) if !has_word(words, node.as_str()) => Err(self.mismatch(node)),
            _ => Ok(()),
        }
    }

    fn shape_of_value(self, key: &Node, scope: &str) -> Result<Self, String> {
        let name = key.as_str();
        if name.is_empty() {
            return Err("a key cannot be empty".to_owned());
        }
        if key.has_expression() {
            let is_insert = matches!(
                segments(name).as_deref(),
                Ok([Segment::Expression("insert")])
            );
            if is_insert && !scope.is_empty() {
                return Ok(Self::Map(&Self::Any));
            }
            return check_template(name, scope).map(|()| Self::Any);
        }
        match self {
            Self::Map(shape) => Ok(*shape),
            Self::Table(shape_of) => shape_of(name),
            Self::Keys(groups) => find(groups, name).or(find(groups, "*")).ok_or_else(|| {
                let names = names(groups).map(|name| name.trim_end_matches('!'));
                format!("unknown key {}; use {}", quote(name), alternatives(names))
            }),
            _ => Ok(self),
        }
    }

    fn check_required(self, node: &Node) -> Result<(), String> {
        let Self::Keys(groups) = self else {
            return Ok(());
        };
        let may_be = |key: &Node, name| key.as_str() == name || key.has_expression();
        let mut required = names(groups).filter_map(|name| name.strip_suffix('!'));
        match required.find(|name| !node.entries().iter().any(|(key, _)| may_be(key, *name))) {
            Some(name) => Err(format!("the key `{name}` is missing")),
            None => Ok(()),
        }
    }

    fn has_kind_of(self, node: &Node) -> bool {
        match (self, &node.kind) {
            (Self::Any, _) => true,
            (Self::Either(shapes), _) => shapes.iter().any(|shape| shape.has_kind_of(node)),
            (Self::Boolean, kind) => matches!(kind, NodeKind::Bool(_)),
            (Self::Number, kind) => matches!(kind, NodeKind::Number(_)),
            (Self::List(_), kind) => matches!(kind, NodeKind::Sequence(_)),
            (Self::Keys(_) | Self::Map(_) | Self::ByKey(..) | Self::Table(_), kind) => {
                matches!(kind, NodeKind::Mapping(_))
            }
            (_, kind) => !matches!(kind, NodeKind::Sequence(_) | NodeKind::Mapping(_)),
        }
    }

    fn describe(self) -> String {
        match self {
            Self::Word(words) => alternatives(words.split(' ')),
            Self::Either(shapes) => {
                Vec::from_iter(shapes.iter().map(|s| s.describe())).join(" or ")
            }
            Self::Boolean => "`true` or `false`".to_owned(),
            Self::Number => "a number".to_owned(),
            Self::List(_) => "a list".to_owned(),
            Self::Keys(_) | Self::Map(_) | Self::ByKey(..) | Self::Table(_) => {
                "a mapping".to_owned()
            }
            _ => "text".to_owned(),
        }
    }

    fn mismatch(self, node: &Node) -> String {
        let found = match &node.kind {
            NodeKind::Sequence(_) => "a list".to_owned(),
            NodeKind::Mapping(_) => "a mapping".to_owned(),
            NodeKind::Text(text) if !text.is_empty() => format!("the text {}", quote(text)),
            NodeKind::Null | NodeKind::Text(_) => "nothing".to_owned(),
            _ => quote(&node.to_value().to_text()),
        };
        format!("expected {}, but found {found}", self.describe())
    }
}

fn names(groups: &[Fields]) -> impl Iterator<Item = &'static str> {
    groups.iter().copied().flatten().map(|(name, _)| *name)
}

fn find(groups: &[Fields], key: &str) -> Option<Shape> {
    let mut fields = groups.iter().copied().flatten();
    let field = fields.find(|(name, _)| name.trim_end_matches('!') == key);
    field.map(|(_, shape)| *shape)
}

/// Returns whether a list of words has this one.
pub(super) fn has_word(words: &str, word: &str) -> bool {
    words.split_whitespace().any(|listed| listed == word)
}

/// Lists words as in "`a`, `b` or `c`".
pub(super) fn alternatives<'a>(words: impl Iterator<Item = &'a str>) -> String {
    let words = Vec::from_iter(words.map(quote));
    match words.split_last() {
        Some((last, others @ [_, ..])) => format!("{} or {last}", others.join(", ")),
        _ => words.concat(),
    }
}

fn check_template(text: &str, scope: &str) -> Result<(), String> {
    if scope.is_empty() {
        return Err("an expression is not allowed here".to_owned());
    }
    if text.chars().count() > MAX_TEMPLATE_CHARS {
        return Err(format!(
            "text with an expression may have at most {MAX_TEMPLATE_CHARS} characters; \
             pass the expression through `env`"
        ));
    }
    for segment in segments(text).map_err(|error| error.0)? {
        if let Segment::Expression(source) = segment {
            check_expression(source, scope)?;
        }
    }
    Ok(())
}

fn check_expression(source: &str, scope: &str) -> Result<(), String> {
    let expression = Expression::parse(source).map_err(|error| error.0)?;
    for context in expression.contexts() {
        let is_forge = has_word("devflow gitea", &context);
        if !has_word(scope, if is_forge { "github" } else { &context }) {
            let others = alternatives(scope.split(' ').filter(|word| !word.ends_with("()")));
            let context = quote(&context);
            return Err(format!(
                "the context {context} is not available here; use {others}"
            ));
        }
    }
    for (function, arguments) in expression.functions() {
        let is_status = has_word("always cancelled failure success", &function);
        if is_status && !has_word(scope, "status()") {
            return Err(format!("`{function}()` is available only in `if`"));
        }
        if is_status && arguments > 0 && has_word(scope, "steps") {
            return Err(format!("`{function}()` takes no arguments in a step"));
        }
        if function == "hashfiles" && !has_word(scope, "hashFiles()") {
            return Err("`hashFiles()` is available only in steps".to_owned());
        }
    }
    Ok(())
}
