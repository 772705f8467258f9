//! The fields of a board and the values of a card, in the shape of GitHub's types.

use github_core::NodeId;
use jiff::civil::Date;
use runtime::Timestamp;
use serde_json::{Value as Json, json};

use crate::calls::{items, text};

/// The key of the field whose options are the columns.
pub(super) const STATUS: &str = "status";

fn date(value: &Json) -> Date {
    text(value).parse().unwrap_or_default()
}

fn option(it: &Json) -> Json {
    json!({
        "node_id": text(&it["id"]), "name": it["name"], "title": it["name"], "color": it["color"], "description": "",
        "start_date": it["start"], "end": it["end"], "duration": (date(&it["end"]) - date(&it["start"])).get_days() + 1,
    })
}

pub(super) fn of_board(project: &str, board: &Json, now: Timestamp) -> Vec<Json> {
    let built_in = [
        "Title",
        "Assignees",
        "Status",
        "Labels",
        "Milestone",
        "Repository",
    ]
    .map(|name| match name.to_ascii_lowercase() {
        key if key == STATUS => {
            json!({ "id": key, "name": name, "type": "choice", "options": board["columns"] })
        }
        key => json!({ "id": key, "name": name, "type": key }),
    });
    let today = &frontend_core::time::rfc3339(now)[..10];
    let describe = |it: &Json| {
        let options = Vec::from_iter(items(&it["options"]).iter().map(option));
        let (past, coming): (Vec<_>, Vec<_>) =
            options.iter().partition(|it| *text(&it["end"]) < *today);
        let (kind, last) = (
            text(&it["type"]).replace("choice", "single_select"),
            options.last(),
        );
        let ty = match kind.as_str() {
            "single_select" => "SingleSelect",
            "iteration" => "Iteration",
            _ => "",
        };
        json!({
            "__typename": format!("ProjectV2{ty}Field"), "node_id": NodeId::ProjectField(project.to_owned(), text(&it["id"])),
            "id": it["id"].as_i64(), "name": it["name"], "data_type": kind, "options": options, "project": project,
            "configuration": {
                "iterations": coming, "completed_iterations": past, "duration": last.map(|it| &it["duration"]),
                "start_day": last.map(|it| date(&it["start_date"]).weekday().to_monday_one_offset()),
            },
        })
    };
    built_in
        .iter()
        .chain(items(&board["fields"]))
        .map(describe)
        .collect()
}

/// Returns a card's value of a field, if it has one.
pub(super) fn value(field: &Json, card: &Json) -> Option<Json> {
    let kind = field["data_type"].as_str()?;
    let stored = match kind {
        _ if field["id"].is_number() => &card["values"][field["name"].as_str()?],
        "single_select" => &card["column"]["name"],
        _ => &card[kind],
    };
    let ty = match kind {
        _ if stored.is_null() || *stored == json!([]) => return None,
        "assignees" => "User",
        "labels" => "Label",
        "milestone" => "Milestone",
        "repository" => "Repository",
        "number" => "Number",
        "date" => "Date",
        "single_select" => "SingleSelect",
        "iteration" => "Iteration",
        _ => "Text",
    };
    let mut value = items(&field["options"])
        .iter()
        .find(|it| it["name"] == *stored)
        .cloned()
        .unwrap_or_else(|| json!({ "value": stored }));
    (value["__typename"], value["field"]) =
        (format!("ProjectV2ItemField{ty}Value").into(), field.clone());
    Some(value)
}
