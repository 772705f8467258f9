//! The issues that pull requests close by keyword.

use std::collections::HashMap;
use std::sync::Arc;

use platform_db::sql;
use tracker_core::Kind;

use super::{IssueNode, Numbered, PullNode, by_repository, each};
use crate::context::Context;
use crate::engine::{Field, Result, Value};
use crate::links::Link;

/// Returns the numbers that each pull request closes. Keywords count only towards the default branch.
async fn closed_numbers(cx: &Context, pulls: &[&PullNode]) -> Result<Vec<Vec<u64>>> {
    let mut numbers = vec![Vec::new(); pulls.len()];
    let groups = by_repository(pulls.iter().map(|it| &it.repository));
    for (repository, indexes) in groups {
        cx.budget.load(1)?;
        let record = cx.state.git.record(repository).await?;
        for index in indexes {
            let pull = &pulls[index].pull;
            if record.head.as_branch() == Some(&pull.base_branch) {
                cx.budget.hold(0, pull.issue.body.len())?;
                numbers[index] = cx
                    .tracker()
                    .closing_numbers(repository, &pull.issue)
                    .await?;
            }
        }
    }
    Ok(numbers)
}

/// Resolves `closingIssuesReferences`.
#[boxed::future]
pub(super) async fn issues_of(pulls: &[&PullNode], field: &Field<'_>) -> Result<Vec<Value>> {
    let paging = field.paging()?;
    if field.args.bool("userLinkedOnly") == Some(true) {
        return Ok(each(pulls, |_| paging.all(Vec::new())));
    }
    let (numbers, mut wanted) = (closed_numbers(field.cx, pulls).await?, Vec::new());
    for (pull, numbers) in pulls.iter().zip(&numbers) {
        wanted.extend(numbers.iter().map(|&number| Numbered {
            repository: Arc::clone(&pull.repository),
            number,
            kind: Some(Kind::Issue),
        }));
    }
    let mut issues = Numbered::find(field.cx, &wanted).await?.into_iter();
    Ok(each(&numbers, |numbers| {
        let own = issues.by_ref().take(numbers.len());
        paging.all(own.filter(|it| !matches!(it, Value::Null)).collect())
    }))
}

/// Resolves `closedByPullRequestsReferences`.
#[boxed::future]
pub(super) async fn pulls_of(issues: &[&IssueNode], field: &Field<'_>) -> Result<Vec<Value>> {
    const REFERRING: &str = "SELECT DISTINCT p.id FROM issue_timeline t JOIN issues i ON i.id = t.issue_id \
         JOIN issues p ON p.id = t.source_issue_id WHERE p.is_pull = 1 AND p.repository_id + 0 = i.repository_id \
         AND (p.is_closed <= $1 OR p.merged IS NOT NULL) AND t.issue_id";
    let (cx, paging) = (field.cx, field.paging()?);
    let ids = Vec::from_iter(issues.iter().map(|it| it.issue.id.0));
    let select = sql!(REFERRING, field.args.bool("includeClosedPrs") == Some(true));
    let referring: Vec<i64> = cx.rows(select, &ids).await?;
    let pulls = cx.objects::<PullNode>(Link::Issue, &referring).await?;
    let mut pulls = Vec::from_iter(pulls.values().map(|it| &**it));
    pulls.sort_by_key(|it| it.pull.number());
    let numbers = closed_numbers(cx, &pulls).await?;
    let mut closers: HashMap<_, Vec<Value>> = HashMap::new();
    for (pull, numbers) in pulls.iter().zip(numbers) {
        for number in numbers {
            closers
                .entry((pull.repository.key, number))
                .or_default()
                .push(pull.conversation.link());
        }
    }
    Ok(each(issues, |it| {
        paging.all(
            closers
                .get(&(it.repository.key, it.issue.number))
                .cloned()
                .unwrap_or_default(),
        )
    }))
}
