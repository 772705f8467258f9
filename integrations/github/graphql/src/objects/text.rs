//! The fields that issues, comments and reviews share.

use std::sync::Arc;

use domain::{AccountId, Repository};
use github_models::issues::plain_text;

use super::account::actor;
use super::{by_repository, each};
use crate::engine::{Field, Result, Value};
use crate::limits::PAGE;
use crate::links::Link;

/// Markdown that somebody wrote in a repository.
pub(super) struct Text<'a> {
    pub(super) repository: &'a Arc<Repository>,
    pub(super) id: i64,
    pub(super) author: AccountId,
    pub(super) body: &'a str,
}

impl Text<'_> {
    pub(super) fn get(&self, field: &Field<'_>) -> Option<Value> {
        Some(match field.name {
            "databaseId" => self.id.into(),
            "fullDatabaseId" => self.id.to_string().into(),
            "repository" => Value::Link(Link::Repository, self.repository.key.0),
            "author" => actor(self.author),
            "viewerDidAuthor" => (field.cx.viewer.account() == Some(self.author)).into(),
            "body" => self.body.into(),
            _ => return None,
        })
    }
}

#[boxed::future]
pub(super) async fn load(texts: Vec<Text<'_>>, field: &Field<'_>) -> Result<Vec<Value>> {
    match field.name {
        "authorAssociation" => {
            let authors = Vec::from_iter(texts.iter().map(|it| (&**it.repository, it.author)));
            let found = field
                .cx
                .tracker()
                .associations(&field.cx.viewer, &authors)
                .await?;
            Ok(each(&texts, |it| {
                found.get(it.repository.key, it.author).as_str()
            }))
        }
        "bodyHTML" | "bodyText" => render(&texts, field).await,
        _ => Err(field.unknown()),
    }
}

async fn render(texts: &[Text<'_>], field: &Field<'_>) -> Result<Vec<Value>> {
    let (cx, mut values) = (field.cx, vec![Value::Null; texts.len()]);
    let groups = by_repository(texts.iter().map(|it| it.repository));
    for (repository, indexes) in groups {
        for indexes in indexes.chunks(PAGE as usize) {
            cx.budget.load(1)?;
            let bodies = Vec::from_iter(indexes.iter().map(|it| texts[*it].body));
            let rendered = cx.tracker().render(&cx.viewer, repository, &bodies).await?;
            for (index, html) in indexes.iter().zip(rendered) {
                cx.budget.hold(0, html.0.len())?;
                values[*index] = if field.name == "bodyText" {
                    plain_text(&html.0)
                } else {
                    html.0
                }
                .into();
            }
        }
    }
    Ok(values)
}
