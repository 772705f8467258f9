//! Java.

use scan_syntax::Node;

use crate::SymbolKind as Kind;
use crate::walker::{Scope, Walker, child_of_kind, field_children};

pub(super) fn visit<'a>(walker: &mut Walker<'a>, node: Node<'_>, scope: Scope<'a>) {
    let kind = match node.kind() {
        "class_declaration" => return walker.container(node, Kind::Class, scope),
        "enum_declaration" => return walker.container(node, Kind::Enum, scope),
        "interface_declaration" | "annotation_type_declaration" => {
            return walker.container(node, Kind::Interface, scope);
        }
        "record_declaration" => {
            let inner = walker.named(node, Kind::Class, scope);
            walker.enter_field(node, "parameters", inner);
            return walker.enter_field(node, "body", inner);
        }
        "enum_body_declarations" => return walker.enter(node, scope),
        "field_declaration" | "constant_declaration" => return fields(walker, node, scope),
        "formal_parameter" if scope.is_type() => Kind::Field,
        "method_declaration" | "annotation_type_element_declaration" => Kind::Method,
        "constructor_declaration" | "compact_constructor_declaration" => Kind::Constructor,
        "enum_constant" => Kind::Variant,
        "module_declaration" => Kind::Module,
        _ => return,
    };
    walker.named(node, kind, scope);
}

fn fields<'a>(walker: &mut Walker<'a>, node: Node<'_>, scope: Scope<'a>) {
    let modifiers = child_of_kind(node, "modifiers").map_or("", |it| walker.text(it));
    let has = |word: &str| modifiers.split_whitespace().any(|it| it == word);
    let kind = match node.kind() == "constant_declaration" || (has("static") && has("final")) {
        true => Kind::Constant,
        false => Kind::Field,
    };
    for declarator in field_children(node, "declarator") {
        walker.named(declarator, kind, scope);
    }
}
