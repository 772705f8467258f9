//! Calls: their results, their effects on variables, and the sinks among them.

use std::sync::LazyLock;

use regex::Regex;
use scan_syntax::{Language, Node, line, lines};

use super::sinks::command_line;
use super::{Flow, PARSED_HOST, children, field, judge_name};
use crate::languages::names;
use crate::rules::{Class, regex};
use crate::value::{ALL, UNTYPED, URL, Value};

/// Names that mean the same in all languages.
struct Common {
    lists: Regex,
    /// Methods whose result is made of their receiver and their arguments.
    combiners: Regex,
    /// Methods that add their arguments to their receiver.
    mutators: Regex,
    /// Methods that fill their argument from their receiver.
    decoders: Regex,
    /// Functions that test their arguments, or in a condition their receiver.
    tests: Regex,
    /// Functions that validate their arguments wherever they are called.
    validators: Regex,
    /// Methods that validate their receiver.
    matchers: Regex,
    /// Functions that test whether an address or a path may be used.
    address_tests: Regex,
    /// Functions that turn text into bytes.
    encoders: Regex,
    /// Functions that read a variable of the environment, with a default.
    environment: Regex,
    /// A variable in one of Rust's format strings.
    capture: Regex,
}

static COMMON: LazyLock<Common> = LazyLock::new(|| Common {
    lists: names("append vec! (Array|Linked)List.new Arrays.asList List.of ~Vec.new"),
    combiners: names("*.(format|formatted|join|joinpath|concat|resolve)"),
    mutators: names("*.(append|extend|push|push_str|add|addAll|WriteString|Append(Line|Format)?)"),
    decoders: names("*.(Decode|(Should)?Bind*)"),
    tests: names(
        r"(?i:~(contains(_?key)?|includes|has|hasPrefix|indexOf|test|(full|is_)?match(es|er|String)?
        |starts_?with|is_relative_to|commonpath|equals(IgnoreCase)?|is_?(local|safe|allowed|uuid|nan|integer)*))
        in_array array_key_exists is_(numeric|int) ctype_* preg_match *.(IsMatch|TryParse)",
    ),
    validators: names(
        r"(?i:~(is_?)?(valid|check|ensure|assert|verify)\w{0,40}) int strconv.(Atoi|Parse*)
        uuid.(Parse|UUID) (Integer|Long).parse* UUID.fromString",
    ),
    matchers: names("*.(is(digit|decimal|numeric|alnum|alpha|identifier)|match(es)?|equals*|all)"),
    address_tests: names(
        r"(?i:~\w{0,30}(safe|allowed|trusted|(white|allow)list|same_?(site|origin))\w{0,30})
        stri?pos str_(starts_with|contains)",
    ),
    encoders: names("*.GetBytes ~TextEncoder.new.encode Buffer.from"),
    environment: names("os.(getenv|environ.get) env"),
    capture: regex(r"\{\{|\{([A-Za-z_]\w*)"),
});

/// Returns the object of a method call.
fn receiver(call: Node<'_>) -> Option<Node<'_>> {
    let method = field(call, &["function"]).unwrap_or(call);
    field(method, &["object", "operand", "value", "expression"])
}

impl<'a> Flow<'a> {
    pub(super) fn call(&mut self, node: Node<'a>) -> Value {
        let target = field(node, &["function", "name", "constructor", "type", "macro"]);
        let line = target.map_or(line(node), |target| *lines(target).end());
        let callee = match (node.kind(), field(node, &["object", "scope"])) {
            ("macro_invocation", _) => Value::unknown(&format!("{}!", self.text(target))),
            ("object_creation_expression" | "implicit_object_creation_expression", _) => {
                self.constructor(node)
            }
            ("new_expression", _) => Value::unknown(&format!("{}.new", self.optional(target).name)),
            (_, Some(object)) => {
                let object = self.value(object);
                self.member(object, self.text(target), line)
            }
            _ => self.optional(target),
        };
        let (list, last) = (field(node, &["arguments"]), children(node).pop());
        let is_list = |it: &Node<'a>| matches!(it.kind(), "arguments" | "argument_list");
        let list = list.or_else(|| children(node).into_iter().find(is_list));
        let tokens = last.filter(|last| last.kind() == "token_tree");
        let arguments = match list.or(tokens).map(|list| (list, list.kind())) {
            Some((list, "token_tree")) => self.tokens(list),
            Some((list, "arguments" | "argument_list")) => self.values(list),
            Some((list, "generator_expression")) => vec![self.value(list)],
            // The tag of a template receives the values apart from the text.
            Some((list, "template_string")) => vec![self.value(list).cleaned(ALL)],
            _ => Vec::new(),
        };
        self.optional(last.filter(|last| matches!(last.kind(), "class_body" | "anonymous_class")));
        if let Some(braces) = last.filter(|it| it.kind() == "initializer_expression") {
            self.csharp_initializer(braces, &callee.name);
        }
        self.context.is_host_checked |= callee.name == "parse_url" && self.names_host(node)
            || PARSED_HOST.is_match(&callee.name);
        let is_command = self.report(line, &callee, &arguments);
        let mut result = self.result(&callee, &arguments);
        if is_command {
            result.items = command_line(&callee, &arguments).items;
        } else if callee.name.ends_with("path.Clean") && self.text(list).starts_with("(\"/\"") {
            // Cleaning an absolute path removes every `..`.
            result = result.cleaned(Class::Path.bit());
        }
        let nodes = list.map(children).unwrap_or_default();
        if let Some(returned) = self.follow(node, &nodes, &arguments)
            && !COMMON.validators.is_match(&callee.name)
        {
            result = returned.cleaned(self.sanitized(&callee.name));
        }
        match (&*callee.name, &nodes[..], &arguments[..]) {
            ("define", [name, _], [_, value]) => self.set(
                self.source.text(*name).trim_matches(['"', '\'']),
                value.clone(),
            ),
            ("request", _, [key, ..])
                if key.is_literal && self.source.language == Language::Php =>
            {
                result = result.tainted(line)
            }
            ("file_get_contents", _, [file]) if file.name == "php://input" => {
                result = result.tainted(line)
            }
            _ => {}
        }
        self.apply_effects(node, &callee, nodes.into_iter().zip(&arguments), &result);
        result
    }

    /// Returns whether the function around a call of PHP's `parse_url` reads the host, and not only another part.
    fn names_host(&self, call: Node<'a>) -> bool {
        let is_scope = |it: &Node<'a>| {
            matches!(
                it.kind(),
                "function_definition" | "method_declaration" | "program"
            )
        };
        let text = self.text(std::iter::successors(call.parent(), Node::parent).find(is_scope));
        ["PHP_URL_HOST", "'host'", "\"host\""]
            .iter()
            .any(|it| text.contains(it))
    }

    /// Returns the callee of `new`, which is named `TYPE.new`.
    fn constructor(&self, node: Node<'a>) -> Value {
        let written = match node.kind() {
            "object_creation_expression" => field(node, &["type"]).or(node.named_child(0)),
            _ => node.parent().and_then(|it| field(it.parent()?, &["type"])),
        };
        let name = self.text(written).split('<').next().unwrap_or_default();
        Value::unknown(&format!(
            "{}.new",
            name.rsplit(['.', '\\']).next().unwrap_or(name)
        ))
    }

    /// Returns the result of a call. An unknown function passes on none of its arguments.
    fn result(&self, callee: &Value, arguments: &[Value]) -> Value {
        let (name, safe) = (&*callee.name, self.sanitized(&callee.name));
        let after = |first: Value| Vec::from_iter([first].into_iter().chain(arguments.to_vec()));
        let mut result = match (name, arguments) {
            ("require", [module]) => {
                return Value::unknown(module.name.trim_start_matches("node:"));
            }
            ("util.promisify", [function]) => return function.clone(),
            _ if COMMON.lists.is_match(name) => Value::list(arguments),
            _ if arguments
                .iter()
                .any(|it| matches!(&*it.name, "type=int" | "type=float")) =>
            {
                Value::default()
            }
            _ if safe != 0 => Value::any(&after(callee.clone())).cleaned(safe),
            _ if self.tables.propagators.is_match(name) => Value::formatted(arguments),
            _ if COMMON.mutators.is_match(name)
                && (callee.items.is_some() || name.ends_with(".extend")) =>
            {
                Value::list(&after(callee.clone()))
            }
            _ if COMMON.mutators.is_match(name) => Value::built(&after(callee.clone())),
            _ if COMMON.combiners.is_match(name) => Value::formatted(&after(callee.clone())),
            // Replacing separators or words filters nothing.
            ("str_replace", [old, _, text])
                if old.is_literal
                    && old
                        .name
                        .chars()
                        .all(|it| it.is_alphanumeric() || " _-,+".contains(it)) =>
            {
                Value::any(std::slice::from_ref(text))
            }
            (_, [old, _])
                if [".replace", ".replaceAll", ".Replace"]
                    .iter()
                    .any(|it| name.ends_with(it)) =>
            {
                // Code sanitises by hand if it replaces these, a quote or a regular expression.
                let is_filter = old.name.is_empty() || old.name.contains(['.', '<', '[', '\\']);
                Value::any(&after(callee.clone().cleaned(if is_filter {
                    ALL
                } else {
                    0
                })))
            }
            (_, [key, ..])
                if [".get", ".Get", ".getParameter", ".getHeader", ".input"]
                    .iter()
                    .any(|it| name.ends_with(it)) =>
            {
                judge_name(Value::any(std::slice::from_ref(callee)), &key.name)
            }
            _ => Value::any(std::slice::from_ref(callee)),
        };
        result.is_literal = callee.is_literal
            || match arguments {
                [text] => text.is_literal && COMMON.encoders.is_match(name),
                [_, default] => default.is_literal && COMMON.environment.is_match(name),
                _ => false,
            };
        result.named(name)
    }

    /// Updates the variables that a call changes or validates.
    fn apply_effects<'v>(
        &mut self,
        node: Node<'a>,
        callee: &Value,
        arguments: impl Iterator<Item = (Node<'a>, &'v Value)>,
        result: &Value,
    ) {
        let (name, object) = (&*callee.name, receiver(node));
        if name.ends_with(".equals") && self.source.text(node).contains("\"\"") {
            return;
        }
        let is_test = COMMON.tests.is_match(name);
        if callee.request != 0 && COMMON.decoders.is_match(name) {
            for (argument, _) in arguments {
                let variable = self.source.text(argument).trim_start_matches('&');
                let mut decoded = callee.clone().named(variable);
                decoded.hints |= UNTYPED;
                self.set(variable, decoded);
            }
        } else if is_test || COMMON.validators.is_match(name) {
            for (argument, value) in arguments {
                self.check(argument, value, ALL);
            }
        } else if self.context.is_condition && COMMON.address_tests.is_match(name) {
            for (argument, value) in arguments {
                self.check(argument, value, URL | Class::Path.bit());
            }
        }
        let Some(mut object) = object else { return };
        if COMMON.mutators.is_match(name) {
            while field(object, &["arguments"]).is_some()
                && let Some(inner) = receiver(object)
            {
                object = inner;
            }
            let variable = self.source.text(object);
            if let Some(old) = self.lookup(variable) {
                self.set(variable, result.clone().named(&old.name));
            }
        } else if self.context.is_condition && callee.request != 0 {
            let value = callee.clone().named("");
            if COMMON.matchers.is_match(name) {
                self.check(object, &value, ALL);
            } else if is_test {
                self.check(object, &value, URL | Class::Path.bit());
            }
        }
    }

    /// Evaluates the arguments of a Rust macro, as far as they are literals and chains of names.
    fn tokens(&mut self, tree: Node<'a>) -> Vec<Value> {
        let (mut values, mut current, mut previous) = (Vec::new(), None::<Value>, "");
        for token in tree.children(&mut tree.walk()) {
            let text = self.source.text(token);
            match token.kind() {
                "," => values.extend(current.take()),
                "=" => current = None,
                "if" | "match" | "as" => current = Some(Value::default()),
                "string_literal" | "raw_string_literal" => {
                    values.push(Value::literal(text));
                    let captures = COMMON.capture.captures_iter(text);
                    let names = captures.filter_map(|it| it.get(1)).map(|it| it.as_str());
                    values.extend(names.filter_map(|name| self.lookup(name).cloned()));
                }
                "identifier" | "self" | "integer_literal" if matches!(previous, "." | "::") => {
                    current = current.map(|object| self.member(object, text, line(token)));
                }
                "identifier" | "self" if current.is_none() => {
                    current = Some(self.variable(text).cleaned(self.sanitized(text)));
                }
                _ => {}
            }
            previous = text;
        }
        values.extend(current);
        values
    }
}
