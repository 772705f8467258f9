//! PHP.

use scan_syntax::Node;

use crate::SymbolKind as Kind;
use crate::walker::{Scope, Walker};

pub(super) fn visit<'a>(walker: &mut Walker<'a>, node: Node<'_>, scope: Scope<'a>) {
    let kind = match node.kind() {
        "namespace_definition" => return walker.container(node, Kind::Module, scope),
        "class_declaration" => return walker.container(node, Kind::Class, scope),
        "interface_declaration" => return walker.container(node, Kind::Interface, scope),
        "trait_declaration" => return walker.container(node, Kind::Trait, scope),
        "enum_declaration" => return walker.container(node, Kind::Enum, scope),
        "const_declaration"
        | "property_declaration"
        | "if_statement"
        | "else_clause"
        | "else_if_clause"
        | "compound_statement"
        | "colon_block"
        | "expression_statement" => {
            return walker.enter(node, scope);
        }
        "method_declaration" if walker.field_text(node, "name") == "__construct" => {
            walker.named(node, Kind::Constructor, scope);
            return walker.enter_field(node, "parameters", scope);
        }
        "const_element" | "function_call_expression" => {
            if let Some(name) = constant_name(walker, node) {
                walker.define(name, node, Kind::Constant, scope);
            }
            return;
        }
        "function_definition" => Kind::Function,
        "method_declaration" => Kind::Method,
        "property_element" | "property_promotion_parameter" => Kind::Property,
        "enum_case" => Kind::Variant,
        _ => return,
    };
    walker.named(node, kind, scope);
}

/// Returns the name in `NAME = 1` or `define('NAME', 1)`.
fn constant_name<'t>(walker: &Walker<'_>, node: Node<'t>) -> Option<Node<'t>> {
    if node.kind() == "const_element" {
        return node.named_child(0);
    }
    let argument = node.child_by_field_name("arguments")?.named_child(0)?;
    let name = argument.named_child(0)?;
    let is_define = walker.field_text(node, "function").trim_start_matches('\\') == "define";
    (is_define && matches!(name.kind(), "string" | "encapsed_string")).then_some(name)
}
