//! Fields that a directive in the schema defines, without a resolver.
//!
//! * `@same(as)` has the value of another field.
//! * `@text(is)` fills a template with other fields.
//! * `@rest(call, at, id, send)` calls a REST route as the viewer, and takes the part `at` of its response. A mutation
//!   sends its input in snake case, or under the names in `send`, and `id` names the input with its subject.
//! * `@json(at)` finds a field in such a response. By default it has its own name in snake case.
//!
//! In a template, `{name}` is an argument or a field, `~` the repository of the subject's id, and `#` the id's last part.

use async_graphql_parser::types::FieldDefinition;
use async_graphql_value::ConstValue;
use github_core::{NodeId, encode_segment};
use http::{Method, StatusCode};
use serde_json::{Value as Json, json};

use super::schema::{Kind, SCHEMA, base_name, is_connection};
use super::value::AnyObject;
use super::{Field, Input, Object, Result, Value};
use crate::links::Link;
use crate::nodes::not_found;

/// The loads that a call is charged.
const CALL_LOADS: usize = 5;
const PAGE: u64 = 100;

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

pub(super) fn is_derived(definition: &FieldDefinition) -> bool {
    definition
        .directives
        .iter()
        .any(|it| matches!(it.node.name.node.as_str(), "text" | "rest"))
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

/// A part of a REST response.
struct Reply(Json);

impl Object for Reply {
    fn type_name(&self) -> &'static str {
        ""
    }

    fn get(&self, field: &Field<'_>) -> Option<Value> {
        let definition = SCHEMA.types[field.parent].fields.get(field.name)?;
        let name = match field.name {
            "id" => "node_id".to_owned(),
            "databaseId" => "id".to_owned(),
            name => snake_case(name),
        };
        Some(convert(
            part(&self.0, argument(definition, "json", "at").unwrap_or(&name)),
            base_name(&definition.ty.node),
        ))
    }
}

fn part<'a>(json: &'a Json, path: &str) -> &'a Json {
    path.split_terminator('.').fold(json, |it, name| {
        name.parse::<usize>().map_or(&it[name], |index| &it[index])
    })
}

fn convert(json: &Json, ty: &str) -> Value {
    let link = |link| json["id"].as_i64().map(|id| Value::Link(link, id)).into();
    match (json, ty) {
        (Json::Null, _) => Value::Null,
        (Json::Array(items), _) => Value::list(items.iter().map(|it| convert(it, ty))),
        (Json::Object(_), "Actor") => link(Link::Actor),
        (Json::Object(_), "User") => link(Link::User),
        (Json::Object(_), "Repository" | "Starrable") => link(Link::Repository),
        (Json::Object(_), "String") => json.to_string().into(),
        (Json::Object(_), _) => Value::object(Reply(json.clone())),
        (Json::String(text), "SecurityAdvisorySeverity") if text == "medium" => "MODERATE".into(),
        (Json::String(text), _) if SCHEMA.types[ty].kind == Kind::Enum => {
            text.to_ascii_uppercase().into()
        }
        (Json::String(text), _) => text.into(),
        (Json::Bool(it), _) => (*it).into(),
        (Json::Number(it), _) => it.as_i64().into(),
    }
}

/// Returns an argument, or else a field that needs no I/O, as text. A list of enums becomes a filter of REST.
fn lookup(object: &dyn AnyObject, field: &Field<'_>, name: &'static str) -> Result<String> {
    let args = if field.parent == "Mutation" {
        field.args.get("input")
    } else {
        field.args
    };
    Ok(match &args.0[name] {
        Json::String(text) => text.clone(),
        Json::Array(_) => args
            .strings(name)
            .unwrap_or_default()
            .join(",")
            .to_ascii_lowercase(),
        Json::Null if !SCHEMA.types[field.parent].fields.contains_key(name) => String::new(),
        Json::Null => match object.resolve(&Field {
            name,
            args: Input(&Json::Null),
            ..*field
        }) {
            Some(Value::Text(text)) => text.to_string(),
            Some(Value::Integer(number)) => number.to_string(),
            Some(Value::Error(error)) => return Err((*error).clone()),
            _ => return Err(field.unknown()),
        },
        other => other.to_string(),
    })
}

fn fill(template: &'static str, value: &dyn Fn(&'static str) -> Result<String>) -> Result<String> {
    let mut parts = template.split('{');
    let start = parts.next().unwrap_or_default().to_owned();
    parts
        .filter_map(|it| it.split_once('}'))
        .try_fold(start, |text, (name, rest)| Ok(text + &value(name)? + rest))
}

pub(super) async fn resolve(
    object: &dyn AnyObject,
    definition: &'static FieldDefinition,
    field: &Field<'_>,
) -> Result<Value> {
    let (cx, rest) = (field.cx, |name| argument(definition, "rest", name));
    let Some((method, template)) = rest("call").and_then(|it| it.split_once(' ')) else {
        let text = fill(
            argument(definition, "text", "is").unwrap_or_default(),
            &|name| lookup(object, field, name),
        )?;
        return Ok(text
            .strip_prefix(cx.base().origin())
            .filter(|_| field.name.ends_with("Path"))
            .unwrap_or(&text)
            .into());
    };
    let (target, subject) = target(object, field, template, rest("id")).await?;
    let (ty, at) = (
        base_name(&definition.ty.node),
        rest("at").unwrap_or_default(),
    );
    if is_connection(definition) {
        return connection(
            field,
            &target,
            at,
            base_name(&SCHEMA.types[ty].fields["nodes"].ty.node),
        )
        .await;
    }
    cx.budget.load(CALL_LOADS)?;
    let (method, input) = (
        method.parse().unwrap_or(Method::GET),
        field.args.get("input"),
    );
    match cx
        .rest
        .v3(
            method,
            &target,
            &request_body(input.0, rest("send").unwrap_or_default()),
        )
        .await
    {
        Ok(reply) if field.parent == "Mutation" => Ok(convert(
            &json!({ "reply": reply.body, "repository": subject, "client_mutation_id": input.str("clientMutationId") }),
            ty,
        )),
        // Such a route answers with its status alone.
        Ok(_) if ty == "Boolean" && at.is_empty() => Ok(true.into()),
        Ok(reply) => Ok(convert(part(&reply.body, at), ty)),
        Err(error)
            if error.status() == StatusCode::NOT_FOUND && ty == "Boolean" && at.is_empty() =>
        {
            Ok(false.into())
        }
        Err(error) => Err(error.into()),
    }
}

/// Fills the template of a call, and returns it with the subject's repository. `id` names an input and the prefix of its kind.
async fn target(
    object: &dyn AnyObject,
    field: &Field<'_>,
    template: &'static str,
    id: Option<&'static str>,
) -> Result<(String, Json)> {
    let cx = field.cx;
    let (mut target, mut subject) = (
        fill(template, &|name| {
            lookup(object, field, name).map(|it| encode_segment(&it))
        })?,
        Json::Null,
    );
    if target
        .split('?')
        .next()
        .is_some_and(|path| path.ends_with('/'))
    {
        return Err(super::Error::unprocessable("a name must not be empty"));
    }
    if template.contains(['~', '#']) {
        let (input, prefix) = id.and_then(|it| it.split_once(' ')).unwrap_or(("id", ""));
        let text = lookup(object, field, input)?;
        let id = NodeId::parse(&text)
            .filter(|_| text.starts_with(prefix))
            .ok_or_else(|| not_found(&text))?;
        let repository = cx
            .state
            .forge
            .repositories
            .visible(&cx.viewer, id.repository().as_slice())
            .await?
            .pop()
            .ok_or_else(|| not_found(&text))?;
        target = target
            .replacen('~', &repository.full_name(), 1)
            .replace('#', &encode_segment(&id.last_field()));
        subject = json!({ "id": repository.key });
    }
    Ok((target, subject))
}

fn request_body(input: &Json, renamed: &str) -> Json {
    let Json::Object(fields) = input else {
        return Json::Null;
    };
    let field = |(name, value): (&String, &Json)| {
        let new = renamed
            .split(' ')
            .find_map(|it| it.strip_suffix(name.as_str())?.strip_suffix('='));
        let value = match value.as_str() {
            Some(text) if name == "state" => text.to_ascii_lowercase().into(),
            Some(text) if name == "refId" => NodeId::parse(text).map(|it| it.last_field()).into(),
            _ => value.clone(),
        };
        (new.map_or_else(|| snake_case(name), str::to_owned), value)
    };
    fields.iter().map(field).collect()
}

async fn connection(field: &Field<'_>, target: &str, at: &str, ty: &str) -> Result<Value> {
    let (paging, separator) = (
        field.paging()?,
        if target.contains('?') { '&' } else { '?' },
    );
    let read = |size: u64, page: u64| async move {
        field.cx.budget.load(CALL_LOADS)?;
        Ok::<_, super::Error>(
            field
                .cx
                .rest
                .v3(
                    Method::GET,
                    &format!("{target}{separator}per_page={size}&page={page}"),
                    &Json::Null,
                )
                .await?,
        )
    };
    // With one item on each page, the number of the last page is the length.
    let first = read(1, 1).await?;
    let total = first
        .link("last", "page")
        .and_then(|it| it.parse().ok())
        .unwrap_or(u64::from(!part(&first.body, at)[0].is_null()));
    let (range, mut items) = (paging.range(total), Vec::new());
    for page in range.start / PAGE..range.end.div_ceil(PAGE) {
        let reply = read(PAGE, page + 1).await?;
        let numbered = (page * PAGE..).zip(part(&reply.body, at).as_array().into_iter().flatten());
        items.extend(
            numbered
                .filter(|it| range.contains(&it.0))
                .map(|it| convert(it.1, ty)),
        );
    }
    Ok(paging.page(items, total).into())
}
