//! Lists of repositories.

use domain::accounts::Owner;
use domain::repositories::{Criterion, Filter, Sort};
use domain::{Page, Repository, Slice};
use github_models::repository_search::RepositorySearch;

use super::RepositoryNode;
use crate::context::Context;
use crate::engine::{Field, Result, Value};

pub(super) async fn of_owner(owner: &Owner, field: &Field<'_>) -> Result<Value> {
    let mut kinds = field
        .args
        .strings("ownerAffiliations")
        .unwrap_or_else(|| vec!["OWNER"]);
    // Where others collaborate or are concealed members is not the viewer's to know.
    kinds.retain(|it| *it == "OWNER" || field.cx.viewer.account() == Some(owner.id));
    let filter = Filter {
        owner: (kinds == ["OWNER"]).then_some(owner.id),
        ..Filter::default()
    };
    list(field, filter, vec![affiliated(owner, &kinds)]).await
}

pub(super) async fn forks(repository: &Repository, field: &Field<'_>) -> Result<Value> {
    let filter = Filter {
        fork_of: Some(repository.key),
        ..Filter::default()
    };
    list(field, filter, Vec::new()).await
}

pub(super) async fn search(cx: &Context, query: &str, slice: Slice) -> Result<Page<Value>> {
    let search = RepositorySearch::parse(cx, query)?;
    let page = cx
        .state
        .forge
        .repositories
        .list(&cx.viewer, &search.filter(), slice)
        .await?;
    Ok(Page {
        items: nodes(cx, page.items),
        total: page.total,
    })
}

fn nodes(cx: &Context, repositories: Vec<Repository>) -> Vec<Value> {
    repositories
        .into_iter()
        .map(|it| RepositoryNode::new(cx, it).into())
        .collect()
}

fn affiliated(account: &Owner, kinds: &[&str]) -> Criterion {
    let all = [
        ("OWNER", Criterion::Owner(account.name.clone())),
        ("COLLABORATOR", Criterion::Collaborator(account.id)),
        ("ORGANIZATION_MEMBER", Criterion::Member(account.id)),
    ];
    Criterion::Any(
        all.into_iter()
            .filter(|it| kinds.contains(&it.0))
            .map(|it| it.1)
            .collect(),
    )
}

#[boxed::future]
async fn list(
    field: &Field<'_>,
    filter: Filter<'_>,
    mut criteria: Vec<Criterion>,
) -> Result<Value> {
    let (cx, args, paging) = (field.cx, field.args, field.paging()?);
    if let Some(kinds) = args.strings("affiliations") {
        criteria.push(affiliated(&cx.user()?.into(), &kinds));
    }
    criteria.extend(args.str("visibility").map(|visibility| match visibility {
        "PUBLIC" => Criterion::Public,
        "INTERNAL" => Criterion::Internal,
        _ => Criterion::Any(vec![Criterion::Public, Criterion::Internal]).negate(),
    }));
    let (order, descending) = field.order();
    let filter = Filter {
        is_private: args.str("privacy").map(|it| it == "PRIVATE"),
        is_fork: args.bool("isFork"),
        is_archived: args.bool("isArchived"),
        criteria: &criteria,
        sort: match order {
            "NAME" => Sort::Name,
            "PUSHED_AT" => Sort::Pushed,
            "STARGAZERS" => Sort::Stars,
            "UPDATED_AT" => Sort::Updated,
            _ => Sort::Created,
        },
        descending,
        ..filter
    };
    let repositories = &cx.state.forge.repositories;
    let page = paging
        .fetch(|slice| repositories.list(&cx.viewer, &filter, slice))
        .await?;
    cx.budget.hold(page.items.len(), 0)?;
    let (mut usage, limit) = (0, crate::limits::PAGE);
    if field.selects("totalDiskUsage") {
        for offset in (0..page.total).step_by(limit as usize) {
            cx.budget.load(2)?;
            let rows = repositories
                .list(&cx.viewer, &filter, Slice { offset, limit })
                .await?;
            for size in super::repository::details(rows.items, &field.renamed("diskUsage")).await? {
                if let Value::Integer(size) = size {
                    usage += size;
                }
            }
        }
    }
    let connection = paging.page(nodes(cx, page.items), page.total);
    Ok(connection.with("totalDiskUsage", usage).into())
}
