//! Follows values through each function, in one pass over the syntax tree.
//!
//! The grammars share most kinds of node. `csharp` and `php` handle those that differ.

mod bindings;
mod branches;
mod calls;
mod csharp;
mod functions;
mod handlers;
mod php;
mod sinks;

use std::cell::{Cell, OnceCell};
use std::collections::HashMap;
use std::sync::LazyLock;

use regex::Regex;
use scan_core::{SkipReason, Skipped};
use scan_syntax::{Language, Node, Source, line};

use self::bindings::{NUMERIC, STRING_TYPE};
use self::functions::Functions;
use crate::languages::{Tables, tables};
use crate::rules::{Class, Hit, regex};
use crate::value::{ALL, MAX_NAME_BYTES, PASSWORD, UNTYPED, URL, Value};

/// The most scopes that all searches for variables in one file may visit.
const MAX_LOOKUPS: usize = 10_000_000;

static NUMBER_NAME: LazyLock<Regex> =
    LazyLock::new(|| regex("(?i)^(get)?(id|limit|offset|(per_?)?page|(page_?)?size|count)$"));
static TEST_ATTRIBUTE: LazyLock<Regex> =
    LazyLock::new(|| regex(r"^#!?\[(cfg\((all\()?test\b|(\w+::)*test\b)"));
static PASSWORD_NAME: LazyLock<Regex> = LazyLock::new(|| regex("(?i)pass(word|wd)(_?bytes)?$"));
/// The host of a parsed URL, which code reads in order to check it.
static PARSED_HOST: LazyLock<Regex> = LazyLock::new(|| {
    regex(
        r"(?i)(urlparse|urlsplit|\bur[li](\.(new|parse\w*|create))?|^var)\.(get)?(host|netloc|origin|isabs)\w*$",
    )
});

/// Groups of kinds of node that are evaluated alike. The first kind names its group.
const KINDS: &str = "identifier shorthand_property_identifier self this;
    number true false boolean_literal integer int_literal decimal_integer_literal boolean;
    string template_string string_literal raw_string_literal interpreted_string_literal
        character_literal char_literal;
    list tuple set array array_expression array_initializer literal_value;
    attribute member_expression selector_expression field_expression field_access scoped_identifier
        member_access_expression nullsafe_member_access_expression;
    subscript subscript_expression index_expression array_access element_access_expression;
    binary_operator binary_expression boolean_operator comparison_operator;
    call call_expression method_invocation new_expression object_creation_expression
        macro_invocation invocation_expression implicit_object_creation_expression
        function_call_expression member_call_expression nullsafe_member_call_expression
        scoped_call_expression;
    assignment augmented_assignment named_expression assignment_expression variable_declarator
        augmented_assignment_expression resource short_var_declaration assignment_statement var_spec
        const_spec let_declaration let_condition const_item compound_assignment_expr for_statement
        for_in_statement for_in_clause for_expression enhanced_for_statement range_clause;
    pair keyword_argument keyed_element;
    lambda function_definition function_declaration function_expression arrow_function func_literal
        method_definition method_declaration function_item closure_expression lambda_expression
        constructor_declaration generator_function generator_function_declaration
        anonymous_function local_function_statement anonymous_method_expression;
    field_declaration local_variable_declaration;
    import_statement import_from_statement import_spec use_declaration;
    if_statement if_expression elif_clause ternary_expression conditional_expression
        assert_statement match_statement match_expression switch_statement switch_expression
        expression_switch_statement else_if_clause;
    case_clause except_clause catch_clause switch_case switch_default switch_block_statement_group";

static GROUPS: LazyLock<HashMap<&str, &str>> = LazyLock::new(|| {
    let groups = KINDS.split(';').map(str::split_whitespace);
    let kinds = groups.flat_map(|kinds| kinds.clone().zip(kinds.take(1).cycle()));
    kinds.collect()
});

/// Values by the text of the variable or field that holds them.
type Scope<'a> = HashMap<&'a str, Value>;

type Evaluator<'a> = fn(&mut Flow<'a>, Node<'a>) -> Value;

struct Flow<'a> {
    source: &'a Source<'a>,
    tables: &'static Tables,
    /// One scope for the file, and one for each enclosing function and branch.
    scopes: Vec<Scope<'a>>,
    lookups: Cell<usize>,
    /// The fields that the file declares, with their types.
    fields: HashMap<&'a str, &'a str>,
    context: Context<'a>,
    functions: Functions<'a>,
    /// The request data that the current function returns.
    returned: Option<Value>,
    /// The number of nested evaluations.
    depth: usize,
    /// Whether the file configures an XML parser to refuse entities.
    is_xml_hardened: OnceCell<bool>,
    hits: Vec<Hit>,
}

/// The surroundings of an expression, within its function.
#[derive(Clone, Copy, Default)]
struct Context<'a> {
    /// The decorator that makes the next function a request handler.
    route: &'a str,
    /// Whether the function is a view of Flask, which sends a returned text as HTML.
    is_view: bool,
    is_condition: bool,
    /// Whether an enclosing condition looks like an option for TLS.
    is_tls_option: bool,
    /// Whether an enclosing condition looks like a test for a development setup.
    is_debug_option: bool,
    /// Whether the function has inspected the host of a URL.
    is_host_checked: bool,
    /// Whether the last content type that was named is HTML.
    is_html: Option<bool>,
}

pub(crate) fn scan<'a>(source: &'a Source<'a>) -> Result<Vec<Hit>, Skipped> {
    let mut flow = Flow {
        source,
        tables: tables(source.language),
        scopes: vec![Scope::new()],
        lookups: Cell::new(0),
        fields: HashMap::new(),
        context: Context::default(),
        functions: Functions::collect(source),
        returned: None,
        depth: 0,
        is_xml_hardened: OnceCell::new(),
        hits: Vec::new(),
    };
    flow.block(source.root(), true);
    match flow.lookups.get() < MAX_LOOKUPS {
        true => Ok(flow.hits),
        false => Err(Skipped::new(&source.file.path, SkipReason::TooLarge)),
    }
}

/// Returns the named children without comments.
fn children(node: Node<'_>) -> Vec<Node<'_>> {
    let mut children = scan_syntax::children(node);
    children.retain(|child| !child.is_extra() || child.is_error());
    children
}

/// Returns the first of several fields that a node has.
fn field<'t>(node: Node<'t>, names: &[&str]) -> Option<Node<'t>> {
    names.iter().find_map(|name| node.child_by_field_name(name))
}

impl<'a> Flow<'a> {
    fn text(&self, node: Option<Node<'_>>) -> &'a str {
        node.map_or("", |node| self.source.text(node))
    }

    fn is_typed(&self) -> bool {
        matches!(
            self.source.language,
            Language::Go | Language::Java | Language::Rust | Language::CSharp
        )
    }

    fn optional(&mut self, node: Option<Node<'a>>) -> Value {
        node.map_or_else(Value::default, |node| self.value(node))
    }

    fn values(&mut self, node: Node<'a>) -> Vec<Value> {
        let mut values = Vec::new();
        for child in children(node) {
            values.push(self.value(child));
        }
        values
    }

    /// Evaluates a statement or an expression, and reports the sinks in it.
    fn value(&mut self, node: Node<'a>) -> Value {
        // One call keeps this frame small, which matters in deep trees.
        let evaluate: Evaluator<'a> = match GROUPS.get(node.kind()).copied() {
            Some("identifier") => |flow, node| flow.variable(flow.source.text(node)),
            Some("number") => |flow, node| Value::default().named(flow.source.text(node)),
            Some("string") => Self::string,
            Some("list") => |flow, node| Value::list(&flow.values(node)),
            Some("attribute") => Self::access,
            Some("subscript") => Self::index,
            Some("binary_operator") => Self::binary,
            Some("call") => Self::call,
            Some("assignment") => Self::assignment,
            Some("pair") => Self::pair,
            Some("lambda") => Self::function,
            Some("field_declaration") => Self::declaration,
            Some("import_statement") => Self::import,
            Some("if_statement") => Self::conditional,
            Some("case_clause") => Self::case,
            _ => Self::other,
        };
        let special = match self.source.language {
            Language::CSharp => Self::csharp_evaluator(node.kind()),
            Language::Php => Self::php_evaluator(node.kind()),
            _ => None,
        };
        self.depth += 1;
        let value = special.unwrap_or(evaluate)(self, node);
        self.depth -= 1;
        value
    }

    fn other(&mut self, node: Node<'a>) -> Value {
        let text = self.source.text(node);
        match node.kind() {
            "expression_list" if node.named_child_count() > 1 => Value::list(&self.values(node)),
            "object" | "dictionary" => self.object(node),
            "concatenated_string" => Value::any(&self.values(node)),
            "list_comprehension" | "generator_expression" => {
                let mut parts = children(node);
                parts.rotate_left(1);
                parts
                    .into_iter()
                    .fold(Value::default(), |_, part| self.value(part))
            }
            "interpolation"
            | "as_expression"
            | "satisfies_expression"
            | "generic_function"
            | "slice_expression"
            | "type_cast_expression" => self.values(node).into_iter().next().unwrap_or_default(),
            "cast_expression" if NUMERIC.is_match(self.source.field_text(node, "type")) => {
                self.block(node, false).cleaned(ALL)
            }
            "composite_literal" if self.source.field_text(node, "type") == "http.Client" => {
                self.block(node, false).named("http.Client")
            }
            "unary_expression" | "unary_op_expression" | "prefix_unary_expression"
                if !text.starts_with(['&', '*']) =>
            {
                self.block(node, false).cleaned(ALL).named("")
            }
            "return_statement" | "return_expression" => self.return_statement(node),
            "decorator" => self.decorator(node),
            "as_pattern" => {
                let value = self.optional(node.named_child(0));
                self.bind(field(node, &["alias"]), &value);
                value
            }
            kind => self.block(node, matches!(kind, "class_body" | "declaration_list")),
        }
    }

    /// Evaluates children and returns the last value. Rust's tests are skipped. If `is_hoisted`,
    /// definitions come last, so that they see all constants.
    fn block(&mut self, node: Node<'a>, is_hoisted: bool) -> Value {
        let (mut last, mut is_test, mut later) = (Value::default(), false, Vec::new());
        for child in children(node) {
            let (kind, text) = (child.kind(), self.source.text(child));
            let is_definition = || {
                ["function", "method", "class", "decorated", "impl"]
                    .iter()
                    .any(|start| kind.starts_with(start))
            };
            match kind {
                "inner_attribute_item" if TEST_ATTRIBUTE.is_match(text) => break,
                "attribute_item" => is_test |= TEST_ATTRIBUTE.is_match(text),
                _ if is_test => is_test = false,
                _ if is_hoisted && is_definition() => later.push(child),
                _ => last = self.value(child),
            }
        }
        for child in later {
            self.value(child);
        }
        last
    }

    fn lookup(&self, text: &str) -> Option<&Value> {
        self.lookups.update(|count| count + self.scopes.len());
        if text.len() > MAX_NAME_BYTES || self.lookups.get() >= MAX_LOOKUPS {
            return None;
        }
        self.scopes.iter().rev().find_map(|scope| scope.get(text))
    }

    fn set(&mut self, text: &'a str, value: Value) {
        if let Some(scope) = self
            .scopes
            .last_mut()
            .filter(|_| text.len() <= MAX_NAME_BYTES)
        {
            scope.insert(text, value);
        }
    }

    fn variable(&self, name: &str) -> Value {
        let value = self.lookup(name).cloned();
        judge_name(value.unwrap_or_else(|| Value::unknown(name)), name)
    }

    fn access(&mut self, node: Node<'a>) -> Value {
        let object = self.optional(field(
            node,
            &["object", "operand", "value", "path", "expression"],
        ));
        let name = self.text(field(node, &["attribute", "property", "field", "name"]));
        let name = name.split('<').next().unwrap_or(name);
        let known = self.lookup(self.source.text(node)).cloned();
        // A field of the own class is declared without its qualifier.
        let known = known.or_else(|| match self.source.language {
            Language::Php if object.name == "$this" => self.scopes[0]
                .get(&*format!("${name}"))
                .filter(|it| it.is_literal)
                .cloned()
                .map(|mut it| {
                    it.unknown = ALL;
                    it
                }),
            Language::CSharp
                if field(node, &["expression"]).is_some_and(|it| it.kind() == "this") =>
            {
                self.scopes[0].get(name).cloned()
            }
            _ => None,
        });
        let value = known.unwrap_or_else(|| self.member(object, name, line(node)));
        self.context.is_host_checked |= PARSED_HOST.is_match(&value.name);
        value
    }

    /// Returns a field or a method, which is as trustworthy as its object.
    fn member(&self, mut object: Value, name: &str, line: u32) -> Value {
        if let Some(known) = object.get(name) {
            return judge_name(known.clone(), name);
        }
        object.members = None;
        let is_short = object.name.len() + name.len() < MAX_NAME_BYTES;
        let path = format!("{}.{name}", if is_short { &object.name } else { "" });
        let mut value = judge_name(object.named(&path), name);
        value.is_literal &= matches!(name, "encode" | "getBytes" | "as_bytes" | "as_ref");
        // The address of a request is on this site, but its parameters can be any address.
        if name == "searchParams" && value.request != 0 {
            value.request |= URL;
        }
        if self.tables.sources.is_match(&value.name) {
            value = value.tainted(line);
        }
        // In a typed language, the name is the only clue to a type that another file declares.
        let guess = (self.is_typed() || value.hints & UNTYPED != 0) && NUMBER_NAME.is_match(name);
        let declared = self.fields.get(name);
        if declared.is_some_and(|it| STRING_TYPE.is_match(it)) {
            value.hints &= !UNTYPED;
        }
        let safe = match declared.map_or(guess, |it| NUMERIC.is_match(it)) {
            true => ALL,
            false => self.sanitized(&value.name),
        };
        value.cleaned(safe)
    }

    /// Returns the classes for which a function or a field is a sanitiser.
    fn sanitized(&self, name: &str) -> u16 {
        let all = self.tables.sanitizers.iter();
        all.filter(|it| it.1.is_match(name))
            .fold(0, |set, it| set | it.0)
    }

    fn index(&mut self, node: Node<'a>) -> Value {
        let (nodes, values) = (children(node), self.values(node));
        let ([_, key_node, ..], [object, key, ..]) = (&nodes[..], &values[..]) else {
            return Value::default();
        };
        if self.context.is_condition {
            self.check(*key_node, key, ALL);
        }
        let item = || object.items.as_ref()?.get(key.name.parse::<usize>().ok()?);
        if let Some(known) = self.lookup(self.source.text(node)).or_else(item) {
            return known.clone();
        }
        let name = if key.unknown == 0 { &key.name } else { "" };
        let mut value = self.member(object.clone(), name, line(node));
        value.items = None;
        value
    }

    fn string(&mut self, node: Node<'a>) -> Value {
        let mut parts = vec![Value::literal(self.source.text(node))];
        let media = parts[0].name.split(';').next();
        match media.and_then(|it| it.rsplit("ype: ").next()) {
            Some("text/html") => self.context.is_html = Some(true),
            Some("text/plain" | "text/csv" | "application/json" | "application/octet-stream") => {
                self.context.is_html = Some(false)
            }
            _ => {}
        }
        for child in children(node) {
            if matches!(
                child.kind(),
                "interpolation" | "template_substitution" | "variable_name"
            ) || child.kind().ends_with("_expression")
            {
                parts.push(self.value(child));
            }
        }
        match parts.len() {
            1 => parts.remove(0),
            _ => Value::built(&parts),
        }
    }

    fn binary(&mut self, node: Node<'a>) -> Value {
        let (nodes, values) = (children(node), self.values(node));
        let operator = self.text(field(node, &["operator", "operators"]));
        if let ([left, right], [first, second], true) =
            (&nodes[..], &values[..], self.context.is_condition)
        {
            let is_word = right.kind().contains("string") && !second.name.is_empty();
            match operator {
                "in" | "not in" if first.name == ".." => {
                    self.check(*right, second, Class::Path.bit());
                }
                "in" | "not in" => self.check(*left, first, ALL),
                "==" | "!=" | "===" | "!==" if is_word => self.check(*left, first, ALL),
                _ => {}
            }
        }
        match operator {
            "+" if values.iter().any(|value| value.items.is_some()) => Value::list(&values),
            "+" | "/" | "%" if self.source.language == Language::Php => Value::default(),
            "+" | "/" | "." => Value::built(&values),
            "%" => Value::formatted(&values),
            "||" | "??" | "or" => Value {
                is_literal: values.iter().any(|it| it.is_literal),
                ..Value::either(&values)
            },
            "|" => {
                Value::default().named(&Vec::from_iter(values.iter().map(|it| &*it.name)).join("|"))
            }
            "&&" | "and" => values.into_iter().last().unwrap_or_default(),
            _ => Value::default(),
        }
    }
}

/// Applies what the name of a variable or field says: capitals mark a constant, unless it is known to
/// come from a request, and some names mark a password.
fn judge_name(mut value: Value, name: &str) -> Value {
    if PASSWORD_NAME.is_match(name) {
        value.hints |= PASSWORD;
    }
    // Sending users back to where they came from gives an attacker nothing.
    if name.eq_ignore_ascii_case("referer") || name.eq_ignore_ascii_case("referrer") {
        value = value.cleaned(Class::Redirect.bit());
    }
    let is_constant = name.len() > 1 && name.is_ascii() && !name.contains(char::is_lowercase);
    match is_constant && value.request == 0 && value.dynamic == 0 {
        true => value.cleaned(ALL),
        false => value,
    }
}
