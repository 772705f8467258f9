//! Conditions, which may validate a value, and the branches that follow them.

use std::collections::HashMap;
use std::sync::LazyLock;

use regex::Regex;
use scan_syntax::{Node, walk};

use super::{Flow, Scope, children, field};
use crate::rules::regex;
use crate::value::{ALL, MAX_NAME_BYTES, Value};

/// The most nodes of a checked expression that are searched for variables.
const MAX_CHECKED_NODES: usize = 32;

static TLS_OPTION: LazyLock<Regex> =
    LazyLock::new(|| regex("(?i)insecure|verif|skip|tls|ssl|cert|trust|unauthorized"));
static DEBUG_OPTION: LazyLock<Regex> =
    LazyLock::new(|| regex("(?i)debug|dev|prod|env|local|test|verbose|mode"));

impl<'a> Flow<'a> {
    /// Records that the code has validated an expression, and with it the variables in it.
    pub(super) fn check(&mut self, node: Node<'a>, value: &Value, classes: u16) {
        if value.taint() == 0 && !self.context.is_condition {
            return;
        }
        for (part, _) in walk(node).take(MAX_CHECKED_NODES) {
            let text = self.source.text(part);
            if let Some(known) = self.lookup(text).filter(|known| known.request != 0) {
                self.set(text, known.clone().cleaned(classes));
            }
        }
        self.set(self.source.text(node), value.clone().cleaned(classes));
    }

    pub(super) fn conditional(&mut self, node: Node<'a>) -> Value {
        let (outer, kind, mut branches) = (self.context, node.kind(), children(node));
        let condition = match kind {
            "conditional_expression" => field(node, &["condition"]).or(branches.get(1).copied()),
            _ => field(node, &["condition", "value"]).or(branches.first().copied()),
        };
        let start = field(node, &["initializer"]).filter(|start| Some(*start) != condition);
        branches.retain(|branch| ![start, condition].contains(&Some(*branch)));
        self.context.is_condition = true;
        self.optional(start);
        let subject = self.optional(condition);
        let text = self.text(condition);
        self.context.is_condition = outer.is_condition;
        self.context.is_tls_option |= text.len() <= MAX_NAME_BYTES && TLS_OPTION.is_match(text);
        self.context.is_debug_option |= text.len() <= MAX_NAME_BYTES && DEBUG_OPTION.is_match(text);
        self.context.is_debug_option |= kind.contains("switch");
        if let Some(condition) =
            condition.filter(|_| kind.contains("switch") || kind == "match_statement")
        {
            self.check(condition, &subject, ALL);
        }
        if let Some(arms) = field(node, &["body"]).filter(|_| kind == "match_expression") {
            branches = children(arms);
        }
        let has_else = branches.len() > 1;
        let (mut values, mut scopes) = (Vec::new(), Vec::new());
        for branch in branches {
            self.scopes.push(Scope::new());
            self.bind(field(branch, &["pattern"]), &subject);
            values.push(self.value(branch));
            scopes.extend(self.scopes.pop());
        }
        scopes.extend((!has_else).then(Scope::new));
        self.merge(scopes);
        self.context.is_tls_option = outer.is_tls_option;
        self.context.is_debug_option = outer.is_debug_option;
        // PHP's `a ?: b`.
        values.extend((kind == "conditional_expression" && !has_else).then_some(subject));
        Value::either(&values).named("")
    }

    /// Evaluates a clause that may not run.
    pub(super) fn case(&mut self, node: Node<'a>) -> Value {
        self.scopes.push(Scope::new());
        self.block(node, false);
        let scope = self.scopes.pop().unwrap_or_default();
        self.merge(vec![scope, Scope::new()]);
        Value::default()
    }

    /// Gives each variable the values that alternative branches leave in it.
    fn merge(&mut self, branches: Vec<Scope<'a>>) {
        let (count, mut assigned) = (branches.len(), HashMap::<_, Vec<_>>::new());
        for (name, value) in branches.into_iter().flatten() {
            assigned.entry(name).or_default().push(value);
        }
        for (name, mut values) in assigned {
            if values.len() < count {
                values.extend(self.lookup(name).cloned());
            }
            self.set(name, Value::either(&values));
        }
    }
}
