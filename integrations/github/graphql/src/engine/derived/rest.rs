//! The directive `@rest`.

use async_graphql_parser::types::FieldDefinition;
use github_core::{NodeId, encode_segment};
use serde_json::{Value as Json, json};

use super::path::Subject;
use super::reply::{Origin, item_type};
use super::{argument, snake_case};
use crate::engine::schema::{Kind, SCHEMA, base_name, is_connection};
use crate::engine::{Error, Result, Value};
use crate::nodes::not_found;

pub(super) fn part<'a>(json: &'a Json, path: &str) -> &'a Json {
    path.split_terminator('.')
        .fold(json, |it, name| match name.split_once('=') {
            Some((name, wanted)) => {
                if it[name] == wanted {
                    it
                } else {
                    &Json::Null
                }
            }
            None => name.parse::<usize>().map_or(&it[name], |index| &it[index]),
        })
}

#[boxed::future]
pub(super) async fn resolve(
    subject: &Subject<'_>,
    definition: &'static FieldDefinition,
) -> Result<Value> {
    let (field, rest) = (subject.field, |name| {
        argument(definition, "rest", name).unwrap_or_default()
    });
    let (line, origin) = request_line(subject, rest("call"), rest("id")).await?;
    let (cx, ty, at) = (field.cx, base_name(&definition.ty.node), rest("at"));
    if let Some((name, template)) = rest("find").split_once('=') {
        let (wanted, mut found) = (
            subject.fill(template, false).await?,
            cx.call_all(&line, at).await?,
        );
        found.retain(|it| {
            wanted
                .lines()
                .any(|line| crate::calls::text(part(it, name.trim_start_matches('!'))) == line)
        });
        if name.starts_with('!') {
            return Ok(found.is_empty().into());
        }
        return Ok(match is_connection(definition) {
            true => field
                .paging()?
                .all(
                    found
                        .iter()
                        .map(|it| origin.convert(it, item_type(ty)))
                        .collect(),
                )
                .into(),
            false => found.first().map(|it| origin.convert(it, ty)).into(),
        });
    } else if is_connection(definition) {
        return match cx
            .call_page(field, &line, at, &|it| origin.convert(it, item_type(ty)))
            .await
        {
            // A check run of an outside service is no job.
            Err(error) if at == "steps" && error.kind == Some("NOT_FOUND") => Ok(Value::Null),
            page => page,
        };
    }
    let (input, mut body) = (subject.arguments(), Json::Null);
    if field.parent == "Mutation" {
        body = request_body(input.0, base_name(&definition.arguments[0].node.ty.node));
        for (new, old) in rest("send").split(' ').filter_map(|it| it.split_once('=')) {
            body[new] = match old.strip_prefix('\'') {
                Some(text) => text.into(),
                None => body[snake_case(old)].take(),
            };
        }
    }
    // Such a route answers with its status alone.
    let is_check = ty == "Boolean" && at.is_empty();
    match cx.call(&line, &body).await {
        Ok(reply) if field.parent == "Mutation" => {
            let payload = json!({ "reply": reply.body, "repository": { "id": origin.repository }, "input": input.0, "client_mutation_id": input.str("clientMutationId") });
            Ok(origin.convert(&payload, ty))
        }
        Ok(_) if is_check => Ok(true.into()),
        Ok(reply) => Ok(origin.convert(part(&reply.body, at), ty)),
        Err(error) if error.kind == Some("NOT_FOUND") && is_check => Ok(false.into()),
        Err(error) if error.kind == Some("NOT_FOUND") && field.name == "codeowners" => {
            Ok(Value::Null)
        }
        Err(error) => Err(error),
    }
}

/// Fills the template of a call. `id` has the path to the subject's id, and the prefix of its kind.
async fn request_line(
    subject: &Subject<'_>,
    template: &'static str,
    id: &'static str,
) -> Result<(String, Origin)> {
    let mut line = subject.fill(template, true).await?;
    if line
        .split('?')
        .next()
        .is_some_and(|path| path.ends_with('/') || path.contains("//"))
    {
        return Err(Error::unprocessable("a name must not be empty"));
    }
    let mut origin = Origin {
        owner: subject.object.clone(),
        repository: None,
    };
    let (path, prefix) = id.split_once(' ').unwrap_or(("id", ""));
    if template.contains('#') || !prefix.is_empty() {
        let text = subject.text(path).await?;
        let id = NodeId::parse(&text)
            .filter(|_| text.starts_with(prefix))
            .ok_or_else(|| not_found(&text))?;
        if subject.field.parent == "Mutation" {
            origin.owner = super::reference(&text);
        }
        line = line.replace('#', &encode_segment(&id.last_field()));
    }
    if template.contains('~') {
        let repository = subject.repository(path).await?;
        (line, origin.repository) = (
            line.replacen('~', &repository.full_name(), 1),
            Some(repository.key),
        );
    }
    Ok((line, origin))
}

/// Converts an input of a type to the conventions of REST.
pub(crate) fn request_body(input: &Json, ty: &str) -> Json {
    match input {
        Json::Array(items) => items.iter().map(|it| request_body(it, ty)).collect(),
        Json::String(text) if SCHEMA.types[ty].kind == Kind::Enum => {
            text.to_ascii_lowercase().into()
        }
        Json::String(text) if ty == "ID" => match NodeId::parse(text) {
            Some(NodeId::Ref(_, name)) => name.into(),
            Some(NodeId::Environment(_, id)) => id.into(),
            Some(NodeId::User(id)) => json!({ "type": "User", "id": id }),
            Some(NodeId::Team(_, id)) => json!({ "type": "Team", "id": id }),
            Some(NodeId::App(id)) => json!({ "type": "Integration", "id": id }),
            _ => input.clone(),
        },
        Json::Object(given) => {
            let mut body = serde_json::Map::new();
            for definition in &SCHEMA.types[ty].inputs {
                let name = definition.node.name.node.as_str();
                match given
                    .get(name)
                    .map(|it| request_body(it, base_name(&definition.node.ty.node)))
                {
                    Some(Json::Object(fields)) if name == "location" => body.extend(fields),
                    value => body.extend(value.map(|it| (snake_case(name), it))),
                }
            }
            body.into()
        }
        _ => input.clone(),
    }
}
