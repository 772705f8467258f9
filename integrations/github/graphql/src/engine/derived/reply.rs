//! JSON as objects of the schema.

use domain::RepositoryKey;
use serde_json::Value as Json;
use std::sync::Arc;

use super::{argument, snake_case};
use crate::context::Context;
use crate::engine::schema::{Kind, SCHEMA, base_name, is_connection};
use crate::engine::{Field, Object, Value};
use crate::links::Link;

/// The types with resolvers of their own, which are loaded by the `node_id` in the JSON.
const RESOLVED: [&str; 10] = [
    "Label",
    "StatusContext",
    "Organization",
    "CheckRun",
    "CheckSuite",
    "DeploymentReviewer",
    "Issue",
    "PullRequest",
    "Team",
    "WorkflowRun",
];

/// The place of a part of a response.
#[derive(Clone, Default)]
pub(super) struct Origin {
    pub(super) owner: Value,
    pub(super) repository: Option<RepositoryKey>,
}

/// A part of a REST response.
#[derive(Clone)]
pub(super) struct Reply {
    json: Arc<Json>,
    ty: &'static str,
    pub(super) origin: Origin,
}

/// An object by its global id. It becomes null if it is missing or hidden.
struct Reference(String);

impl Object for Reference {
    fn type_name(&self) -> &'static str {
        ""
    }
}

pub(crate) fn reference(id: impl ToString) -> Value {
    Value::object(Reference(id.to_string()))
}

/// Replaces the references and links among some values by their objects.
#[boxed::future]
pub(crate) async fn follow_references(cx: &Context, values: &mut [Value]) {
    let (mut ids, mut places) = (Vec::new(), Vec::new());
    for value in values.iter_mut() {
        for item in value.items_mut() {
            if let Some(id) = item.downcast::<Reference>() {
                ids.push(id);
                places.push(item);
            }
        }
    }
    if !ids.is_empty() {
        let texts = Vec::from_iter(ids.iter().map(|it| it.0.as_str()));
        let found = cx
            .nodes(&texts)
            .await
            .unwrap_or_else(|error| vec![error.into(); ids.len()]);
        for (place, value) in places.into_iter().zip(found) {
            *place = match value {
                Value::Error(error) if error.kind == Some("NOT_FOUND") => Value::Null,
                value => value,
            };
        }
    }
    cx.follow_links(values).await;
}

impl Reply {
    /// Returns a step of a path that the schema does not declare.
    pub(super) fn raw(&self, name: &str) -> Value {
        match (name, &self.json[name.trim_start_matches('=')]) {
            ("^", _) => self.origin.owner.clone(),
            (_, json @ Json::Object(_)) => Value::object(Self {
                json: Arc::new(json.clone()),
                ty: "PageInfo",
                origin: Origin::default(),
            }),
            (_, json) => self.origin.convert(json, "String"),
        }
    }
}

impl Object for Reply {
    fn type_name(&self) -> &'static str {
        self.ty
    }

    fn get(&self, field: &Field<'_>) -> Option<Value> {
        let definition = SCHEMA.types[field.parent].fields.get(field.name)?;
        let name = match field.name {
            "id" => "node_id".to_owned(),
            "databaseId" => "id".to_owned(),
            name => snake_case(name),
        };
        let at = argument(definition, "json", "at").unwrap_or(&name);
        let prefixed: Option<Json> =
            self.json
                .as_object()
                .filter(|_| at.ends_with('_'))
                .map(|it| {
                    it.iter()
                        .filter_map(|(name, value)| Some((name.strip_prefix(at)?, value.clone())))
                        .collect()
                });
        let json = prefixed
            .as_ref()
            .unwrap_or_else(|| super::rest::part(&self.json, at));
        // REST leaves out the options of a rule that are off.
        if json.is_null()
            && !definition.ty.node.nullable
            && (at.contains('=')
                || self.ty.contains("Rule")
                || self.ty.ends_with("Parameters")
                || self.ty.ends_with("Target"))
        {
            return Some(crate::engine::execute::empty(definition, field));
        }
        let (origin, ty) = (
            Origin {
                owner: if self.ty.ends_with("Payload") {
                    self.origin.owner.clone()
                } else {
                    Value::object(self.clone())
                },
                repository: self.origin.repository,
            },
            base_name(&definition.ty.node),
        );
        Some(
            match json.as_array().filter(|_| is_connection(definition)) {
                Some(items) => field
                    .paging()
                    .map(|it| {
                        it.all(
                            items
                                .iter()
                                .map(|it| origin.convert(it, item_type(ty)))
                                .collect(),
                        )
                    })
                    .into(),
                None => origin.convert(json, ty),
            },
        )
    }
}

pub(super) fn item_type(connection: &str) -> &'static str {
    base_name(&SCHEMA.types[connection].fields["nodes"].ty.node)
}

/// Reads JSON as a value of a type. An object may name its own type in `__typename`, and a global id stands for its object.
pub(crate) fn from_json(
    json: &Json,
    ty: &'static str,
    owner: Value,
    repository: Option<RepositoryKey>,
) -> Value {
    Origin { owner, repository }.convert(json, ty)
}

impl Origin {
    pub(super) fn convert(&self, json: &Json, ty: &'static str) -> Value {
        let link = |link| json["id"].as_i64().map(|id| Value::Link(link, id)).into();
        let object = |json: &Json, name: &str| {
            SCHEMA
                .types
                .get(name)
                .map(|it| {
                    Value::object(Reply {
                        json: Arc::new(json.clone()),
                        ty: &it.name,
                        origin: self.clone(),
                    })
                })
                .into()
        };
        match (json, ty) {
            (Json::Null, _) => Value::Null,
            (Json::Array(items), _) => Value::list(items.iter().map(|it| self.convert(it, ty))),
            (Json::Object(_), "Actor") => link(Link::Actor),
            (Json::Object(it), "User") => it
                .get("user_id")
                .unwrap_or(&json["id"])
                .as_i64()
                .map(|id| Value::Link(Link::User, id))
                .into(),
            (Json::Object(_), "RepositoryPermission") => self.convert(&json["role_name"], ty),
            (_, "Ref") => {
                let name = json
                    .get("name")
                    .unwrap_or(json)
                    .as_str()
                    .unwrap_or_default();
                let name = if name.starts_with("refs/") {
                    name.to_owned()
                } else {
                    format!("refs/heads/{name}")
                };
                self.repository
                    .map(|key| reference(github_core::NodeId::Ref(key, name)))
                    .into()
            }
            (Json::Object(_), "Repository" | "Starrable") => link(Link::Repository),
            (Json::Object(_), "Boolean") => true.into(),
            (Json::Object(_), "String") => json.to_string().into(),
            (Json::Object(_), "SubscriptionState") => if json["subscribed"] == true {
                "SUBSCRIBED"
            } else {
                "UNSUBSCRIBED"
            }
            .into(),
            (Json::Object(_), "RuleParameters") => {
                let name = format!("{}_parameters", json["type"].as_str().unwrap_or_default());
                let found = SCHEMA.types[ty]
                    .possible
                    .iter()
                    .find(|it| snake_case(it)[1..] == name);
                found
                    .zip(json.get("parameters"))
                    .map_or(Value::Null, |(ty, json)| object(json, ty))
            }
            (Json::Object(_), _) if RESOLVED.contains(&ty) => json.get("reviewer").unwrap_or(json)
                ["node_id"]
                .as_str()
                .map(reference)
                .into(),
            (Json::Object(_), _) => object(json, json["__typename"].as_str().unwrap_or(ty)),
            _ => scalar(json, ty),
        }
    }
}

fn scalar(json: &Json, ty: &'static str) -> Value {
    match (json, ty) {
        (Json::String(text), "SecurityAdvisorySeverity") if text == "medium" => "MODERATE".into(),
        (Json::String(text), "PackageType") if text == "container" => "DOCKER".into(),
        (Json::String(text), _) if SCHEMA.types[ty].kind == Kind::Enum => {
            let found = SCHEMA.types[ty]
                .values
                .iter()
                .find(|it| it.eq_ignore_ascii_case(text));
            found
                .map(|it| it.as_str())
                .ok_or_else(|| {
                    crate::engine::Error::unprocessable(format!("{ty} has no value for `{text}`."))
                })
                .into()
        }
        (Json::String(id), _) if SCHEMA.types[ty].is_composite() => reference(id),
        (Json::String(text), _) => text.into(),
        (Json::Bool(it), _) => (*it).into(),
        (Json::Number(it), "Float") => it.as_f64().into(),
        (Json::Number(it), "BigInt") => it.to_string().into(),
        (Json::Number(it), _) => it.as_i64().into(),
        _ => Value::Null,
    }
}
