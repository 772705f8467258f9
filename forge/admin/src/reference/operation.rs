use frontend_ui::components::{Tone, badge, code_block};
use maud::{Markup, html};
use serde_json::Value;

use super::schema::{Row, field_table, properties, resolve, type_name};
use super::{example, fields, items, prose, text};

/// One method of one path.
#[derive(Clone, Copy)]
pub(super) struct Operation<'a> {
    pub(super) method: &'a str,
    pub(super) path: &'a str,
    pub(super) description: &'a Value,
}

impl<'a> Operation<'a> {
    pub(super) fn all(document: &'a Value) -> impl Iterator<Item = Self> {
        fields(&document["paths"]).flat_map(|(path, item)| {
            fields(item).map(move |(method, description)| Self {
                method,
                path,
                description,
            })
        })
    }

    pub(super) fn tag(&self) -> &'a str {
        text(&self.description["tags"][0])
    }

    /// Returns whether every word, given in lower case, occurs.
    pub(super) fn matches(&self, words: &[String]) -> bool {
        let [id, summary] = ["operationId", "summary"].map(|key| text(&self.description[key]));
        let haystack = format!(
            "{} {} {id} {summary} {}",
            self.method,
            self.path,
            self.tag()
        )
        .to_lowercase();
        words.iter().all(|word| haystack.contains(word))
    }

    pub(super) fn render(&self, document: &Value, base: &str, is_open: bool) -> Markup {
        let operation = self.description;
        let tone = match self.method {
            "get" | "head" => Tone::Info,
            "post" => Tone::Success,
            "delete" => Tone::Danger,
            _ => Tone::Warning,
        };
        let parameters: Vec<_> = items(&operation["parameters"])
            .map(|parameter| Row {
                name: text(&parameter["name"]),
                place: text(&parameter["in"]),
                is_required: parameter["required"] == true,
                schema: &parameter["schema"],
                description: &parameter["description"],
            })
            .collect();
        html! {
            details.api-operation id=(text(&operation["operationId"])) open[is_open] {
                summary {
                    span.api-method { (badge(tone, self.method.to_uppercase())) }
                    strong.mono { (self.path) }
                    span.faint { (prose(&operation["summary"])) }
                }
                div.inside {
                    @if operation["description"].is_string() { p { (prose(&operation["description"])) } }
                    @if !parameters.is_empty() { h3 { "Parameters" } (field_table(&parameters)) }
                    @for (media_type, body) in fields(&operation["requestBody"]["content"]) {
                        h3 { "Body" }
                        p { code { (media_type) } " " (type_name(&body["schema"])) }
                        (field_table(&properties(document, &body["schema"])))
                    }
                    h3 { "Responses" }
                    (responses(document, &operation["responses"]))
                    h3 { "Example" }
                    (code_block(&example::curl(document, base, self)))
                }
            }
        }
    }
}

fn responses(document: &Value, responses: &Value) -> Markup {
    html! {
        dl.properties {
            @for (status, response) in fields(responses) {
                @let response = resolve(document, response);
                dt.mono { (status) }
                dd {
                    (prose(&response["description"]))
                    @if status.starts_with('2') {
                        @for (media_type, content) in fields(&response["content"]) {
                            " · " (type_name(&content["schema"]))
                            @if media_type != "application/json" { " as " code { (media_type) } }
                        }
                    }
                }
            }
        }
    }
}
