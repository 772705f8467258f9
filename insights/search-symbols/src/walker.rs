//! Visits the declarations of a tree. Each language decides which nodes to enter.

use scan_syntax::{Language, Node, line};

use crate::{Definition, MAX_DEFINITIONS, MAX_NAME_BYTES, SymbolKind, languages};

/// The deepest recursion.
const MAX_LEVEL: u8 = 60;

/// Returns the definitions and `impl` blocks of a tree, in source order.
pub(crate) fn outline(root: Node<'_>, text: &str, language: Language) -> Vec<Definition> {
    let mut walker = Walker {
        text,
        visit: languages::visitor(language),
        level: 0,
        found: Vec::new(),
    };
    match root.is_error() {
        true => walker.recover(root, Scope::default()),
        false => walker.enter(root, Scope::default()),
    }
    walker.found
}

/// A language's handling of one node.
pub(crate) type Visit = for<'a> fn(&mut Walker<'a>, Node<'_>, Scope<'a>);

/// The context of a node.
#[derive(Clone, Copy, Default)]
pub(crate) struct Scope<'a> {
    pub(crate) container: Option<&'a str>,
    /// The kind of the nearest definition.
    pub(crate) kind: Option<SymbolKind>,
    pub(crate) depth: u8,
    /// Whether a function surrounds it.
    pub(crate) is_local: bool,
}

impl Scope<'_> {
    /// Returns whether the nearest definition is a type.
    pub(crate) fn is_type(self) -> bool {
        use SymbolKind::{Class, Enum, Implementation, Interface, Struct, Trait};
        matches!(
            self.kind,
            Some(Class | Enum | Implementation | Interface | Struct | Trait)
        )
    }

    /// Returns the kind of a function that is declared here.
    pub(crate) fn function_kind(self) -> SymbolKind {
        match self.is_type() {
            true => SymbolKind::Method,
            false => SymbolKind::Function,
        }
    }
}

/// Collects the definitions of one file.
pub(crate) struct Walker<'a> {
    text: &'a str,
    visit: Visit,
    level: u8,
    found: Vec<Definition>,
}

impl<'a> Walker<'a> {
    pub(crate) fn text(&self, node: Node<'_>) -> &'a str {
        self.slice(node.start_byte(), node.end_byte())
    }

    pub(crate) fn slice(&self, start: usize, end: usize) -> &'a str {
        self.text.get(start..end).unwrap_or_default()
    }

    /// Returns the text of a node's field, which is empty if it is missing.
    pub(crate) fn field_text(&self, node: Node<'_>, field: &str) -> &'a str {
        node.child_by_field_name(field)
            .map_or("", |child| self.text(child))
    }

    /// Visits a node.
    pub(crate) fn visit(&mut self, node: Node<'_>, scope: Scope<'a>) {
        if self.level >= MAX_LEVEL || self.found.len() >= MAX_DEFINITIONS {
            return;
        }
        self.level += 1;
        match node.is_error() {
            true => self.recover(node, scope),
            false => (self.visit)(self, node, scope),
        }
        self.level -= 1;
    }

    /// Visits what the grammar rejected. An unfinished declaration is only a keyword and a name there.
    fn recover(&mut self, error: Node<'_>, scope: Scope<'a>) {
        let mut expected: Option<SymbolKind> = None;
        for child in error.children(&mut error.walk()) {
            if let Some(kind) = expected.filter(|_| child.kind().ends_with("identifier")) {
                self.define(child, child, kind, scope);
            } else if child.is_named() {
                self.visit(child, scope);
            }
            expected = match child.kind() {
                "def" | "fn" | "func" | "function" => Some(scope.function_kind()),
                keyword @ ("class" | "enum" | "interface" | "struct" | "trait") => {
                    SymbolKind::parse(keyword)
                }
                _ => None,
            };
        }
    }

    /// Visits the named children of a node.
    pub(crate) fn enter(&mut self, node: Node<'_>, scope: Scope<'a>) {
        for child in node.named_children(&mut node.walk()) {
            self.visit(child, scope);
        }
    }

    /// Visits the named children of a node's field.
    pub(crate) fn enter_field(&mut self, node: Node<'_>, field: &str, scope: Scope<'a>) {
        if let Some(child) = node.child_by_field_name(field) {
            self.enter(child, scope);
        }
    }

    /// Records a declaration by its field `name`, and returns the scope inside it.
    pub(crate) fn named(
        &mut self,
        node: Node<'_>,
        kind: SymbolKind,
        scope: Scope<'a>,
    ) -> Scope<'a> {
        match node.child_by_field_name("name") {
            Some(name) => self.define(name, node, kind, scope),
            None => scope,
        }
    }

    /// Records a declaration by its field `name`, and visits its `body`.
    pub(crate) fn container(&mut self, node: Node<'_>, kind: SymbolKind, scope: Scope<'a>) {
        let inner = self.named(node, kind, scope);
        self.enter_field(node, "body", inner);
    }

    /// Records that `whole` declares `name`, and returns the scope inside it.
    pub(crate) fn define(
        &mut self,
        name: Node<'_>,
        whole: Node<'_>,
        kind: SymbolKind,
        scope: Scope<'a>,
    ) -> Scope<'a> {
        let text = match name.kind() {
            "string" | "encapsed_string" => self.text(name).trim_matches(['"', '\'']),
            "variable_name" => self.text(name).trim_start_matches('$'),
            "computed_property_name" => self.text(name),
            _ => bare_name(self.text(name)),
        };
        self.define_as(text, name, whole, kind, scope)
    }

    /// Like [`Self::define`], under another name than the text of the node `name`.
    pub(crate) fn define_as(
        &mut self,
        text: &'a str,
        name: Node<'_>,
        whole: Node<'_>,
        kind: SymbolKind,
        scope: Scope<'a>,
    ) -> Scope<'a> {
        use SymbolKind::{Constructor, Function, Method};
        let is_valid = !matches!(text, "" | "_") && text.len() <= MAX_NAME_BYTES;
        let is_recorded = is_valid && self.found.len() < MAX_DEFINITIONS;
        if is_recorded {
            let end = whole.end_position();
            let end_line = end.row as u32 + u32::from(end.column > 0);
            let container = scope.container.filter(|it| it.len() <= MAX_NAME_BYTES);
            self.found.push(Definition {
                name: text.to_owned(),
                kind,
                line: line(name),
                column: name.start_position().column as u32,
                end_line: end_line.max(line(name)),
                container: container.map(str::to_owned),
                depth: scope.depth,
                is_local: scope.is_local,
            });
        }
        Scope {
            container: is_valid.then_some(text),
            kind: Some(kind),
            depth: scope.depth.saturating_add(u8::from(is_recorded)),
            is_local: scope.is_local || matches!(kind, Function | Method | Constructor),
        }
    }

    /// Returns whether the container already has a field or property of this name.
    pub(crate) fn has_member(&self, name: &str, scope: Scope<'a>) -> bool {
        let members = self.found.iter().rev().take(500);
        members
            .take_while(|it| it.depth >= scope.depth)
            .any(|it| it.depth == scope.depth && it.name == name)
    }
}

/// Removes the marks of raw identifiers and private members.
pub(crate) fn bare_name(text: &str) -> &str {
    match text.as_bytes() {
        [b'r', b'#', ..] => &text[2..],
        [b'#' | b'@', ..] => &text[1..],
        _ => text,
    }
}

/// Returns the first named child of a kind.
pub(crate) fn child_of_kind<'t>(node: Node<'t>, kind: &str) -> Option<Node<'t>> {
    let children = scan_syntax::children(node);
    children.into_iter().find(|child| child.kind() == kind)
}

/// Returns the named children in a field.
pub(crate) fn field_children<'t>(node: Node<'t>, field: &str) -> Vec<Node<'t>> {
    node.children_by_field_name(field, &mut node.walk())
        .filter(Node::is_named)
        .collect()
}
