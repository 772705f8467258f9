//! Fields that a directive in the schema defines, without a resolver.
//!
//! * `@same(as)` has the value of another field, and `@path(to)` that of a path.
//! * `@text(is)` fills a template, and `@html(of)` renders the Markdown at a path.
//! * `@id(of)` builds a global id from a prefix and templates. A field of an object type gets that object.
//! * `@rest(call, at, find, id, send)` calls a REST route as the viewer, and takes the part `at` of its response, or the
//!   item that has `find`. A mutation sends its input in snake case, changed by `send`, and `id` names its subject.
//! * `@json(at)` finds a field in such a response. By default it has its own name in snake case. `a=b` is a condition,
//!   and `start_` selects the fields with that prefix.
//! * `@computed` is worked out from paths by code.
//! * A bare `@rest` marks a field whose resolver calls REST itself.
//!
//! A path such as `issueId.Issue.number` begins with an argument, a field or `viewer`; after a leading dot it is never
//! an argument. It passes through ids, a type's name asserts that type, `^` is the object above, and a
//! leading `!` negates. `=id` reads the response's field where the schema has one of that name.
//! In a template, `{path}` is a value, `~` the subject's repository, and `#` its id's last part.

mod computed;
mod owner;
mod path;
mod reply;
mod rest;

use async_graphql_parser::types::FieldDefinition;
use async_graphql_value::ConstValue;
use base64::prelude::{BASE64_URL_SAFE_NO_PAD, Engine};
use frontend_markup::markdown::{self, Link, Options};

pub(super) use self::owner::attach_owners;
use self::path::Subject;
pub(super) use self::reply::follow_references;
pub(crate) use self::reply::{from_json, reference};
pub(crate) use self::rest::request_body;
use super::schema::{SCHEMA, base_name};
use super::{Field, Result, Value};

pub(super) fn argument<'a>(
    definition: &'a FieldDefinition,
    directive: &str,
    name: &str,
) -> Option<&'a str> {
    match &definition
        .directives
        .iter()
        .find(|it| it.node.name.node == directive)?
        .node
        .get_argument(name)?
        .node
    {
        ConstValue::String(text) => Some(text),
        _ => None,
    }
}

pub(super) fn has_directive(definition: &FieldDefinition, names: &[&str]) -> bool {
    definition
        .directives
        .iter()
        .any(|it| names.contains(&it.node.name.node.as_str()))
}

pub(super) fn is_derived(definition: &FieldDefinition) -> bool {
    has_directive(definition, &["text", "path", "html", "id", "computed"])
        || argument(definition, "rest", "call").is_some()
}

fn snake_case(name: &str) -> String {
    name.chars()
        .flat_map(|it| {
            it.is_ascii_uppercase()
                .then_some('_')
                .into_iter()
                .chain([it.to_ascii_lowercase()])
        })
        .collect()
}

#[boxed::future]
pub(super) async fn resolve(
    object: &Value,
    definition: &'static FieldDefinition,
    field: &Field<'_>,
) -> Result<Value> {
    let subject = Subject { object, field };
    if let Some(path) = argument(definition, "path", "to") {
        subject.follow(path).await
    } else if let Some(path) = argument(definition, "html", "of") {
        html(field, subject.text(path).await?).await
    } else if has_directive(definition, &["computed"]) {
        computed::resolve(&subject).await
    } else if let Some((prefix, templates)) =
        argument(definition, "id", "of").and_then(|it| it.split_once(' '))
    {
        let mut fields = Vec::new();
        for template in templates.split(' ') {
            fields.push(match template {
                "~" => subject.repository("id").await?.key.to_string(),
                _ => subject.fill(template, prefix == "P").await?,
            });
        }
        let id = format!(
            "{prefix}_{}",
            BASE64_URL_SAFE_NO_PAD.encode(fields.join(":"))
        );
        Ok(if SCHEMA.named(&definition.ty.node).is_composite() {
            reference(id)
        } else {
            id.into()
        })
    } else if let Some(template) = argument(definition, "text", "is") {
        let site = if template.starts_with('/') {
            field.cx.base().as_str()
        } else {
            ""
        };
        let text = [site, &subject.fill(template, false).await?].concat();
        Ok(match base_name(&definition.ty.node) {
            "Boolean" => (text == "true").into(),
            "Int" => text.parse::<i64>().ok().into(),
            "Base64String" => base64::prelude::BASE64_STANDARD.encode(text).into(),
            _ => text
                .strip_prefix(field.cx.base().origin())
                .filter(|_| field.name.ends_with("Path"))
                .unwrap_or(&text)
                .into(),
        })
    } else {
        rest::resolve(&subject, definition).await
    }
}

async fn html(field: &Field<'_>, text: String) -> Result<Value> {
    if text.is_empty() {
        return Ok(text.into());
    }
    field.cx.budget.load(1)?;
    let render = move || {
        markdown::render_fragment(&text, &Options::new(&|link: &Link| link.path.clone()))
            .unwrap_or_else(|reason| markdown::render_source(&text, reason))
    };
    let tasks = &*field.cx.state.runtime.tasks;
    let html = runtime::run_blocking(tasks, "render Markdown", render).await;
    let html = html.map_err(|_| super::Error::unprocessable("The text could not be rendered."))?;
    Ok(html.0.into())
}
