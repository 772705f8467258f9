//! The mutations of projects, as calls of the boards' REST routes.

use github_core::NodeId;
use jiff::Span;
use jiff::civil::Date;
use serde_json::{Value as Json, json};

use super::Project;
use super::fields::STATUS;
use crate::calls::{items, text};
use crate::context::Context;
use crate::engine::{Error, Field, Input, Record, Result, Value, reference};
use crate::nodes::not_found;

/// Sends a request to the path of the object that an input names. `subject` has the input's name and the id's prefix.
async fn send(
    field: &Field<'_>,
    method: &str,
    subject: (&str, &str),
    rest: &str,
    body: Json,
) -> Result<Json> {
    let input = field.args.get("input");
    let id = input.text(subject.0);
    if !id.starts_with(subject.1)
        || input
            .str("projectId")
            .zip(project_of(id))
            .is_some_and(|it| it.0 != it.1)
    {
        return Err(not_found(id));
    }
    Ok(field
        .cx
        .call(
            &format!("{method} v1{}{rest}", field.cx.path_of(id).await?),
            &body,
        )
        .await?
        .body)
}

fn project_of(part: &str) -> Option<String> {
    match NodeId::parse(part)? {
        NodeId::ProjectItem(it, _)
        | NodeId::ProjectField(it, _)
        | NodeId::ProjectView(it, _)
        | NodeId::ProjectWorkflow(it, _) => Some(it),
        _ => None,
    }
}

const PROJECT: (&str, &str) = ("projectId", "PVT_");
const ITEM: (&str, &str) = ("itemId", "PVTI_");
const FIELD: (&str, &str) = ("fieldId", "PVTF_");
const VIEW: (&str, &str) = ("viewId", "PVTV_");

#[boxed::future]
pub(crate) async fn run(field: &Field<'_>) -> Result<Record> {
    let (cx, input) = (field.cx, field.args.get("input"));
    let (given, project) = (input.0, input.text("projectId").to_owned());
    let layout = input.str("layout").map(|it| {
        it.trim_end_matches("_LAYOUT")
            .replace("ROADMAP", "TIMELINE")
            .to_ascii_lowercase()
    });
    let view = json!({ "name": given["name"], "query": given["filter"], "view": layout });
    let (key, subject, body) = match field.name {
        "createProjectV2" | "copyProjectV2" => return create(field).await,
        "addProjectV2ItemById" => {
            return Ok(Record::new().with(
                "item",
                add_item(cx, &project, input.text("contentId")).await?,
            ));
        }
        "createProjectV2Field" => {
            let made = send(field, "POST", PROJECT, "/fields", field_body(input)?).await?;
            return Ok(Record::new().with(
                "projectV2Field",
                reference(NodeId::ProjectField(project, text(&made["id"]))),
            ));
        }
        "createProjectV2View" => {
            let made = send(field, "POST", PROJECT, "/filters", view).await?;
            return Ok(Record::new().with(
                "projectV2View",
                made["id"]
                    .as_i64()
                    .map(|it| reference(NodeId::ProjectView(project, it))),
            ));
        }
        "updateProjectV2" | "deleteProjectV2" => {
            let either = |name, yes, no| input.bool(name).map(|it| if it { yes } else { no });
            let (state, visibility) = (
                either("closed", "closed", "open"),
                either("public", "public", "private"),
            );
            (
                "projectV2",
                PROJECT,
                json!({ "name": given["title"], "description": given["shortDescription"], "state": state, "visibility": visibility }),
            )
        }
        "updateProjectV2Field" | "deleteProjectV2Field" => {
            ("projectV2Field", FIELD, field_body(input)?)
        }
        "updateProjectV2View" | "deleteProjectV2View" => ("projectV2View", VIEW, view),
        "deleteProjectV2Workflow" => ("", ("workflowId", "PWF_"), Json::Null),
        _ => ("projectV2Item", ITEM, card_body(input)?),
    };
    let id = input.text(subject.0);
    let (method, value) = match field.name.starts_with("delete") {
        true => ("DELETE", cx.node(id).await?),
        false => ("PATCH", reference(id)),
    };
    send(field, method, subject, "", body).await?;
    Ok(Record::new()
        .with("projectV2", project_of(id).map(reference))
        .with("deletedItemId", id)
        .with("deletedWorkflowId", id)
        .with(key, value))
}

/// A user has no boards, so theirs is created in the given repository.
async fn create(field: &Field<'_>) -> Result<Record> {
    let input = field.args.get("input");
    let subject = match (
        input.text("ownerId").starts_with("O_"),
        input.str("repositoryId"),
    ) {
        (true, _) => ("ownerId", "O_"),
        (false, Some(_)) => ("repositoryId", "R_"),
        _ => {
            return Err(Error::unprocessable(
                "A project belongs to an organisation or a repository.",
            ));
        }
    };
    let holder = input.text(subject.0);
    let template = match input.str("projectId").map(NodeId::parse) {
        None => None,
        Some(Some(NodeId::Project(source, number))) if source == holder => Some(number),
        _ => {
            return Err(Error::unprocessable(
                "A project is copied only within its organisation.",
            ));
        }
    };
    let board = send(
        field,
        "POST",
        subject,
        "/projects",
        json!({ "name": input.text("title"), "template": template }),
    )
    .await?;
    Ok(Record::new().with(
        "projectV2",
        Value::object(Project::new(field.cx, holder, board)),
    ))
}

/// Adds an issue or a pull request, or returns the item that it already has.
async fn add_item(cx: &Context, project: &str, content: &str) -> Result<Value> {
    let (project, node) = (Project::find(cx, project).await?, cx.issue(content).await?);
    let (repository, number) = (node.repository.full_name(), node.issue.number);
    let line = format!("POST v1{}/cards", cx.path_of(&project.id).await?);
    match cx
        .call(&line, &json!({ "issue": format!("{repository}#{number}") }))
        .await
    {
        Ok(reply) => Ok(project.item(&reply.body)),
        Err(error) if error.kind == Some("UNPROCESSABLE") => {
            let places = cx
                .get(&format!("v1/repos/{repository}/issues/{number}/projects"))
                .await?;
            let card = items(&places)
                .iter()
                .find(|it| it["html_url"] == project.board["html_url"])
                .and_then(|it| it["card"].as_i64());
            Ok(reference(NodeId::ProjectItem(
                project.id,
                card.ok_or(error)?,
            )))
        }
        Err(error) => Err(error),
    }
}

fn card_body(input: Input<'_>) -> Result<Json> {
    let Some(id) = input.str("fieldId").or(input.str("afterId")) else {
        return Ok(json!({ "position": "top" }));
    };
    let values = Vec::from_iter(
        input.0["value"]
            .as_object()
            .into_iter()
            .flatten()
            .map(|it| it.1)
            .filter(|it| !it.is_null()),
    );
    if input.has("value") && values.len() != 1 {
        return Err(Error::unprocessable("Give exactly one value."));
    }
    let value = match input.get("value").str("date") {
        Some(date) => json!(date.split('T').next()),
        None => json!(values.first()),
    };
    match NodeId::parse(id).filter(|_| project_of(id).as_deref() == input.str("projectId")) {
        Some(NodeId::ProjectItem(_, card)) if !input.has("fieldId") => Ok(json!({ "after": card })),
        Some(NodeId::ProjectField(_, key)) if key != STATUS => {
            Ok(json!({ "values": { key: value } }))
        }
        Some(NodeId::ProjectField(..)) if value.is_null() => {
            Err(Error::unprocessable("An item always has a status."))
        }
        Some(NodeId::ProjectField(..)) => Ok(json!({ "column": value })),
        _ => Err(not_found(id)),
    }
}

fn field_body(input: Input<'_>) -> Result<Json> {
    if NodeId::parse(input.text("fieldId"))
        .is_some_and(|it| it.last_field().parse::<i64>().is_err())
    {
        return Err(Error::unprocessable(
            "This field is built in. Change the columns in the board's settings.",
        ));
    }
    let option = |it: Input<'_>| {
        let id = it
            .str("id")
            .map(|id| id.parse::<i64>().map_err(|_| not_found(id)))
            .transpose()?;
        let Some(days) = it.int("duration") else {
            return Ok(
                json!({ "id": id, "name": it.text("name"), "color": it.text("color").to_ascii_lowercase() }),
            );
        };
        let end = it
            .text("startDate")
            .parse::<Date>()
            .and_then(|start| start.checked_add(Span::new().try_days(days - 1)?));
        let end = end.map_err(|error| Error::unprocessable(error.to_string()))?;
        Ok(
            json!({ "id": id, "name": it.text("title"), "start": it.text("startDate"), "end": end.to_string() }),
        )
    };
    let options = input
        .list("singleSelectOptions")
        .or(input.get("iterationConfiguration").list("iterations"));
    let options = options
        .map(|it| it.into_iter().map(option).collect::<Result<Vec<_>>>())
        .transpose()?;
    let kind = input
        .str("dataType")
        .map(|it| it.replace("SINGLE_SELECT", "CHOICE").to_ascii_lowercase());
    Ok(json!({ "name": input.str("name"), "type": kind, "options": options }))
}
