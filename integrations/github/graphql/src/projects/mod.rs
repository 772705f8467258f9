//! Boards as GitHub's projects. The columns are the field `Status`, saved filters are views, and rules are workflows.

mod fields;
pub(crate) mod mutations;

use std::sync::Arc;

use async_trait::async_trait;
use domain::RepositoryKey;
use github_core::{NodeId, encode_segment};
use serde_json::{Value as Json, json};

use crate::calls::{items, text};
use crate::context::Context;
use crate::engine::{Field, Object, Result, Value, from_json, reference};
use crate::nodes::not_found;
use crate::objects::{IssueNode, address};

#[derive(Clone)]
struct Project {
    id: String,
    /// The global id of its repository or organisation.
    holder: String,
    board: Arc<Json>,
    fields: Arc<[Json]>,
}

struct Item {
    project: Project,
    card: Json,
}

/// Treats boards that the token does not cover as none, because `gh` asks for them with every issue.
fn if_permitted(list: Result<Vec<Json>>) -> Result<Vec<Json>> {
    match list {
        Err(error) if matches!(error.kind, Some("NOT_FOUND" | "FORBIDDEN")) => Ok(Vec::new()),
        list => list,
    }
}

/// Resolves `projectsV2`.
#[boxed::future]
pub(crate) async fn of_holder(holder: NodeId, field: &Field<'_>) -> Result<Value> {
    let (cx, holder) = (field.cx, holder.to_string());
    if field.name == "projectV2" {
        let number = field.args.int("number").unwrap_or(0);
        let found = Project::find(
            cx,
            &NodeId::Project(holder, number.unsigned_abs()).to_string(),
        )
        .await;
        return found.map(Value::object).map_err(|error| {
            if error.kind == Some("NOT_FOUND") {
                crate::engine::Error::not_found(format!("a ProjectV2 with the number {number}"))
            } else {
                error
            }
        });
    }
    let mut boards = if_permitted(
        async {
            cx.call_all(
                &format!("GET v1{}/projects?state=all", cx.path_of(&holder).await?),
                "",
            )
            .await
        }
        .await,
    )?;
    for word in field.args.text("query").to_lowercase().split_whitespace() {
        boards.retain(|it| {
            word.strip_prefix("is:").map_or_else(
                || text(&it["name"]).to_lowercase().contains(word),
                |state| it["state"] == state || it["visibility"] == state,
            )
        });
    }
    let (order, is_descending) = field.order();
    let key = match order {
        "TITLE" => "name",
        "UPDATED_AT" => "updated_at",
        _ => "",
    };
    boards.sort_by_key(|it| (text(&it[key]).to_lowercase(), it["number"].as_u64()));
    if is_descending {
        boards.reverse();
    }
    Ok(field
        .paging()?
        .all(
            boards
                .into_iter()
                .map(|it| Value::object(Project::new(cx, &holder, it)))
                .collect(),
        )
        .into())
}

/// Resolves an issue's `projectItems`, `projectsV2` or `projectV2`.
#[boxed::future]
pub(crate) async fn of_issue(node: &IssueNode, field: &Field<'_>) -> Result<Value> {
    let line = format!(
        "GET v1/repos/{}/issues/{}/projects",
        node.repository.full_name(),
        node.issue.number
    );
    let places = if_permitted(field.cx.call_all(&line, "").await)?;
    let mut values = places
        .iter()
        .filter(|it| {
            field
                .args
                .int("number")
                .is_none_or(|number| it["number"] == number)
        })
        .map(|it| {
            let holder = if text(&it["owner"]).contains('/') {
                NodeId::Repository(node.repository.key)
            } else {
                NodeId::account(&node.repository.owner)
            };
            let project = NodeId::Project(holder.to_string(), it["number"].as_u64().unwrap_or(0));
            reference(if field.name == "projectItems" {
                NodeId::ProjectItem(project.to_string(), it["card"].as_i64().unwrap_or(0))
            } else {
                project
            })
        });
    Ok(if field.name == "projectV2" {
        values.next().into()
    } else {
        field.paging()?.all(values.collect()).into()
    })
}

#[boxed::future]
pub(crate) async fn node(cx: &Context, id: &NodeId) -> Result<Value> {
    let own = id.to_string();
    let (project, list) = match id {
        NodeId::ProjectItem(project, _) => {
            let project = Project::find(cx, project).await?;
            return Ok(project.item(&cx.get(&format!("v1{}", cx.path_of(&own).await?)).await?));
        }
        NodeId::ProjectField(project, _) => (project, "field"),
        NodeId::ProjectView(project, _) => (project, "view"),
        NodeId::ProjectWorkflow(project, _) => (project, "workflow"),
        _ => return Ok(Value::object(Project::find(cx, &own).await?)),
    };
    let project = Project::find(cx, project).await?;
    Ok(project
        .parts(list)
        .iter()
        .find(|it| it["node_id"] == own)
        .map(|it| project.part(it))
        .into())
}

impl Project {
    fn new(cx: &Context, holder: &str, board: Json) -> Self {
        let id =
            NodeId::Project(holder.to_owned(), board["number"].as_u64().unwrap_or(0)).to_string();
        Self {
            fields: fields::of_board(&id, &board, cx.db().now()).into(),
            id,
            holder: holder.to_owned(),
            board: Arc::new(board),
        }
    }

    async fn find(cx: &Context, id: &str) -> Result<Self> {
        let Some(NodeId::Project(holder, _)) = NodeId::parse(id) else {
            return Err(not_found(id));
        };
        Ok(Self::new(
            cx,
            &holder,
            cx.get(&format!("v1{}", cx.path_of(id).await?)).await?,
        ))
    }

    fn item(&self, card: &Json) -> Value {
        Value::object(Item {
            project: self.clone(),
            card: card.clone(),
        })
    }

    fn part(&self, json: &Json) -> Value {
        from_json(json, "Node", Value::object(self.clone()), None)
    }

    /// Lists each `field`, `view` or `workflow`.
    fn parts(&self, kind: &str) -> Vec<Json> {
        let (list, ty, id): (_, _, fn(String, i64) -> NodeId) = match kind {
            "field" => return self.fields.to_vec(),
            "view" => ("filters", "ProjectV2View", NodeId::ProjectView),
            _ => ("rules", "ProjectV2Workflow", NodeId::ProjectWorkflow),
        };
        let parts = (1..).zip(items(&self.board[list])).map(|(number, it)| {
let sort = text(&it["sort"]);
let (direction, name) = sort.strip_prefix('-').map_or(("asc", sort.as_str()), |it| ("desc", it));
let found = self.fields.iter().filter(|it| text(&it["name"]).eq_ignore_ascii_case(name));
let order = Vec::from_iter(found.map(|it| json!({ "direction": direction, "field": it })));
let plain = Vec::from_iter(order.iter().filter(|it| it["field"]["__typename"] == "ProjectV2Field"));
json!({
                "sort_by_fields": order, "sort_by": plain,
                "__typename": ty, "node_id": id(self.id.clone(), it["id"].as_i64().unwrap_or(0)), "id": it["id"],
                "number": number, "name": it["name"], "filter": it["query"], "enabled": self.board["state"] == "open",
                "layout": text(&it["view"]).replace("timeline", "roadmap") + "_layout",
            })
        });
        parts.collect()
    }
}

#[async_trait]
impl Object for Project {
    fn type_name(&self) -> &'static str {
        "ProjectV2"
    }

    fn get(&self, field: &Field<'_>) -> Option<Value> {
        let (board, is_of_repository) = (&*self.board, self.board["visibility"].is_null());
        Some(match field.name {
            "id" => self.id.as_str().into(),
            "databaseId" => board["id"].as_i64().into(),
            "number" => board["number"].as_i64().into(),
            "title" => board["name"].as_str().into(),
            "shortDescription" => board["description"].as_str().into(),
            "createdAt" => board["created_at"].as_str().into(),
            "updatedAt" => board["updated_at"].as_str().into(),
            "closed" => (board["state"] == "closed").into(),
            "viewerCanUpdate" => board["can_edit"].as_bool().into(),
            "url" | "resourcePath" => address(field, &text(&board["html_url"])),
            "public" if !is_of_repository => (board["visibility"] == "public").into(),
            "owner" if !is_of_repository => reference(&self.holder),
            "repositories" => field
                .paging()
                .map(|it| {
                    it.all(Vec::from_iter(
                        is_of_repository.then(|| reference(&self.holder)),
                    ))
                })
                .into(),
            "fields" | "views" | "workflows" => field
                .paging()
                .map(|it| {
                    it.all(
                        self.parts(field.name.trim_end_matches('s'))
                            .iter()
                            .map(|it| self.part(it))
                            .collect(),
                    )
                })
                .into(),
            "field" => self
                .fields
                .iter()
                .find(|it| text(&it["name"]).eq_ignore_ascii_case(field.args.text("name")))
                .map(|it| self.part(it))
                .into(),
            "view" | "workflow" => self
                .parts(field.name)
                .iter()
                .find(|it| it["number"] == field.args.0["number"])
                .map(|it| self.part(it))
                .into(),
            _ => return None,
        })
    }

    async fn load(projects: &[&Self], field: &Field<'_>) -> Result<Vec<Value>> {
        let (cx, mut values) = (field.cx, Vec::new());
        for project in projects {
            values.push(if field.name == "items" {
                let line = format!(
                    "GET v1{}/cards?q={}",
                    cx.path_of(&project.id).await?,
                    encode_segment(field.args.text("query"))
                );
                cx.call_page(field, &line, "", &|it| project.item(it))
                    .await?
            } else {
                let key = NodeId::parse(&project.holder).and_then(|it| it.repository());
                let holder = cx
                    .state
                    .forge
                    .repositories
                    .visible(&cx.viewer, key.as_slice())
                    .await?
                    .pop();
                holder
                    .map(|it| {
                        if field.name == "public" {
                            it.is_public().into()
                        } else {
                            Value::Link(crate::links::Link::Actor, it.owner.id.0)
                        }
                    })
                    .into()
            });
        }
        Ok(values)
    }
}

impl Object for Item {
    fn type_name(&self) -> &'static str {
        "ProjectV2Item"
    }

    fn get(&self, field: &Field<'_>) -> Option<Value> {
        let Self { project, card } = self;
        let values = || {
            project
                .fields
                .iter()
                .filter_map(|it| fields::value(it, card))
        };
        let convert = |it: Json| from_json(&it, "Node", project.item(card), None);
        Some(match field.name {
            "id" => NodeId::ProjectItem(project.id.clone(), card["id"].as_i64()?).into(),
            "databaseId" => card["id"].as_i64().into(),
            "project" => Value::object(project.clone()),
            "type" => text(&card["type"]).to_ascii_uppercase().into(),
            "content" => {
                let id = if card["type"] == "issue" {
                    NodeId::Issue
                } else {
                    NodeId::PullRequest
                };
                reference(id(
                    RepositoryKey(card["repository_id"].as_i64()?),
                    card["number"].as_u64()?,
                ))
            }
            "fieldValues" => field
                .paging()
                .map(|it| it.all(values().map(convert).collect()))
                .into(),
            "fieldValueByName" => values()
                .find(|it| text(&it["field"]["name"]).eq_ignore_ascii_case(field.args.text("name")))
                .map(convert)
                .into(),
            _ => return None,
        })
    }
}
