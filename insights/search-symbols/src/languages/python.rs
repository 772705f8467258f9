//! Python.

use scan_syntax::{Node, children, walk};

use crate::SymbolKind as Kind;
use crate::walker::{Scope, Walker};

pub(super) fn visit<'a>(walker: &mut Walker<'a>, node: Node<'_>, scope: Scope<'a>) {
    match node.kind() {
        "class_definition" => walker.container(node, Kind::Class, scope),
        "function_definition" => function(walker, node, scope.function_kind(), scope),
        "decorated_definition" => decorated(walker, node, scope),
        "assignment" => {
            if let Some(target) = node.child_by_field_name("left") {
                assign(walker, target, node, scope);
            }
            if let Some(value) = node.child_by_field_name("right") {
                walker.visit(value, scope);
            }
        }
        "type_alias_statement" => {
            let mut nodes = walk(node).map(|(node, _)| node);
            if let Some(name) = nodes.find(|it| it.kind() == "identifier") {
                walker.define(name, node, Kind::Type, scope);
            }
        }
        "expression_statement" if !scope.is_local => walker.enter(node, scope),
        "block" | "if_statement" | "elif_clause" | "else_clause" | "try_statement"
        | "except_clause" | "finally_clause" | "with_statement" => walker.enter(node, scope),
        _ => {}
    }
}

fn decorated<'a>(walker: &mut Walker<'a>, node: Node<'_>, scope: Scope<'a>) {
    let Some(definition) = node.child_by_field_name("definition") else {
        return;
    };
    let mut decorators = walker
        .slice(node.start_byte(), definition.start_byte())
        .split_whitespace();
    match scope.is_type()
        && decorators.any(|it| it.ends_with("property") || it.ends_with(".setter"))
    {
        true => function(walker, definition, Kind::Property, scope),
        false => walker.visit(definition, scope),
    }
}

fn function<'a>(walker: &mut Walker<'a>, node: Node<'_>, kind: Kind, scope: Scope<'a>) {
    let inner = Scope {
        is_local: true,
        ..walker.named(node, kind, scope)
    };
    let Some(body) = node.child_by_field_name("body") else {
        return;
    };
    let text = walker.text(body);
    if text.contains("def ") || text.contains("class ") {
        walker.enter(body, inner);
    }
    if scope.is_type() && inner.container == Some("__init__") {
        attributes(walker, body, scope);
    }
}

/// Records the targets of `self.name = …` as fields of the class.
fn attributes<'a>(walker: &mut Walker<'a>, body: Node<'_>, class: Scope<'a>) {
    for (node, _) in walk(body) {
        if node.kind() == "assignment"
            && let Some(target) = node.child_by_field_name("left")
            && walker.field_text(target, "object") == "self"
            && let Some(name) = target.child_by_field_name("attribute")
            && !walker.has_member(walker.text(name), class)
        {
            walker.define(name, node, Kind::Field, class);
        }
    }
}

fn assign<'a>(walker: &mut Walker<'a>, target: Node<'_>, whole: Node<'_>, scope: Scope<'a>) {
    let names = match target.kind() {
        "pattern_list" | "tuple_pattern" => children(target),
        _ => vec![target],
    };
    for name in names.into_iter().filter(|it| it.kind() == "identifier") {
        let kind = match walker.text(name).contains(char::is_lowercase) {
            false => Kind::Constant,
            true if scope.is_type() => Kind::Field,
            true => Kind::Variable,
        };
        walker.define(name, whole, kind, scope);
    }
}
