//! Rust.

use scan_syntax::Node;

use crate::SymbolKind as Kind;
use crate::walker::{Scope, Walker, child_of_kind};

pub(super) fn visit<'a>(walker: &mut Walker<'a>, node: Node<'_>, scope: Scope<'a>) {
    let kind = match node.kind() {
        "function_item" | "function_signature_item" => scope.function_kind(),
        "struct_item" | "union_item" => Kind::Struct,
        "enum_item" => Kind::Enum,
        "enum_variant" => Kind::Variant,
        "field_declaration" => Kind::Field,
        "trait_item" => Kind::Trait,
        "mod_item" => Kind::Module,
        "type_item" | "associated_type" => Kind::Type,
        "const_item" | "static_item" => Kind::Constant,
        "macro_definition" => Kind::Macro,
        "impl_item" => return implementation(walker, node, scope),
        "foreign_mod_item" => return walker.enter_field(node, "body", scope),
        "expression_statement" if !scope.is_local => return walker.enter(node, scope),
        "macro_invocation" if !scope.is_local => return macro_items(walker, node, scope),
        _ => return,
    };
    walker.container(node, kind, scope);
}

fn implementation<'a>(walker: &mut Walker<'a>, node: Node<'_>, scope: Scope<'a>) {
    let Some(target) = node.child_by_field_name("type") else {
        return;
    };
    let mut name = target;
    while let Some(inner) = name
        .child_by_field_name("type")
        .or_else(|| name.child_by_field_name("name"))
    {
        name = inner;
    }
    let first = node.child_by_field_name("trait").unwrap_or(target);
    let title = walker.slice(first.start_byte(), target.end_byte());
    let inner = Scope {
        container: Some(walker.text(name)),
        ..walker.define_as(title, first, node, Kind::Implementation, scope)
    };
    walker.enter_field(node, "body", inner);
}

/// Finds the items in a call such as `thread_local! { … }`, whose arguments are only tokens.
fn macro_items<'a>(walker: &mut Walker<'a>, node: Node<'_>, scope: Scope<'a>) {
    let Some(tree) = child_of_kind(node, "token_tree") else {
        return;
    };
    let (mut expected, mut open, mut previous) = (None, None, "");
    for token in tree.children(&mut tree.walk()) {
        let text = walker.text(token);
        if let Some((name, kind)) = open {
            if text == ";" || text.starts_with('{') {
                walker.define(name, token, kind, scope);
                open = None;
            }
            continue;
        }
        expected = match text {
            _ if previous.ends_with(['\'', '*']) => None,
            "fn" => Some(scope.function_kind()),
            "struct" => Some(Kind::Struct),
            "enum" => Some(Kind::Enum),
            "trait" => Some(Kind::Trait),
            "mod" => Some(Kind::Module),
            "type" => Some(Kind::Type),
            "const" | "static" => Some(Kind::Constant),
            "ref" | "mut" => expected,
            _ => {
                let kind = expected.filter(|_| token.kind() == "identifier");
                open = kind.map(|kind| (token, kind));
                None
            }
        };
        previous = text;
    }
    if let Some((name, kind)) = open {
        walker.define(name, tree, kind, scope);
    }
}
