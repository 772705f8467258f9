//! Comparing a ref with a revision, or with a branch of a fork.

use std::sync::Arc;

use frontend_content::{Expected, Revision, RevisionError};
use git_id::{ObjectId, RefName};
use review_pulls::PullError;

use super::batch::{Repo, RepositoryObject, Weighed, read_each, view};
use super::commit::{commit, page};
use crate::engine::{Error, Field, Result, Value};

/// A comparison, which belongs to the repository of its head.
struct ComparisonNode {
    base: Value,
    head: ObjectId,
    /// The oldest first.
    ahead: Vec<ObjectId>,
    behind: usize,
}

pub(super) async fn compare(repo: &Repo, base: &RefName, field: &Field<'_>) -> Result<Value> {
    let (cx, head) = (field.cx, field.args.text("headRef"));
    let missing = Error::new(
        "NOT_FOUND",
        format!("Could not resolve head ref '{head:.200}'."),
    );
    if head.contains(':') {
        let proposal = match cx
            .pulls()
            .propose(&cx.viewer, repo, base.as_str(), head)
            .await
        {
            Err(PullError::NoBranch { field: "head", .. }) => return Err(missing),
            proposal => proposal?,
        };
        let (base, fork) = (
            commit(repo, proposal.analysis.base),
            Arc::new(proposal.head_repository),
        );
        let compared = read_each(
            cx,
            &fork,
            vec![proposal.analysis],
            move |services, fork, analysis| {
                let ahead = if analysis.commits == 0 {
                    Vec::new()
                } else {
                    analysis.commit_ids(services)?
                };
                comparison(fork, base.clone(), analysis.head, ahead, analysis.behind)
            },
        );
        return Ok(compared.await?.pop().into());
    }
    let view = view(cx, repo).await?;
    let base = Revision::resolve(&view, base.as_str(), Expected::Commit)
        .await?
        .tip;
    let head = match Revision::resolve_branch_first(&view, head, Expected::Commit).await {
        Err(RevisionError::NotFound(_)) => return Err(missing),
        found => found?.tip,
    };
    let compared = read_each(cx, repo, vec![head], move |services, repo, head| {
        let compared = services.compare(&base, head)?;
        comparison(
            repo,
            commit(repo, base),
            *head,
            compared.ahead,
            compared.behind,
        )
    });
    Ok(compared.await?.pop().into())
}

/// Builds a comparison from the commits that are ahead, the newest first.
fn comparison(
    repo: &Repo,
    base: Value,
    head: ObjectId,
    mut ahead: Vec<ObjectId>,
    behind: usize,
) -> Weighed {
    ahead.reverse();
    let bytes = size_of_val(ahead.as_slice());
    Ok((
        ComparisonNode {
            base,
            head,
            ahead,
            behind,
        }
        .into_value(repo),
        bytes,
    ))
}

#[async_trait::async_trait]
impl RepositoryObject for ComparisonNode {
    fn type_name(&self) -> &'static str {
        "Comparison"
    }

    fn get(&self, repo: &Repo, field: &Field<'_>) -> Option<Value> {
        Some(match field.name {
            "status" => Value::from(match (self.ahead.len(), self.behind) {
                (0, 0) => "IDENTICAL",
                (_, 0) => "AHEAD",
                (0, _) => "BEHIND",
                _ => "DIVERGED",
            }),
            "aheadBy" => self.ahead.len().into(),
            "behindBy" => self.behind.into(),
            "baseTarget" => self.base.clone(),
            "headTarget" => commit(repo, self.head),
            "commits" if !field.selects("authorCount") => field
                .paging()
                .map(|it| page(it, &self.ahead, &|id| commit(repo, id)))
                .into(),
            _ => return None,
        })
    }

    /// Resolves `commits` with the number of their authors.
    async fn load(items: &[&Self], repo: &Repo, field: &Field<'_>) -> Result<Vec<Value>> {
        let (paging, lists) = (
            field.paging()?,
            Vec::from_iter(items.iter().map(|it| it.ahead.clone())),
        );
        let values = read_each(field.cx, repo, lists, move |services, repo, ids| {
            let mut authors = std::collections::HashSet::new();
            for id in ids {
                authors.extend(
                    services
                        .objects()
                        .commit(id)?
                        .map(|it| it.author.email.to_ascii_lowercase()),
                );
            }
            let all = paging.all(ids.iter().map(|id| commit(repo, *id)).collect());
            Ok((all.with("authorCount", authors.len()).into(), 0))
        });
        values.await
    }
}
