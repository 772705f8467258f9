//! The syntax that only PHP has. Names of variables keep their `$`.

use scan_syntax::{Node, line};

use super::{Evaluator, Flow, children, field};
use crate::value::Value;

impl<'a> Flow<'a> {
    pub(super) fn php_evaluator(kind: &str) -> Option<Evaluator<'a>> {
        let evaluate: Evaluator<'a> = match kind {
            "name" | "qualified_name" | "variable_name" => Self::php_name,
            "encapsed_string" | "heredoc_body" | "nowdoc_body" => Self::string,
            "heredoc" | "nowdoc" => |flow, node| flow.optional(field(node, &["value"])),
            "array_creation_expression" => |flow, node| {
                let values = flow.values(node);
                Value::list(&values).with_members(&values)
            },
            "sequence_expression" => |flow, node| Value::any(&flow.values(node)),
            "array_element_initializer" => Self::php_element,
            "const_element" | "property_element" => Self::php_constant,
            "class_constant_access_expression" | "scoped_property_access_expression" => {
                |flow, node| flow.optional(children(node).pop())
            }
            "foreach_statement" => Self::php_foreach,
            "case_statement" | "default_statement" => Self::case,
            "echo_statement" | "print_intrinsic" | "exit_statement" => {
                |flow, node| flow.php_construct(node, "echo")
            }
            "include_expression"
            | "include_once_expression"
            | "require_expression"
            | "require_once_expression" => |flow, node| flow.php_construct(node, "include"),
            "shell_command_expression" => |flow, node| flow.php_construct(node, "shell_exec"),
            "expression_statement" => |flow, node| {
                let before = flow
                    .source
                    .file
                    .text()
                    .get(..node.start_byte())
                    .unwrap_or_default();
                match before.trim_end().ends_with("<?=") {
                    true => flow.php_construct(node, "echo"),
                    false => flow.block(node, false),
                }
            },
            _ => return None,
        };
        Some(evaluate)
    }

    fn php_name(&mut self, node: Node<'a>) -> Value {
        let name = self
            .source
            .text(node)
            .rsplit('\\')
            .next()
            .unwrap_or_default();
        match self.tables.sources.is_match(name) {
            true => Value::unknown(name).tainted(line(node)),
            false => self.variable(name),
        }
    }

    /// Evaluates a language construct as the call of a function.
    fn php_construct(&mut self, node: Node<'a>, name: &str) -> Value {
        let input = Value::built(&self.values(node));
        self.report(line(node), &Value::unknown(name), &[input]);
        Value::unknown(name)
    }

    fn php_element(&mut self, node: Node<'a>) -> Value {
        let mut values = self.values(node);
        let value = values.pop().unwrap_or_default();
        let Some(key) = values.first() else {
            return value;
        };
        self.report(
            line(node),
            &Value::unknown(&format!("{}=", key.name)),
            std::slice::from_ref(&value),
        );
        Value::entry(&key.name, &value)
    }

    fn php_constant(&mut self, node: Node<'a>) -> Value {
        if let [name, value] = children(node)[..] {
            let value = self.value(value);
            self.bind(Some(name), &value);
        }
        Value::default()
    }

    fn php_foreach(&mut self, node: Node<'a>) -> Value {
        if let [items, target, ref body @ ..] = children(node)[..] {
            let item = Value::any(&[self.value(items)]);
            match target.kind() {
                "variable_name" => self.bind(Some(target), &item),
                _ => children(target)
                    .into_iter()
                    .for_each(|it| self.bind(Some(it), &item)),
            }
            self.optional(body.first().copied());
        }
        Value::default()
    }
}
