//! The syntax that only C# has.

use scan_syntax::{Node, line};

use super::{Evaluator, Flow, children, field};
use crate::value::Value;

impl<'a> Flow<'a> {
    pub(super) fn csharp_evaluator(kind: &str) -> Option<Evaluator<'a>> {
        let evaluate: Evaluator<'a> = match kind {
            "predefined_type" => |flow, node| Value::unknown(flow.source.text(node)),
            "generic_name" => |flow, node| flow.optional(node.named_child(0)),
            "interpolated_string_expression" | "verbatim_string_literal" => Self::string,
            "interpolation" => |flow, node| flow.optional(node.named_child(1)),
            "initializer_expression" | "collection_expression" => {
                |flow, node| Value::list(&flow.values(node))
            }
            "anonymous_object_creation_expression" => |flow, node| {
                flow.block(node, false);
                Value::default()
            },
            "field_declaration" => |flow, node| flow.block(node, false),
            "variable_declaration" => Self::csharp_variables,
            "property_declaration" | "parameter" | "declaration_expression" => Self::csharp_member,
            "conditional_access_expression" => |flow, node| {
                let object = flow.optional(field(node, &["condition"]));
                let name = children(node).pop().and_then(|it| field(it, &["name"]));
                flow.member(object, flow.text(name), line(node))
            },
            "foreach_statement" => Self::assignment,
            "switch_section" => Self::case,
            _ => return None,
        };
        Some(evaluate)
    }

    fn csharp_variables(&mut self, node: Node<'a>) -> Value {
        let typed = self.typed("", node);
        for declarator in children(node).into_iter().skip(1) {
            let parts = children(declarator);
            let value = parts
                .get(1)
                .map(|it| self.value(*it))
                .filter(|_| typed.unknown != 0);
            self.bind(parts.first().copied(), value.as_ref().unwrap_or(&typed));
        }
        Value::default()
    }

    /// Evaluates a property, a parameter of a primary constructor or an `out` variable.
    fn csharp_member(&mut self, node: Node<'a>) -> Value {
        let [name, written] = ["name", "type"].map(|it| self.source.field_text(node, it));
        self.fields.insert(name, written);
        self.optional(field(node, &["accessors"]));
        self.optional(field(node, &["value"]));
        // A property such as `Path` must not hide the class of that name.
        if !written.starts_with("string") {
            self.set(name, self.typed(name, node));
        }
        Value::default()
    }

    /// Evaluates the braces after a constructor, whose assignments set properties of the new object.
    pub(super) fn csharp_initializer(&mut self, node: Node<'a>, object: &str) {
        for entry in children(node) {
            let right =
                field(entry, &["right"]).filter(|_| entry.kind() == "assignment_expression");
            let value = self.value(right.unwrap_or(entry));
            let setter = format!("{object}.{}=", self.source.field_text(entry, "left"));
            self.report(line(entry), &Value::unknown(&setter), &[value]);
        }
    }
}
