//! JavaScript and TypeScript.

use scan_syntax::{Node, children};

use crate::SymbolKind as Kind;
use crate::walker::{Scope, Walker};

pub(super) fn visit<'a>(walker: &mut Walker<'a>, node: Node<'_>, scope: Scope<'a>) {
    let kind = match node.kind() {
        "function_declaration" | "generator_function_declaration" | "function_signature" => {
            Kind::Function
        }
        "class_declaration" | "abstract_class_declaration" | "class" => Kind::Class,
        "interface_declaration" => Kind::Interface,
        "enum_declaration" => Kind::Enum,
        "enum_assignment" => Kind::Variant,
        "internal_module" | "module" => Kind::Module,
        "method_signature" | "abstract_method_signature" => Kind::Method,
        "property_signature" => Kind::Property,
        "method_definition" => return method(walker, node, scope),
        "property_identifier" | "string" if scope.kind == Some(Kind::Enum) => {
            walker.define(node, node, Kind::Variant, scope);
            return;
        }
        "type_alias_declaration" => {
            let inner = walker.named(node, Kind::Type, scope);
            return walker.enter_field(node, "value", inner);
        }
        "lexical_declaration" | "variable_declaration" => return variables(walker, node, scope),
        "field_definition" | "public_field_definition" | "pair" => {
            return member(walker, node, scope);
        }
        "assignment_expression" => return assignment(walker, node, scope),
        // Old modules are functions that are called at once, and tests are callbacks.
        "function_expression" | "arrow_function" => return walker.enter_field(node, "body", scope),
        "object" if !scope.is_local => return walker.enter(node, scope),
        "call_expression"
        | "arguments"
        | "parenthesized_expression"
        | "unary_expression"
        | "member_expression"
        | "expression_statement"
        | "as_expression"
        | "satisfies_expression"
            if !scope.is_local =>
        {
            return walker.enter(node, scope);
        }
        "export_statement"
        | "ambient_declaration"
        | "statement_block"
        | "if_statement"
        | "else_clause"
        | "try_statement"
        | "object_type" => return walker.enter(node, scope),
        _ => return,
    };
    walker.container(node, kind, scope);
}

fn method<'a>(walker: &mut Walker<'a>, node: Node<'_>, scope: Scope<'a>) {
    if walker.field_text(node, "name") != "constructor" {
        return walker.container(node, Kind::Method, scope);
    }
    walker.named(node, Kind::Constructor, scope);
    let parameters = node.child_by_field_name("parameters").map(children);
    for parameter in parameters.unwrap_or_default() {
        if let Some(name) = parameter.child_by_field_name("pattern") {
            let modifiers = walker.slice(parameter.start_byte(), name.start_byte());
            let is_modifier = |it| matches!(it, "private" | "protected" | "public" | "readonly");
            if modifiers.split_whitespace().any(is_modifier) {
                walker.define(name, parameter, Kind::Field, scope);
            }
        }
    }
    let statements = node.child_by_field_name("body").map(children);
    for statement in statements.unwrap_or_default() {
        if let Some(expression) = statement.named_child(0)
            && expression.kind() == "assignment_expression"
            && let Some(target) = expression.child_by_field_name("left")
            && walker.field_text(target, "object") == "this"
            && let Some(name) = target.child_by_field_name("property")
            && !walker.has_member(walker.text(name).trim_start_matches('#'), scope)
        {
            walker.define(name, statement, Kind::Field, scope);
        }
    }
}

fn variables<'a>(walker: &mut Walker<'a>, node: Node<'_>, scope: Scope<'a>) {
    let plain = match walker.text(node).starts_with("const") {
        true => Kind::Constant,
        false => Kind::Variable,
    };
    for declarator in children(node) {
        let value = declarator.child_by_field_name("value");
        let is_import = value.is_some_and(|it| walker.text(it).starts_with("require("));
        if let Some(name) = declarator.child_by_field_name("name")
            && name.kind() == "identifier"
            && !is_import
            && let Some(kind) =
                kind_of(value, Kind::Function).or((!scope.is_local).then_some(plain))
        {
            define_value(walker, name, declarator, value, kind, scope);
        }
    }
}

/// Records a field of a class, or a function in an object.
fn member<'a>(walker: &mut Walker<'a>, node: Node<'_>, scope: Scope<'a>) {
    let value = node.child_by_field_name("value");
    let mut names = ["key", "name", "property"].into_iter();
    let Some(name) = names.find_map(|field| node.child_by_field_name(field)) else {
        return;
    };
    match (kind_of(value, Kind::Method), value) {
        (Some(kind), _) => define_value(walker, name, node, value, kind, scope),
        (None, _) if node.kind() != "pair" => {
            walker.define(name, node, Kind::Field, scope);
        }
        (None, Some(value)) if value.kind() == "object" => walker.enter(value, scope),
        (None, _) => {}
    }
}

/// Records `exports.name = …` and `Type.prototype.name = function …`.
fn assignment<'a>(walker: &mut Walker<'a>, node: Node<'_>, scope: Scope<'a>) {
    let (Some(target), Some(value)) = (
        node.child_by_field_name("left"),
        node.child_by_field_name("right"),
    ) else {
        return;
    };
    let object = walker.field_text(target, "object");
    let name = target.child_by_field_name("property");
    let Some(name) = name.filter(|_| walker.text(target) != "module.exports") else {
        return match kind_of(Some(value), Kind::Function) {
            Some(kind) => walker.container(value, kind, scope),
            None => walker.visit(value, scope),
        };
    };
    let is_export = matches!(object, "exports" | "module.exports");
    let (function, container) = match is_export {
        true => (Kind::Function, scope.container),
        false => (Kind::Method, Some(object.trim_end_matches(".prototype"))),
    };
    let is_constant = is_export && value.kind() != "identifier";
    match kind_of(Some(value), function).or(is_constant.then_some(Kind::Constant)) {
        Some(kind) => define_value(
            walker,
            name,
            node,
            Some(value),
            kind,
            Scope { container, ..scope },
        ),
        None => walker.visit(value, scope),
    }
}

/// Returns the kind of a name whose value is a function or a class.
fn kind_of(value: Option<Node<'_>>, function: Kind) -> Option<Kind> {
    match value?.kind() {
        "arrow_function" | "function_expression" | "generator_function" => Some(function),
        "class" => Some(Kind::Class),
        _ => None,
    }
}

fn define_value<'a>(
    walker: &mut Walker<'a>,
    name: Node<'_>,
    whole: Node<'_>,
    value: Option<Node<'_>>,
    kind: Kind,
    scope: Scope<'a>,
) {
    let inner = walker.define(name, whole, kind, scope);
    match (value, kind) {
        (Some(value), Kind::Constant | Kind::Variable) => walker.visit(value, inner),
        (Some(value), _) => walker.enter_field(value, "body", inner),
        (None, _) => {}
    }
}
