//! Finding issues and pull requests by their numbers.

use std::sync::Arc;

use domain::{Repository, RepositoryKey};
use platform_db::sql;
use tracker_core::Kind;
use tracker_core::query::{concat, distinct, is_in};

use super::{PullNode, issue_list};
use crate::context::Context;
use crate::engine::{Error, Field, Result, Value};
use crate::limits::PAGE;
use crate::links::Link;

/// Fields that no push changes. `gh` asks for them in queries of their own.
const INDEPENDENT_OF_BRANCHES: &[&str] = &[
    "__typename",
    "comments",
    "id",
    "number",
    "projectItems",
    "title",
    "url",
];

/// The address of an issue or a pull request.
pub(crate) struct Numbered {
    pub(crate) repository: Arc<Repository>,
    pub(crate) number: u64,
    /// The kind that it must have.
    pub(crate) kind: Option<Kind>,
}

impl Numbered {
    /// Returns for each address its object, null, or the error of a token that does not cover it.
    #[boxed::future]
    pub(super) async fn find(cx: &Context, wanted: &[Self]) -> Result<Vec<Value>> {
        let mut values = Vec::new();
        for wanted in wanted.chunks(PAGE as usize) {
            cx.budget.load(1)?;
            let select =
                sql!("SELECT repository_id, number, id, is_pull FROM issues WHERE repository_id");
            let query = concat([
                is_in(select, distinct(wanted.iter().map(|it| it.repository.key))),
                is_in(
                    sql!("AND number"),
                    distinct(wanted.iter().map(|it| it.number)),
                ),
            ]);
            let rows: Vec<(RepositoryKey, u64, i64, bool)> = cx.db().fetch_all(query).await?;
            for Self {
                repository,
                number,
                kind,
            } in wanted
            {
                let row = rows
                    .iter()
                    .find(|it| (it.0, it.1) == (repository.key, *number));
                let actual = row.map(|it| Kind::of(it.3));
                let link = row
                    .filter(|_| kind.or(actual) == actual)
                    .map(|it| Value::Link(Link::Issue, it.2));
                values.push(cx.reads(repository, kind.or(actual)).map(|_| link).into());
            }
        }
        cx.follow_links(&mut values).await;
        Ok(values)
    }

    /// Like [`Self::find`]. As in REST, a single pull request first catches up with its branches.
    pub(crate) async fn find_current(cx: &Context, wanted: &[Self]) -> Result<Vec<Value>> {
        let mut values = Self::find(cx, wanted).await?;
        if let [value] = values.as_mut_slice()
            && let Some(node) = value.downcast::<PullNode>()
        {
            let pull = cx
                .pulls()
                .refresh(&node.repository, node.pull.clone())
                .await?;
            *value = PullNode::value(&node.repository, pull);
            cx.cache
                .insert(Link::Issue, node.pull.issue.id.0, value.clone());
        }
        Ok(values)
    }
}

/// Resolves `issue`, `pullRequest` or `issueOrPullRequest`.
#[boxed::future]
pub(super) async fn load(
    repositories: &[&Arc<Repository>],
    field: &Field<'_>,
) -> Result<Vec<Value>> {
    let (number, kind) = (
        field.args.int("number").unwrap_or(0),
        issue_list::kind(field),
    );
    let wanted = Vec::from_iter(repositories.iter().map(|it| Numbered {
        repository: Arc::clone(it),
        number: number.try_into().unwrap_or(0),
        kind,
    }));
    let noun = match kind {
        Some(Kind::Issue) => "an Issue",
        Some(Kind::Pull) => "a PullRequest",
        None => "an issue or pull request",
    };
    let mut values = match field.selects_only(INDEPENDENT_OF_BRANCHES) {
        true => Numbered::find(field.cx, &wanted).await?,
        false => Numbered::find_current(field.cx, &wanted).await?,
    };
    for value in values.iter_mut().filter(|it| matches!(it, Value::Null)) {
        *value = Error::not_found(format!("{noun} with the number of {number}")).into();
    }
    Ok(values)
}
