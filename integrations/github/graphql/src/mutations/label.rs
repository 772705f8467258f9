//! Changing labels, and putting them on issues and pull requests.

use std::sync::Arc;

use tracker_core::{IssueEdit, LabelEdit, LabelId, LabelOwner, SetEdit};

use super::input::find_repository;
use super::{issue, payload};
use crate::context::Context;
use crate::engine::{Input, Record, Result, Value};
use crate::objects::LabelNode;

fn label_edit(input: Input<'_>) -> LabelEdit {
    LabelEdit {
        name: input.string("name"),
        color: input.string("color"),
        description: input.string("description"),
        ..LabelEdit::default()
    }
}

#[boxed::future]
pub(super) async fn create(cx: &Context, input: Input<'_>) -> Result<Record> {
    let repository = find_repository(cx, input.text("repositoryId")).await?;
    let owner = LabelOwner::Repository(&repository);
    let label = cx
        .tracker()
        .create_label(&cx.viewer, owner, label_edit(input))
        .await?;
    Ok(payload(
        "label",
        Value::object(LabelNode { repository, label }),
    ))
}

#[boxed::future]
pub(super) async fn update(cx: &Context, input: Input<'_>) -> Result<Record> {
    let node = cx.node_as::<LabelNode>(input.text("id")).await?;
    let (owner, repository) = (
        LabelOwner::Repository(&node.repository),
        Arc::clone(&node.repository),
    );
    let label = cx
        .tracker()
        .edit_label(&cx.viewer, owner, node.label.id, label_edit(input))
        .await?;
    Ok(payload(
        "label",
        Value::object(LabelNode { repository, label }),
    ))
}

#[boxed::future]
pub(super) async fn delete(cx: &Context, input: Input<'_>) -> Result<Record> {
    let node = cx.node_as::<LabelNode>(input.text("id")).await?;
    let owner = LabelOwner::Repository(&node.repository);
    cx.tracker()
        .delete_label(&cx.viewer, owner, node.label.id)
        .await?;
    Ok(Record::new())
}

#[boxed::future]
pub(super) async fn apply(
    cx: &Context,
    input: Input<'_>,
    edit: fn(Vec<LabelId>) -> SetEdit<LabelId>,
) -> Result<Record> {
    let node = issue::find_writable(cx, input.text("labelableId")).await?;
    let labels = Some(edit(input.label_ids()?.unwrap_or_default()));
    let edit = IssueEdit {
        labels,
        ..IssueEdit::default()
    };
    Ok(payload("labelable", issue::apply(cx, &node, edit).await?))
}
