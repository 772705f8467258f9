//! Follows request data through the functions of the same file, by evaluating them where they are called.

use std::collections::{HashMap, HashSet};
use std::sync::LazyLock;

use regex::Regex;
use scan_syntax::{Language, MAX_DEPTH, Node, Source, line, walk};

use super::bindings::{parameter_name, parameters};
use super::{Context, Flow, GROUPS, MAX_LOOKUPS, Scope, field};
use crate::rules::regex;
use crate::value::{HTML, MAX_NAME_BYTES, Value};

/// The longest chain of calls that is followed.
const MAX_CALL_DEPTH: usize = 4;
/// The most definitions of one name that are kept.
const MAX_OVERLOADS: usize = 32;
/// The number of lookups that evaluating a node again counts as.
const NODE_COST: usize = 8;

/// Text without which a function cannot read the request by itself.
static READS_REQUEST: LazyLock<Regex> =
    LazyLock::new(|| regex(r"[rR]equest\b|\breq\b|\$_|\bctx\.|(gin|echo)\.Context|location\."));
/// The qualifiers by which a method calls another one of its class.
static OWN_CLASS: LazyLock<Regex> =
    LazyLock::new(|| regex(r"^(\$?this|[sS]elf|cls|static)(\.|->|::)$"));

#[derive(Clone, Copy)]
struct Definition<'a> {
    node: Node<'a>,
    /// The nearest enclosing class or function.
    owner: Option<Node<'a>>,
}

/// The functions that a file defines.
#[derive(Default)]
pub(super) struct Functions<'a> {
    definitions: HashMap<&'a str, Vec<Definition<'a>>>,
    /// The names that the file calls without a qualifier.
    pub called: HashSet<&'a str>,
    /// The request data that each function returns whatever its arguments are, by the id of its node.
    sources: HashMap<usize, Option<Value>>,
    /// The functions that are being evaluated for a caller, each with the line of its call.
    pub stack: Vec<(Node<'a>, u32)>,
    /// The depth of the syntax tree.
    height: usize,
}

fn is_function(node: Node<'_>) -> bool {
    GROUPS.get(node.kind()) == Some(&"lambda")
}

impl<'a> Functions<'a> {
    pub(super) fn collect(source: &'a Source<'a>) -> Self {
        let (mut functions, mut owners) = (Self::default(), Vec::<(Node<'a>, usize)>::new());
        for (node, depth) in walk(source.root()).filter(|it| it.0.is_named()) {
            functions.height = functions.height.max(depth);
            while owners.pop_if(|it| it.1 >= depth).is_some() {}
            let (kind, owner) = (node.kind(), owners.last().map(|it| it.0));
            let function = match kind {
                "variable_declarator" | "public_field_definition" => field(node, &["value"]),
                _ => Some(node),
            };
            if let Some(function) =
                function.filter(|it| is_function(*it) && field(*it, &["body"]).is_some())
            {
                let all = functions
                    .definitions
                    .entry(source.field_text(node, "name"))
                    .or_default();
                all.push(Definition {
                    node: function,
                    owner,
                });
                all.truncate(MAX_OVERLOADS);
            }
            if is_function(node)
                || [
                    "class_definition",
                    "class_declaration",
                    "trait_declaration",
                    "impl_item",
                    "object",
                ]
                .contains(&kind)
            {
                owners.push((node, depth));
            } else if kind == "call" {
                let name = Some(source.field_text(node, "function"));
                functions
                    .called
                    .extend(name.filter(|it| it.len() <= MAX_NAME_BYTES));
            }
        }
        functions.definitions.remove("");
        functions
    }
}

impl<'a> Flow<'a> {
    /// Returns the function that a call refers to, if this file defines it.
    fn resolve(&self, call: Node<'a>, count: usize) -> Option<Definition<'a>> {
        let length = field(call, &["arguments"])?.start_byte() - call.start_byte();
        let callee = self
            .source
            .text(call)
            .get(..length)
            .filter(|_| length <= MAX_NAME_BYTES)?
            .trim_end();
        let (qualifier, name) =
            callee.split_at(callee.rfind(['.', '>', ':']).map_or(0, |it| it + 1));
        let is_implicit = matches!(self.source.language, Language::Java | Language::CSharp);
        let is_visible = |it: &&Definition<'a>| {
            let is_inside = it
                .owner
                .is_none_or(|owner| owner.byte_range().contains(&call.start_byte()));
            let receiver = field(it.node, &["receiver"]).and_then(|list| list.named_child(0));
            match receiver.or(it.owner.filter(|owner| !is_function(*owner))) {
                None => is_inside && qualifier.is_empty(),
                Some(_) if qualifier.is_empty() => is_inside && is_implicit,
                Some(class) => {
                    is_inside && OWN_CLASS.is_match(qualifier)
                        || qualifier.trim_end_matches(['.', ':'])
                            == self.source.field_text(class, "name")
                }
            }
        };
        let visible = self
            .functions
            .definitions
            .get(name)?
            .iter()
            .filter(is_visible);
        visible
            .min_by_key(|it| parameters(it.node).len().abs_diff(count))
            .copied()
    }

    /// Reports the sinks that a call's request data reaches in a function of this file. Returns the
    /// function's result if that has request data.
    pub(super) fn follow(
        &mut self,
        call: Node<'a>,
        nodes: &[Node<'a>],
        arguments: &[Value],
    ) -> Option<Value> {
        let function = self.resolve(call, arguments.len())?;
        let Functions { stack, height, .. } = &self.functions;
        if stack.len() >= MAX_CALL_DEPTH
            || stack.iter().any(|it| it.0 == function.node)
            || self.depth + height > MAX_DEPTH
            || self.lookups.get() >= MAX_LOOKUPS
        {
            return None;
        }
        if arguments
            .iter()
            .any(|it| it.taint() != 0 || matches!(&*it.name, "req" | "request" | "flask.request"))
        {
            let keywords = nodes.iter().map(|it| match it.kind() {
                "keyword_argument" | "argument" => self.source.field_text(*it, "name"),
                _ => "",
            });
            let arguments = Vec::from_iter(keywords.zip(arguments));
            return self.evaluate(function, line(call), &arguments);
        } else if let Some(known) = self.functions.sources.get(&function.node.id()) {
            return known.clone();
        }
        // Its own sinks are reported where it is defined.
        let (count, reads) = (
            self.hits.len(),
            READS_REQUEST.is_match(self.source.text(function.node)),
        );
        let result = reads
            .then(|| self.evaluate(function, line(call), &[]))
            .flatten();
        self.hits.truncate(count);
        self.functions
            .sources
            .insert(function.node.id(), result.clone());
        result
    }

    /// Evaluates a function with arguments, each of which may have a keyword.
    fn evaluate(
        &mut self,
        function: Definition<'a>,
        line: u32,
        arguments: &[(&str, &Value)],
    ) -> Option<Value> {
        let (node, outer) = (function.node, self.context);
        let mut declared = parameters(node);
        let cost = NODE_COST * node.descendant_count() + declared.len() * arguments.len();
        self.lookups.update(|count| count + cost);
        if self.lookups.get() >= MAX_LOOKUPS {
            return None;
        }
        // Only a nested function sees the variables around its caller.
        let is_nested = function.owner.is_some_and(is_function);
        let hidden = self
            .scopes
            .split_off(if is_nested { self.scopes.len() } else { 1 });
        let returned = self.returned.take();
        self.context = Context {
            route: "",
            is_view: false,
            is_condition: false,
            ..outer
        };
        self.scopes.push(Scope::new());
        self.functions.stack.push((node, line));
        declared.retain(|it| {
            it.kind() != "self_parameter" && !matches!(self.source.text(*it), "self" | "cls")
        });
        self.pass(&declared, arguments);
        let body = field(node, &["body"]);
        let last = self.optional(body);
        let is_block = body
            .is_some_and(|it| it.kind().ends_with("block") || it.kind() == "compound_statement");
        if !is_block || self.source.language == Language::Rust {
            self.record_return(&last);
        }
        self.functions.stack.pop();
        self.scopes.pop();
        self.scopes.extend(hidden);
        self.context = Context {
            is_host_checked: self.context.is_host_checked,
            ..outer
        };
        std::mem::replace(&mut self.returned, returned)
    }

    /// Binds parameters to arguments. A numeric parameter stays safe.
    fn pass(&mut self, declared: &[Node<'a>], arguments: &[(&str, &Value)]) {
        let mut positional = arguments.iter().filter(|it| it.0.is_empty());
        for parameter in declared {
            self.parameter(*parameter, "");
            let is_number = self.typed("", *parameter).unknown == 0;
            let others = Vec::from_iter(
                parameter
                    .children_by_field_name("name", &mut parameter.walk())
                    .skip(1),
            );
            for pattern in parameter_name(*parameter).into_iter().chain(others) {
                let name = self.source.text(pattern).trim_start_matches('$');
                let argument = positional
                    .next()
                    .or_else(|| arguments.iter().find(|it| it.0 == name));
                // A declared type says more about an object than the caller's name for it.
                let is_better =
                    |it: &&Value| it.request != 0 || it.unknown == 0 || !self.is_typed();
                if let Some(value) = argument
                    .map(|it| it.1)
                    .filter(is_better)
                    .filter(|_| !is_number)
                {
                    self.bind(Some(pattern), value);
                }
            }
        }
    }

    pub(super) fn return_statement(&mut self, node: Node<'a>) -> Value {
        let mut value = self.block(node, false);
        self.record_return(&value);
        if self.context.is_view && self.context.is_html.is_none() && value.dynamic != 0 {
            value.hints |= HTML;
        }
        // The result of a helper goes to its caller, and not to the browser.
        if self.functions.stack.is_empty() {
            self.report(
                line(node),
                &Value::unknown("return"),
                std::slice::from_ref(&value),
            );
        }
        Value::default().named(&value.name)
    }

    /// Keeps the returned value that is dangerous for the most classes.
    fn record_return(&mut self, value: &Value) {
        if value.taint() > self.returned.as_ref().map_or(0, |it| it.taint()) {
            self.returned = Some(value.clone());
        }
    }
}
