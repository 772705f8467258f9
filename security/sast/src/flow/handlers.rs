//! The parameters that Django, Next.js and ASP.NET fill from the request by convention.

use std::sync::LazyLock;

use regex::Regex;
use scan_syntax::{Language, Node, children, line};

use super::Flow;
use super::bindings::{parameter_name, parameters};
use crate::rules::{Class, regex};
use crate::value::{UNTYPED, URL, Value};

static DJANGO_RESPONSE: LazyLock<Regex> =
    LazyLock::new(|| regex(r"return (\w*Response\w*|render|redirect)\("));
static DJANGO_NUMBER: LazyLock<Regex> =
    LazyLock::new(|| regex(r"^\*|(^|_)(id|pk|uuid|year|month|day|page)$"));
static NEXT_FILE: LazyLock<Regex> = LazyLock::new(|| regex(r"(^|/)(route|page|layout)\.[jt]sx?$"));
static ASP_BINDING: LazyLock<Regex> =
    LazyLock::new(|| regex(r"\bFrom(Query|Body|Form|Route|Header|Uri)\b"));
static ASP_MODEL: LazyLock<Regex> =
    LazyLock::new(|| regex(r"(Request|Dto|Model|Input|Form|FormFile)\??$"));
static ASP_ROUTE: LazyLock<Regex> = LazyLock::new(|| regex(r"\.Map(Get|Post|Put|Patch|Delete)$"));

impl<'a> Flow<'a> {
    /// Marks the parameters of a request handler as request data.
    pub(super) fn taint_handler(&mut self, function: Node<'a>) {
        match self.source.language {
            Language::Python => self.django_view(function),
            Language::CSharp => self.asp_action(function),
            _ if self.scopes.len() == 2 && NEXT_FILE.is_match(&self.source.file.path) => {
                for name in ["params", "searchParams"] {
                    if self.scopes[1].contains_key(name)
                        && function.parent().is_some_and(|it| it.kind() != "program")
                    {
                        self.set(name, Value::unknown(name).tainted(line(function)));
                    }
                }
            }
            _ => {}
        }
    }

    /// The URL patterns are in another file, so only names and annotations tell the types.
    fn django_view(&mut self, function: Node<'a>) {
        let (name, all) = (
            self.source.field_text(function, "name"),
            parameters(function),
        );
        let names = Vec::from_iter(all.iter().map(|it| self.text(parameter_name(*it))));
        let first = match names[..] {
            ["request", _, ..]
                if !name.starts_with('_') && !self.functions.called.contains(name) =>
            {
                1
            }
            ["self", "request", _, ..]
                if matches!(name, "get" | "post" | "put" | "patch" | "delete") =>
            {
                2
            }
            _ => return,
        };
        let returns = self.source.field_text(function, "return_type");
        let may_respond = returns.is_empty() || returns.contains("Response");
        let is_view = may_respond && self.source.file.path.contains("views");
        if !is_view && !DJANGO_RESPONSE.is_match(self.source.text(function)) {
            return;
        }
        for (node, name) in all.into_iter().zip(names).skip(first) {
            let mut value = Value::unknown(name).tainted(line(node));
            match self.source.field_text(node, "type") {
                _ if node.kind().contains("default") => continue,
                "str" => {}
                "" if !DJANGO_NUMBER.is_match(name) => value.hints |= UNTYPED,
                _ => continue,
            }
            // Most parameters are one segment of a path, which has no slash.
            let safe = match name {
                "url" => 0,
                _ if name.contains("path") || name.contains("file") => URL,
                _ => URL | Class::Path.bit(),
            };
            self.set(name, value.cleaned(safe));
        }
    }

    fn asp_action(&mut self, function: Node<'a>) {
        let ancestor = |level| std::iter::successors(Some(function), Node::parent).nth(level);
        let has = |text: &str| {
            let is_head = |it: &&Node<'a>| matches!(it.kind(), "modifier" | "attribute_list");
            children(function)
                .iter()
                .filter(is_head)
                .any(|it| self.source.text(*it).contains(text))
        };
        let name = self.source.field_text(function, "name");
        let is_action = match function.kind() {
            "lambda_expression" => ancestor(3)
                .is_some_and(|it| ASP_ROUTE.is_match(self.source.field_text(it, "function"))),
            "method_declaration" if has("public") && !has("static") && !has("NonAction") => {
                let returns = self.source.field_text(function, "returns");
                has("[Http")
                    || has("Route(")
                    || name.starts_with("OnGet")
                    || name.starts_with("OnPost")
                    || returns.contains("Result")
                        && ancestor(2).is_some_and(|it| {
                            self.source.field_text(it, "name").ends_with("Controller")
                        })
            }
            _ => false,
        };
        for node in parameters(function) {
            let written = self.source.field_text(node, "type");
            let is_text = written
                .trim_end_matches(['?', '[', ']'])
                .eq_ignore_ascii_case("string");
            let is_model = ASP_MODEL.is_match(written) && written != "HttpRequest";
            let (text, value) = (self.source.text(node), self.typed("", node));
            let is_bound = ASP_BINDING.is_match(text) || is_action && (is_text || is_model);
            if is_bound && value.unknown != 0 && !text.contains("RegularExpression") {
                let mut value = value.tainted(line(node));
                value.hints |= if is_text { 0 } else { UNTYPED };
                self.bind(parameter_name(node), &value);
            }
        }
    }
}
