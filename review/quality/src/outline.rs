//! The items that a file defines, with their visibility and size.

use std::collections::HashSet;
use std::ops::RangeInclusive;

use scan_core::{LineSet, excerpt};
use scan_syntax::{Language, Node, Source, children, line, lines};

use crate::signature::{Signature, tokens};
use crate::{grammar, words};

/// The most characters of a qualified name.
const MAX_NAME_CHARS: usize = 200;

/// The name of a JavaScript module's default export, if it has no other.
pub(crate) const DEFAULT_EXPORT: &str = "default export";

#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) enum Kind {
    Function,
    Type,
    /// A variable or re-export, of which only the name is known.
    Alias,
}

pub(crate) struct Item {
    /// The qualified name, such as `Client.send`.
    pub(crate) name: String,
    pub(crate) kind: Kind,
    pub(crate) lines: RangeInclusive<u32>,
    pub(crate) signature: Signature,
    pub(crate) is_public: bool,
    pub(crate) is_documented: bool,
    /// Whether a base class or trait declares it too.
    pub(crate) is_override: bool,
    pub(crate) is_type_alias: bool,
    pub(crate) complexity: u32,
    /// The body's lines of code, without those of nested functions.
    pub(crate) length: u32,
}

#[derive(Default)]
pub(crate) struct Outline<'a> {
    pub(crate) items: Vec<Item>,
    /// The lines of tests within the file.
    pub(crate) tests: LineSet,
    /// Words that may name items which the tree does not show, such as those in macros.
    pub(crate) opaque: HashSet<&'a str>,
    pub(crate) default_export: Option<&'a str>,
}

/// Returns a qualified name's owner, which may be empty, and its last part.
pub(crate) fn split_name(name: &str) -> (&str, &str) {
    name.rsplit_once('.').unwrap_or(("", name))
}

impl<'a> Outline<'a> {
    pub(crate) fn of(source: &Source<'a>) -> Self {
        let mut reader = Reader {
            source,
            outline: Self::default(),
            tests: Vec::new(),
            listed: None,
            last_line: 0,
        };
        let scope = Scope {
            is_private: !is_library(source),
            ..Scope::default()
        };
        reader.visit(source.root(), scope);
        if source.root().has_error() {
            reader.outline.opaque.extend(words(source.file.text()));
        }
        reader.apply_exports(scope);
        Self {
            tests: reader.tests.into_iter().collect(),
            ..reader.outline
        }
    }

    /// Returns the functions that have a body.
    pub(crate) fn functions(&self) -> impl Iterator<Item = &Item> {
        self.items.iter().filter(|item| item.complexity > 0)
    }
}

/// Returns whether other projects can import a file.
#[rustfmt::skip]
fn is_library(source: &Source<'_>) -> bool {
    const PRIVATE: &[&str] = &["internal", "bin", "scripts", "docs", "main.rs", "build.rs", "setup.py"];
    let is_private = |part: &str| {
        PRIVATE.contains(&part)
            || part.starts_with('.') || part.contains(".config.") || part.contains(".stories.")
            || source.language == Language::Python && part.starts_with('_') && !part.starts_with("__init__")
    };
    let is_main = |node: &Node<'_>| node.kind() == "package_clause" && words(source.text(*node)).eq(["package", "main"]);
    !source.file.path.split('/').any(is_private) && !children(source.root()).iter().any(is_main)
}

#[derive(Clone, Copy, Default)]
struct Scope<'s> {
    owner: &'s str,
    /// The index of the enclosing function.
    function: Option<usize>,
    /// Whether nothing here can be public.
    is_private: bool,
    /// Whether items here are public without a modifier of their own.
    is_exported: bool,
    is_override: bool,
    is_documented: bool,
}

struct Reader<'s, 'a> {
    source: &'s Source<'a>,
    outline: Outline<'a>,
    tests: Vec<RangeInclusive<u32>>,
    /// The names in Python's `__all__`.
    listed: Option<HashSet<&'a str>>,
    last_line: u32,
}

impl<'a> Reader<'_, 'a> {
    fn visit(&mut self, node: Node<'_>, mut scope: Scope<'_>) {
        let (source, kind) = (self.source, node.kind());
        let grammar = grammar::of(source.language);
        if let Some(index) = scope.function {
            let item = &mut self.outline.items[index];
            item.complexity += u32::from(grammar.branches.contains(&kind));
            if node.child_count() == 0 || kind == "token_tree" {
                for line in tokens(node).map(line) {
                    item.length += u32::from(std::mem::replace(&mut self.last_line, line) < line);
                }
            }
        }
        if !node.is_named() || kind == "token_tree" && scope.function.is_some() {
            return;
        } else if let Some([_, name, value]) = grammar.bindings.iter().find(|it| it[0] == kind) {
            return self.bind(
                node,
                source.field_text(node, name),
                node.child_by_field_name(value),
                scope,
            );
        } else if grammar.functions.contains(&kind) || grammar.types.contains(&kind) {
            let name = if kind == "impl_item" { "type" } else { "name" };
            return self.define(node, node, source.field_text(node, name), scope);
        }
        let text = source.text(node);
        match kind {
            "export_statement" => {
                scope.is_exported = true;
                if let Some(value) = node.child_by_field_name("value") {
                    return self.bind(node, "module.exports", Some(value), scope);
                } else if text.starts_with("export default") {
                    let declaration = node.child_by_field_name("declaration");
                    self.outline.default_export =
                        declaration.map(|it| source.field_text(it, "name"));
                } else if text.starts_with("export * from") {
                    self.add(node, "*", Kind::Alias, false, scope);
                }
            }
            "shorthand_property_identifier" if scope.is_exported => {
                self.add(node, text, Kind::Alias, true, scope)
            }
            "spread_element" if scope.is_exported => self.add(node, "*", Kind::Alias, false, scope),
            "export_clause" | "use_declaration" | "import_from_statement" => {
                self.reexport(node, scope)
            }
            "statement_block" => scope.is_exported = false,
            "arguments" | "object_creation_expression" | "enum_constant" => scope.is_private = true,
            "token_tree" => {
                return self.outline.opaque.extend(words(text));
            }
            "augmented_assignment" if text.starts_with("__all__") => self
                .listed
                .get_or_insert_default()
                .extend(words(text).skip(1)),
            _ => {}
        }
        self.visit_children(node, scope);
    }

    /// Visits children, applying comments and attributes to the node that follows them.
    fn visit_children(&mut self, node: Node<'_>, scope: Scope<'_>) {
        let (mut next, mut is_test) = (scope, false);
        for child in node.children(&mut node.walk()) {
            if child.kind().ends_with("comment") || is_docstring(child) {
                next.is_documented =
                    !self.source.file.text().as_bytes()[child.end_byte()..].starts_with(b"\n\n");
            } else if child.kind() == "attribute_item" {
                let text = self.source.text(child);
                is_test |= words(text).any(|word| word == "test") && !text.contains("not(");
                next.is_private |= text.contains("doc(hidden)");
            } else if std::mem::take(&mut is_test) {
                self.tests.push(lines(child));
                next = scope;
            } else {
                self.visit(child, next);
                if child.is_named() && child.kind() != "decorator" {
                    next = Scope {
                        is_documented: false,
                        ..scope
                    };
                }
            }
        }
    }

    /// Records a name that is given to a value.
    fn bind(
        &mut self,
        node: Node<'_>,
        mut name: &'a str,
        value: Option<Node<'_>>,
        mut scope: Scope<'_>,
    ) {
        let source = self.source;
        let grammar = grammar::of(source.language);
        let kind = value.map_or("", |value| value.kind());
        if name == "__all__" {
            self.listed
                .get_or_insert_default()
                .extend(words(source.text(node)).skip(1));
        } else if name == "module.exports" {
            scope.is_exported = true;
            name = match value {
                Some(value) if kind == "object" => {
                    self.outline.opaque.insert(DEFAULT_EXPORT);
                    return self.visit(value, scope);
                }
                Some(value) if kind == "identifier" => source.text(value),
                _ => DEFAULT_EXPORT,
            };
            self.outline.default_export = Some(name);
        } else if let Some(rest) = name.trim_start_matches("module.").strip_prefix("exports.") {
            (name, scope.is_exported) = (rest, true);
        }
        let name = name.replace(".prototype", "");
        if let Some(value) = value.filter(|_| grammar.functions.contains(&kind) || kind == "class")
        {
            return self.define(node, value, &name, scope);
        }
        if scope.function.is_none() {
            let is_public =
                source.language != Language::Python && self.is_visible(node, &name, scope);
            self.add(node, &name, Kind::Alias, is_public, scope);
        }
        let owner = qualify(scope.owner, &name);
        let scope = Scope {
            owner: &owner,
            is_private: true,
            ..scope
        };
        value.into_iter().for_each(|value| self.visit(value, scope));
    }

    /// Records the names that an import or export list introduces.
    fn reexport(&mut self, node: Node<'_>, scope: Scope<'_>) {
        let tokens = Vec::from_iter(tokens(node).map(|token| self.source.text(token)));
        for (index, name) in tokens.iter().enumerate() {
            let is_last = tokens
                .get(index + 1)
                .is_none_or(|next| [",", "}", ")", ";"].contains(next));
            if is_last && (*name == "*" || words(name).eq([*name])) {
                let is_public = match self.source.language {
                    Language::Python => tokens[..index].ends_with(&[*name, "as"]),
                    Language::Rust => tokens.starts_with(&["pub", "use"]),
                    _ => true,
                };
                let is_default = *name == "default" && node.kind() == "export_clause";
                let name = if is_default { DEFAULT_EXPORT } else { name };
                self.add(node, name, Kind::Alias, is_public && name != "*", scope);
            }
        }
    }

    /// Records a function or type. `node` gives it its name, and may be the definition itself.
    fn define(&mut self, node: Node<'_>, definition: Node<'_>, name: &str, scope: Scope<'_>) {
        let (source, kind) = (self.source, definition.kind());
        let is_function = grammar::of(source.language).functions.contains(&kind);
        let body =
            definition.child_by_field_name(if kind == "type_spec" { "type" } else { "body" });
        let receiver = node
            .child_by_field_name("receiver")
            .and_then(|list| list.named_child(0));
        let name = match receiver.and_then(|it| words(source.field_text(it, "type")).next()) {
            Some(owner) => format!("{owner}.{name}"),
            None if name.is_empty() => "<anonymous>".to_owned(),
            None if kind == "impl_item" => words(name).next().unwrap_or_default().to_owned(),
            None => name.to_owned(),
        };
        let is_public = kind == "impl_item" || self.is_visible(node, &name, scope);
        let (owner, index) = (qualify(scope.owner, &name), self.outline.items.len());
        if kind != "impl_item" {
            let own_kind = match body {
                _ if is_function => Kind::Function,
                None if kind == "mod_item" => Kind::Alias,
                _ => Kind::Type,
            };
            self.add(node, &name, own_kind, is_public, scope);
            let (item, text) = (&mut self.outline.items[index], source.text(definition));
            item.signature = Signature::of(source, node, definition, split_name(&owner).0);
            item.complexity = u32::from(is_function && body.is_some());
            item.is_override |=
                modifiers(source, node).any(|it| it.eq_ignore_ascii_case("override"));
            if source.language == Language::Python {
                item.is_documented = body
                    .and_then(|it| it.named_child(0))
                    .is_some_and(is_docstring);
                item.is_override |=
                    is_function && name != "__init__" && text.contains(&format!("super().{name}("));
            }
            if name == "__getattr__" {
                self.outline.opaque.extend(words(text));
            }
        }
        let is_override = kind == "impl_item" && node.child_by_field_name("trait").is_some();
        let inner = Scope {
            owner: &owner,
            function: is_function.then_some(index),
            // `apply_exports` decides about the members of top-level types.
            is_private: scope.is_private || is_function || !is_public && !scope.owner.is_empty(),
            is_exported: is_override || matches!(kind, "trait_item" | "interface_declaration"),
            is_override,
            is_documented: false,
        };
        body.into_iter().for_each(|body| self.visit(body, inner));
    }

    /// Returns whether an item's own name and modifiers make it public.
    fn is_visible(&self, node: Node<'_>, name: &str, scope: Scope<'_>) -> bool {
        let has = |modifier| modifiers(self.source, node).any(|it| it == modifier);
        let (owner, name) = split_name(name);
        match self.source.language {
            Language::Python => !name.starts_with('_') || matches!(name, "__init__" | "__call__"),
            Language::Go => {
                name.starts_with(char::is_uppercase) && !owner.starts_with(char::is_lowercase)
            }
            Language::Rust => scope.is_exported || has("pub") && !has("("),
            Language::CSharp | Language::Php => has("public"),
            Language::Java => has("public") || scope.is_exported && !has("private"),
            Language::JavaScript | Language::TypeScript => {
                let is_member = !owner.is_empty() || !scope.owner.is_empty();
                (is_member || scope.is_exported)
                    && !name.starts_with(['_', '#', '<', '{'])
                    && !name.ends_with(']')
                    && !has("private")
            }
        }
    }

    fn add(&mut self, node: Node<'_>, name: &str, kind: Kind, is_public: bool, scope: Scope<'_>) {
        self.outline.items.push(Item {
            name: qualify(scope.owner, name),
            kind,
            lines: lines(node),
            signature: Signature::default(),
            is_public: is_public && !scope.is_private,
            is_documented: scope.is_documented,
            is_override: scope.is_override,
            is_type_alias: matches!(
                node.kind(),
                "type_item" | "type_alias" | "type_alias_declaration"
            ),
            complexity: 0,
            length: 0,
        });
    }

    /// Applies export lists to the items that they name, and the visibility of types to their members.
    fn apply_exports(&mut self, scope: Scope<'_>) {
        let (items, language) = (&mut self.outline.items, self.source.language);
        let names = |keep: &dyn Fn(&Item) -> bool| -> HashSet<String> {
            items
                .iter()
                .filter(|item| keep(item))
                .map(|item| item.name.clone())
                .collect()
        };
        let defined = names(&|item| item.kind != Kind::Alias);
        let exported = match &self.listed {
            Some(listed) => names(&|item| !scope.is_private && listed.contains(&*item.name)),
            None => names(&|item| item.is_public),
        };
        items.retain(|item| item.kind != Kind::Alias || !defined.contains(&item.name));
        for item in items {
            item.is_public = match item.name.split_once('.') {
                Some((root, _)) => {
                    let is_elsewhere = matches!(language, Language::Go | Language::Rust)
                        && !defined.contains(root);
                    item.is_public && (is_elsewhere || exported.contains(root))
                }
                None => exported.contains(&item.name),
            };
        }
    }
}

fn qualify(owner: &str, name: &str) -> String {
    let name = excerpt(name, MAX_NAME_CHARS);
    excerpt(
        format!("{owner}.{name}").trim_start_matches('.'),
        MAX_NAME_CHARS,
    )
}

/// Returns the tokens before an item's name.
pub(crate) fn modifiers<'a>(source: &Source<'a>, node: Node<'_>) -> impl Iterator<Item = &'a str> {
    let end = node
        .child_by_field_name("name")
        .map_or(0, |name| name.start_byte());
    tokens(node)
        .take_while(move |token| token.start_byte() < end)
        .map(|token| source.text(token))
}

fn is_docstring(node: Node<'_>) -> bool {
    node.kind() == "expression_statement" && node.child(0).is_some_and(|it| it.kind() == "string")
}
