//! Paths through the graph, and the templates that contain them.

use domain::Repository;
use github_core::{NodeId, encode_segment};
use serde_json::Value as Json;

use super::reply::{Reply, follow_references};
use crate::engine::execute::resolve_field;
use crate::engine::schema::{SCHEMA, base_name, is_connection};
use crate::engine::{Field, Input, Result, Value};
use crate::links::Link;
use crate::nodes::not_found;

/// An object and the field of it that is being derived.
pub(super) struct Subject<'a> {
    pub(super) object: &'a Value,
    pub(super) field: &'a Field<'a>,
}

impl Subject<'_> {
    pub(super) fn arguments(&self) -> Input<'_> {
        if self.field.parent == "Mutation" {
            self.field.args.get("input")
        } else {
            self.field.args
        }
    }

    /// Returns the value of a path's first step, unless that is a field of the object.
    async fn start(&self, path: &str, first: &'static str) -> Result<Option<Value>> {
        let cx = self.field.cx;
        Ok(match &self.arguments().0[first] {
            Json::String(id) if path.contains('.') => Some(cx.node(id).await?),
            Json::String(text) => Some(text.into()),
            // A list of enums becomes a filter of REST.
            Json::Array(_) => Some(
                self.arguments()
                    .strings(first)
                    .unwrap_or_default()
                    .join(",")
                    .to_ascii_lowercase()
                    .into(),
            ),
            Json::Null if first == "viewer" => {
                cx.values(Link::User, &[cx.user()?.id.0]).await?.pop()
            }
            Json::Null => first.is_empty().then(|| self.object.clone()),
            other => Some(other.to_string().into()),
        })
    }

    /// Returns the value at a path. Each step is resolved for the viewer like a selected field.
    #[boxed::future]
    pub(super) async fn follow(&self, path: &'static str) -> Result<Value> {
        if let Some(path) = path.strip_prefix('!') {
            return Ok(matches!(
                self.follow(path).await?,
                Value::Boolean(false) | Value::Null
            )
            .into());
        }
        let (cx, first) = (self.field.cx, path.split('.').next().unwrap_or_default());
        let start = self.start(path, first).await?;
        let steps = path.split('.').skip(usize::from(start.is_some()));
        let (mut value, mut ty) = (
            start.unwrap_or_else(|| self.object.clone()),
            self.field.parent,
        );
        for name in steps {
            let Value::Object(object) = &value else {
                return Ok(Value::Null);
            };
            ty = Some(object.schema_type())
                .filter(|it| !it.is_empty())
                .unwrap_or(ty);
            let mut next = match (SCHEMA.types[ty].fields.get(name), value.downcast::<Reply>()) {
                _ if name == ty => continue,
                _ if name.starts_with(char::is_uppercase) => {
                    return Err(not_found(self.arguments().text(first)));
                }
                (Some(definition), _) => {
                    // A connection at the end of a path takes the paging arguments.
                    let args = if is_connection(definition) {
                        self.field.args
                    } else {
                        Input(&Json::Null)
                    };
                    let field = Field {
                        name,
                        args,
                        parent: ty,
                        ..*self.field
                    };
                    ty = base_name(&definition.ty.node);
                    resolve_field(std::slice::from_ref(object), definition, &field).await?
                }
                (None, Some(reply)) => vec![reply.raw(name)],
                (None, None) => vec![
                    object
                        .resolve(&Field {
                            name,
                            parent: ty,
                            ..*self.field
                        })
                        .into(),
                ],
            };
            follow_references(cx, &mut next).await;
            value = next.pop().into();
            if let Value::Error(error) = value {
                return Err((*error).clone());
            }
        }
        Ok(value)
    }

    pub(super) async fn text(&self, path: &'static str) -> Result<String> {
        Ok(match self.follow(path).await? {
            Value::Text(text) => text.to_string(),
            Value::Integer(number) => number.to_string(),
            Value::Boolean(it) => it.to_string(),
            _ => String::new(),
        })
    }

    #[boxed::future]
    pub(super) async fn fill(&self, template: &'static str, encodes: bool) -> Result<String> {
        let mut parts = template.split('{');
        let mut filled = parts.next().unwrap_or_default().to_owned();
        for (path, rest) in parts.filter_map(|it| it.split_once('}')) {
            let text = self.text(path).await?;
            filled += &if encodes { encode_segment(&text) } else { text };
            filled += rest;
        }
        Ok(filled)
    }

    /// Returns the repository of the id at a path. A part of a response has that of its call.
    #[boxed::future]
    pub(super) async fn repository(&self, id: &'static str) -> Result<Repository> {
        let (cx, mut text) = (self.field.cx, String::new());
        let mut key = self
            .object
            .downcast::<Reply>()
            .and_then(|it| it.origin.repository);
        if key.is_none() {
            text = self.text(id).await?;
            key = NodeId::parse(&text).and_then(|it| it.repository());
        }
        cx.state
            .forge
            .repositories
            .visible(&cx.viewer, key.as_slice())
            .await?
            .pop()
            .ok_or_else(|| not_found(&text))
    }
}
