//! Go.

use scan_syntax::{Node, walk};

use crate::SymbolKind as Kind;
use crate::walker::{Scope, Walker, field_children};

pub(super) fn visit<'a>(walker: &mut Walker<'a>, node: Node<'_>, scope: Scope<'a>) {
    let (kind, scope) = match node.kind() {
        "function_declaration" => (Kind::Function, scope),
        "method_declaration" => {
            let container = receiver(node).map(|name| walker.text(name));
            (Kind::Method, Scope { container, ..scope })
        }
        "method_elem" => (Kind::Method, scope),
        "field_declaration" => (Kind::Field, scope),
        "const_spec" => (Kind::Constant, scope),
        "var_spec" => (Kind::Variable, scope),
        "type_alias" => (Kind::Type, scope),
        "type_spec" => return named_type(walker, node, scope),
        "type_declaration"
        | "const_declaration"
        | "var_declaration"
        | "var_spec_list"
        | "field_declaration_list" => return walker.enter(node, scope),
        _ => return,
    };
    for name in field_children(node, "name") {
        walker.define(name, node, kind, scope);
    }
}

fn named_type<'a>(walker: &mut Walker<'a>, node: Node<'_>, scope: Scope<'a>) {
    let kind = match node.child_by_field_name("type").map(|it| it.kind()) {
        Some("struct_type") => Kind::Struct,
        Some("interface_type") => Kind::Interface,
        _ => Kind::Type,
    };
    let inner = walker.named(node, kind, scope);
    walker.enter_field(node, "type", inner);
}

fn receiver(method: Node<'_>) -> Option<Node<'_>> {
    walk(method.child_by_field_name("receiver")?)
        .map(|(node, _)| node)
        .find(|node| node.kind() == "type_identifier")
}
