//! C#.

use scan_syntax::{Node, children};

use crate::SymbolKind as Kind;
use crate::walker::{Scope, Walker, child_of_kind};

pub(super) fn visit<'a>(walker: &mut Walker<'a>, node: Node<'_>, scope: Scope<'a>) {
    let kind = match node.kind() {
        "namespace_declaration" => return walker.container(node, Kind::Module, scope),
        "class_declaration" => return walker.container(node, Kind::Class, scope),
        "struct_declaration" => return walker.container(node, Kind::Struct, scope),
        "interface_declaration" => return walker.container(node, Kind::Interface, scope),
        "enum_declaration" => return walker.container(node, Kind::Enum, scope),
        "record_declaration" => {
            let inner = walker.named(node, Kind::Class, scope);
            if let Some(parameters) = child_of_kind(node, "parameter_list") {
                walker.enter(parameters, inner);
            }
            return walker.enter_field(node, "body", inner);
        }
        "file_scoped_namespace_declaration" => {
            walker.named(node, Kind::Module, scope);
            return walker.enter(node, scope);
        }
        "global_statement" => return walker.enter(node, scope),
        "field_declaration" | "event_field_declaration" => return fields(walker, node, scope),
        "method_declaration" => Kind::Method,
        "local_function_statement" => scope.function_kind(),
        "constructor_declaration" => Kind::Constructor,
        "property_declaration" | "event_declaration" => Kind::Property,
        "parameter" if scope.is_type() => Kind::Property,
        "enum_member_declaration" => Kind::Variant,
        "delegate_declaration" => Kind::Type,
        _ => return,
    };
    walker.named(node, kind, scope);
}

fn fields<'a>(walker: &mut Walker<'a>, node: Node<'_>, scope: Scope<'a>) {
    let mut kind = match node.kind() {
        "event_field_declaration" => Kind::Property,
        _ => Kind::Field,
    };
    for child in children(node) {
        match child.kind() {
            "modifier" if walker.text(child) == "const" => kind = Kind::Constant,
            "variable_declaration" => {
                for declarator in children(child) {
                    if declarator.kind() == "variable_declarator" {
                        walker.named(declarator, kind, scope);
                    }
                }
            }
            _ => {}
        }
    }
}
