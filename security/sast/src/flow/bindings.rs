//! Assignments, parameters and imports.

use std::sync::LazyLock;

use regex::Regex;
use scan_syntax::{Language, Node, line};

use super::{Context, Flow, Scope, children, field};
use crate::rules::{Class, regex};
use crate::value::{ALL, UNTYPED, Value};

/// The longest decorator that is read as a route.
const MAX_ROUTE_BYTES: usize = 1000;

static ROUTE: LazyLock<Regex> =
    LazyLock::new(|| regex(r#"^@\w+\.(route|get|post|put|patch|delete)\(\s*["']/"#));
pub(super) static NUMERIC: LazyLock<Regex> = LazyLock::new(|| {
    let types = r"[iuf](\d+|size)|u?int\d*|float\d*|long|double|bool(ean)?|integer|number|[ug]uid|decimal|short|datetime";
    regex(&format!(
        r"(?i)^(:\s*|\?)?([\w:]+[<\[]\(?)?(({types})(,\s*)?)+[)>\]?]*$"
    ))
});
pub(super) static STRING_TYPE: LazyLock<Regex> =
    LazyLock::new(|| regex(r"^$|\b([sS]tring|str|any|Value|MultipartFile)\b"));
/// The parameters that Spring, JAX-RS, NestJS, axum and actix fill from the request.
static EXTRACTOR: LazyLock<Regex> = LazyLock::new(|| {
    regex(
        r"(?xs)^(final\s+|@Valid\s+)*@(RequestBody|(Query|Param|Body)\()
        |^(final\s+)?@(Request(Param|Header)|PathVariable|CookieValue|(Query|Path|Form)Param)\b
            .*\b(String|MultipartFile)\b
        |^[\w\s(),:]+:\s*(\w+::)*(Query|Path|Form|Json)<[^&]",
    )
});
static TEXT_TYPE: LazyLock<Regex> =
    LazyLock::new(|| regex(r"^((Optional|Annotated)\[)?(str|bytes)\b"));
/// Django's settings, except those for development.
static SETTINGS_FILE: LazyLock<Regex> =
    LazyLock::new(|| regex(r"(^|/)settings(/base|/common|[/_]prod\w*)?\.py$"));

/// Returns the parameters of a function.
pub(super) fn parameters(function: Node<'_>) -> Vec<Node<'_>> {
    match field(function, &["parameters", "parameter"]) {
        Some(only) if matches!(only.kind(), "identifier" | "implicit_parameter") => vec![only],
        list => list.map(children).unwrap_or_default(),
    }
}

/// Returns the name or the pattern of a parameter.
pub(super) fn parameter_name(node: Node<'_>) -> Option<Node<'_>> {
    field(node, &["pattern", "name", "left"]).or(match node.kind() {
        "typed_parameter" => node.named_child(0),
        _ => Some(node),
    })
}

impl<'a> Flow<'a> {
    /// Evaluates an assignment, a declaration or a loop over items.
    pub(super) fn assignment(&mut self, node: Node<'a>) -> Value {
        let Some(target) = field(node, &["left", "pattern", "name"]) else {
            return self.block(node, false);
        };
        let mut value = match field(node, &["right", "value"]) {
            Some(right) => self.value(right),
            None => self.typed("", node),
        };
        if NUMERIC.is_match(self.source.field_text(node, "type")) {
            value = value.cleaned(ALL);
        }
        if node.kind().starts_with("for")
            || node.kind() == "enhanced_for_statement"
            || node.kind() == "range_clause"
        {
            value.items = None;
        }
        let target = match children(target)[..] {
            [only] if target.kind() == "expression_list" => only,
            _ => target,
        };
        let old = self.value(target);
        if let Some(setter) = self.setter(target, &old) {
            self.report(line(target), &setter, std::slice::from_ref(&value));
        }
        if matches!(self.source.field_text(node, "operator"), "+=" | ".=") {
            let parts = [old, value];
            value = match parts.iter().any(|part| part.items.is_some()) {
                true => Value::list(&parts),
                false => Value::built(&parts),
            };
        }
        self.bind(Some(target), &value);
        self.optional(field(node, &["body"]));
        self.optional(field(node, &["alternative"]));
        value
    }

    /// Returns the callee that an assignment counts as, if it sets a field or a setting.
    fn setter(&self, target: Node<'a>, old: &Value) -> Option<Value> {
        let text = self.source.text(target);
        let name = match field(target, &["object", "operand", "expression", "value"]) {
            // After an earlier assignment, `old` has the name of the assigned value.
            Some(_) if self.lookup(text).is_some() => text,
            Some(_) => &old.name,
            None if text == "DEBUG" && SETTINGS_FILE.is_match(&self.source.file.path) => {
                "settings.DEBUG"
            }
            None => return None,
        };
        Some(Value::unknown(&format!("{name}=")))
    }

    /// Gives a value to the variables of a pattern.
    pub(super) fn bind(&mut self, pattern: Option<Node<'a>>, value: &Value) {
        let Some(pattern) = pattern else { return };
        let (text, parts) = (self.source.text(pattern), children(pattern));
        match pattern.kind() {
            "shorthand_property_identifier_pattern" | "shorthand_field_identifier" => {
                self.set(text, self.member(value.clone(), text, line(pattern)));
            }
            // PHP's `$list[] = $value`.
            "subscript_expression" if parts.len() == 1 => {
                let list = self.source.text(parts[0]);
                self.set(list, Value::list(&[self.variable(list), value.clone()]));
            }
            "pair_pattern" => {
                let key = self.source.field_text(pattern, "key");
                let member = self.member(value.clone(), key, line(pattern));
                self.bind(field(pattern, &["value"]), &member);
            }
            "object_assignment_pattern" | "assignment_pattern" | "match_pattern" => {
                self.bind(parts.first().copied(), value);
            }
            kind if kind.contains("pattern")
                || matches!(kind, "expression_list" | "list_literal") =>
            {
                let items = value.items.as_ref().filter(|it| it.len() == parts.len());
                for (index, part) in parts.into_iter().enumerate() {
                    if Some(part) != field(pattern, &["type"]) {
                        self.bind(Some(part), items.map_or(value, |items| &items[index]));
                    }
                }
            }
            _ if value.name.is_empty() => self.set(text, value.clone().named(text)),
            _ => self.set(text, value.clone()),
        }
    }

    /// Evaluates an object or a dictionary, which is named after its entries.
    pub(super) fn object(&mut self, node: Node<'a>) -> Value {
        let mut values = self.values(node);
        for (value, part) in values.iter_mut().zip(children(node)) {
            if part.kind() == "shorthand_property_identifier" {
                *value = Value::entry(self.source.text(part), value).named(&value.name);
            }
        }
        let names = Vec::from_iter(values.iter().map(|value| &*value.name));
        Value::default()
            .named(&names.join(","))
            .with_members(&values)
    }

    /// Evaluates a keyword argument, or a key with its value.
    pub(super) fn pair(&mut self, node: Node<'a>) -> Value {
        let key = self.text(field(node, &["name", "key"]));
        let setter = Value::unknown(&format!("{}=", key.trim_matches(['"', '\''])));
        let value = self.optional(field(node, &["value"]));
        let name = format!("{}{}", setter.name, value.name);
        if node.kind() == "keyword_argument" {
            return value.named(&name);
        }
        let entry = Value::entry(setter.name.trim_end_matches('='), &value);
        self.report(line(node), &setter, &[value]);
        entry.named(&name)
    }

    /// Returns an unknown value of a declaration's type, which names it in typed languages.
    pub(super) fn typed(&self, name: &str, declaration: Node<'a>) -> Value {
        let written = self.source.field_text(declaration, "type");
        let base = written.split(['<', '?']).next().unwrap_or_default();
        let base = base.rsplit([' ', '&', '*']).next().unwrap_or_default();
        let value = match self.is_typed() && !base.is_empty() {
            true => Value::unknown(&base.replace("::", ".")),
            false if name.starts_with('$') && base.ends_with("Request") => {
                Value::unknown("$request")
            }
            false if base == "NextRequest" => Value::unknown("request"),
            false => Value::unknown(name),
        };
        value.cleaned(if NUMERIC.is_match(written) { ALL } else { 0 })
    }

    /// Evaluates the declaration of a field, or of Java's variables.
    pub(super) fn declaration(&mut self, node: Node<'a>) -> Value {
        let typed = self.typed("", node);
        let [name, written] = ["name", "type"].map(|it| self.source.field_text(node, it));
        self.fields.insert(name, written);
        for declarator in node.children_by_field_name("declarator", &mut node.walk()) {
            self.value(declarator);
            if typed.unknown == 0 || field(declarator, &["value"]).is_none() {
                self.bind(field(declarator, &["name"]), &typed);
            }
        }
        Value::default()
    }

    pub(super) fn decorator(&mut self, node: Node<'a>) -> Value {
        let text = self.source.text(node);
        if text.len() <= MAX_ROUTE_BYTES && ROUTE.is_match(text) {
            self.context.route = text;
        }
        Value::default()
    }

    /// Evaluates a function, which is named `=>` and the name of its result.
    pub(super) fn function(&mut self, node: Node<'a>) -> Value {
        let outer = std::mem::take(&mut self.context);
        self.context.is_tls_option = outer.is_tls_option;
        self.context.is_debug_option = outer.is_debug_option;
        self.context.is_host_checked = outer.is_host_checked && self.scopes.len() > 1;
        self.context.is_view = outer.route.contains(".route(");
        self.scopes.push(Scope::new());
        for parameter in parameters(node) {
            self.parameter(parameter, outer.route);
        }
        self.taint_handler(node);
        let returned = self.returned.take();
        let block = || children(node).pop().filter(|it| it.kind() == "block");
        let result = self.optional(field(node, &["body"]).or_else(block));
        self.returned = returned;
        self.scopes.pop();
        self.context = Context { route: "", ..outer };
        Value::default().named(&format!("=>{}", result.name))
    }

    pub(super) fn parameter(&mut self, node: Node<'a>, route: &str) {
        let first = parameter_name(node);
        let (name, text) = (self.text(first), self.source.text(node));
        let mut value = self.typed(name, node);
        let is_routed = |forms: [&str; 3]| {
            !route.is_empty()
                && forms
                    .iter()
                    .any(|it| route.contains(&it.replace('_', name)))
        };
        let written = self.source.field_text(node, "type");
        let is_text = TEXT_TYPE.is_match(written)
            && !["Depends", "pattern=", "regex="]
                .iter()
                .any(|it| text.contains(it));
        if value.unknown == 0 || is_routed(["<int:_>", "<float:_>", "<uuid:_>"]) {
            value = value.cleaned(ALL);
        } else if is_routed(["<_>", "<string:_>", "{_}"]) && (is_text || written.is_empty()) {
            // One segment of a path has no slash.
            value = value.tainted(line(node)).cleaned(Class::Path.bit());
        } else if is_routed(["<path:_>", "{_:path}", "{_:str}"]) || is_text && !route.is_empty() {
            value = value.tainted(line(node));
        } else if EXTRACTOR.is_match(text) && !(text.contains("Parse") && text.contains("Pipe")) {
            value = value.tainted(line(node));
            value.hints |= if STRING_TYPE.is_match(written) {
                0
            } else {
                UNTYPED
            };
        }
        self.bind(first, &value);
        // Go declares several names with one type.
        for other in node
            .children_by_field_name("name", &mut node.walk())
            .skip(1)
        {
            self.bind(Some(other), &value);
        }
    }

    pub(super) fn import(&mut self, node: Node<'a>) -> Value {
        let module = self.text(field(node, &["module_name", "source", "path"]));
        let module = module.trim_matches(['"', '\'']).trim_start_matches("node:");
        if node.kind() == "import_spec" {
            let package = module.rsplit('/').next().unwrap_or_default();
            self.set(
                self.source.field_text(node, "name"),
                Value::unknown(package),
            );
        } else {
            let module = Value::unknown(module);
            for part in children(node) {
                if Some(part) != field(node, &["module_name", "source"]) {
                    self.imported(part, &module);
                }
            }
        }
        Value::default()
    }

    /// Binds the names that a part of an import takes from a module.
    fn imported(&mut self, node: Node<'a>, module: &Value) {
        let within = |name: &str| {
            let path = format!("{}.{}", module.name, name.replace("::", "."));
            Value::unknown(path.trim_start_matches('.').trim_end_matches(".default"))
        };
        let (text, name) = (
            self.source.text(node),
            self.text(field(node, &["name", "path"])),
        );
        let is_rust = self.source.language == Language::Rust;
        match node.kind() {
            "aliased_import" | "import_specifier" | "use_as_clause" => {
                self.set(self.text(field(node, &["alias", "name"])), within(name));
            }
            "scoped_identifier" => self.set(name, within(text)),
            "identifier" if !is_rust => self.set(text, module.clone()),
            "identifier" | "dotted_name" => self.set(text, within(text)),
            "scoped_use_list" => {
                if let Some(list) = field(node, &["list"]) {
                    self.imported(list, &within(name));
                }
            }
            _ => children(node)
                .into_iter()
                .for_each(|part| self.imported(part, module)),
        }
    }
}
