//! The tools, each declared as a REST route with its parameters and the form of its result.

mod ci;
mod code;
mod issues;
mod packages;
mod pulls;

use std::sync::Arc;

use rmcp::model::{JsonObject, ToolAnnotations};
use serde_json::{Value, json};

use crate::limits::{MAX_ITEMS, MAX_LINES};
use crate::output::Output;

/// The largest id, which is also the largest integer that JavaScript represents exactly.
const ANY_NUMBER: Kind = Kind::Number((1 << 53) - 1);

/// The start of the routes whose tools take [`OWNER`] and [`REPO`].
const IN_REPOSITORY: &str = "/repos/{owner}/{repo}";

const OWNER: Parameter = required(
    "owner",
    Kind::Text,
    "The user or organisation that owns the repository",
);
const REPO: Parameter = required("repo", Kind::Text, "The repository's name");
const NUMBER: Parameter = required(
    "number",
    ANY_NUMBER,
    "The number of the issue or pull request",
);
const STATE: Parameter = optional(
    "state",
    Kind::Choice(&["open", "closed", "all"]),
    "Default: open",
);
const PAGE: Parameter = optional("page", ANY_NUMBER, "The page, from 1");
const LIMIT: Parameter = optional(
    "limit",
    Kind::Number(MAX_ITEMS),
    "The most items to return. Default: 20",
);
const START_LINE: Parameter =
    optional("start_line", ANY_NUMBER, "The first line to return, from 1");
const MAX_LINE_COUNT: Parameter = optional(
    "max_lines",
    Kind::Number(MAX_LINES),
    "The most lines to return. Default: 300",
);

pub(crate) fn all() -> impl Iterator<Item = &'static Tool> {
    [
        code::TOOLS,
        issues::TOOLS,
        pulls::TOOLS,
        ci::TOOLS,
        packages::TOOLS,
    ]
    .into_iter()
    .flatten()
}

pub(crate) struct Tool {
    pub(crate) name: &'static str,
    description: &'static str,
    /// The method and the path below `/api/v1`. `{name}` is an argument, and `{*name}` one that may have slashes.
    route: &'static str,
    /// The parameters other than those of the repository and of the output.
    parameters: &'static [Parameter],
    pub(crate) output: Output,
}

/// A parameter. Unless the path names it, its name is that of the route's query parameter or body field.
#[derive(Clone, Copy)]
pub(crate) struct Parameter {
    pub(crate) name: &'static str,
    pub(crate) kind: Kind,
    pub(crate) is_required: bool,
    description: &'static str,
}

#[derive(Clone, Copy)]
pub(crate) enum Kind {
    Text,
    Flag,
    /// An integer from 1 to this.
    Number(u64),
    Choice(&'static [&'static str]),
    Texts,
    Objects(&'static [Parameter]),
}

const fn required(name: &'static str, kind: Kind, description: &'static str) -> Parameter {
    Parameter {
        name,
        kind,
        is_required: true,
        description,
    }
}

const fn optional(name: &'static str, kind: Kind, description: &'static str) -> Parameter {
    Parameter {
        name,
        kind,
        is_required: false,
        description,
    }
}

impl Tool {
    pub(crate) fn method(&self) -> &'static str {
        self.route.split_once(' ').unwrap_or_default().0
    }

    pub(crate) fn path(&self) -> &'static str {
        self.route.split_once(' ').unwrap_or_default().1
    }

    pub(crate) fn is_read_only(&self) -> bool {
        self.method() == "GET"
    }

    pub(crate) fn all_parameters(&self) -> Vec<Parameter> {
        let repository: &[_] = if self.path().starts_with(IN_REPOSITORY) {
            &[OWNER, REPO]
        } else {
            &[]
        };
        let output: &[_] = match self.output {
            Output::Done | Output::Object(_) => &[],
            Output::Page(_) | Output::WholeList(_) | Output::Ranked(_) => &[PAGE, LIMIT],
            Output::Matches(_) => &[LIMIT],
            Output::File | Output::Diff | Output::Log => &[START_LINE, MAX_LINE_COUNT],
        };
        [repository, self.parameters, output].concat()
    }

    pub(crate) fn describe(&self) -> rmcp::model::Tool {
        let hints = ToolAnnotations::new()
            .read_only(self.is_read_only())
            .destructive(self.method() == "PATCH" || self.name == "commit_patch");
        let schema = Arc::new(object_schema(&self.all_parameters()));
        rmcp::model::Tool::new(self.name, self.description, schema).annotate(hints)
    }
}

fn object_schema(parameters: &[Parameter]) -> JsonObject {
    let properties = parameters.iter().map(|it| {
        let mut schema = match it.kind {
            Kind::Text => json!({ "type": "string" }),
            Kind::Flag => json!({ "type": "boolean" }),
            Kind::Number(max) => json!({ "type": "integer", "minimum": 1, "maximum": max }),
            Kind::Choice(words) => json!({ "type": "string", "enum": words }),
            Kind::Texts => json!({ "type": "array", "items": { "type": "string" } }),
            Kind::Objects(fields) => json!({ "type": "array", "items": object_schema(fields) }),
        };
        schema["description"] = it.description.into();
        (it.name, schema)
    });
    let required = parameters
        .iter()
        .filter(|it| it.is_required)
        .map(|it| it.name);
    JsonObject::from_iter([
        ("type".to_owned(), Value::from("object")),
        ("properties".to_owned(), properties.collect()),
        ("required".to_owned(), required.collect()),
        ("additionalProperties".to_owned(), false.into()),
    ])
}
