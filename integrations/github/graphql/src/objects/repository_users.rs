//! The lists of a repository's users.

use std::sync::Arc;

use domain::Repository;
use domain::accounts::USER_IS_LISTED;
use domain::permissions::Rights;
use domain::permissions::visible_accounts;
use domain::repositories::GranteeFilter;
use frontend_orgs::Caller;
use github_models::issues::find_login;
use platform_db::sql;
use tracker_core::Tracker;
use tracker_core::query::concat;

use crate::engine::{Field, Record, Result, Value};
use crate::links::Link;
use crate::listing::{Listing, SortKey, matches_query};

/// Returns the `RepositoryPermission` of somebody who sees the repository.
pub(super) fn permission(rights: Rights) -> String {
    rights
        .role()
        .map_or("read", |it| it.as_str())
        .to_ascii_uppercase()
}

/// Resolves `stargazers` or `watchers`.
pub(super) async fn marking(
    repositories: &[&Arc<Repository>],
    field: &Field<'_>,
) -> Result<Vec<Value>> {
    let from = if field.name == "stargazers" {
        "FROM stars m"
    } else {
        "FROM watches m"
    };
    let from = sql!(format!(
        "{from} JOIN users u ON u.id = m.account_id WHERE {USER_IS_LISTED} AND"
    ));
    let listing = Listing {
        key: SortKey::Number("m.created"),
        is_descending: field.order().1,
        ..Listing::of_users(
            concat([from, visible_accounts(&field.cx.viewer)]),
            "m.repository_id",
        )
    };
    let parents = repositories.iter().map(|it| Some(it.key.0)).collect();
    listing.links(field, parents, Link::User).await
}

/// Resolves `assignableUsers` or `mentionableUsers`.
pub(super) async fn assignable(repository: &Repository, field: &Field<'_>) -> Result<Value> {
    let ids = match Tracker::select_visible_assignable(&field.cx.viewer, repository) {
        Err(_) if field.name == "mentionableUsers" => {
            return Ok(field.paging()?.all(Vec::new()).into());
        }
        ids => ids?,
    };
    let from = sql!("FROM repositories r CROSS JOIN users u WHERE u.id IN (");
    let from = concat([from, ids, sql!(")"), matches_query(field, &["u.name_key"])]);
    let listing = Listing::of_users(from, "r.id");
    Ok(listing
        .links(field, vec![Some(repository.key.0)], Link::User)
        .await?
        .pop()
        .into())
}

pub(super) async fn collaborators(repository: &Repository, field: &Field<'_>) -> Result<Value> {
    let (cx, args, paging) = (field.cx, field.args, field.paging()?);
    let mut filter = GranteeFilter {
        account: None,
        role: None,
        only_direct: args.text("affiliation") == "DIRECT",
        only_outside: args.text("affiliation") == "OUTSIDE",
    };
    let caller = Caller::new(&cx.state, &cx.viewer);
    if let Some(login) = args.str("login") {
        caller.require_access_query(repository, login)?;
        filter.account = find_login(cx, cx.tracker(), Some(repository), login).await?;
        if filter.account.is_none() {
            return Ok(paging.all(Vec::new()).into());
        }
    } else {
        caller.require_access_list(repository)?;
    }
    let repositories = &cx.state.forge.repositories;
    let page = paging
        .fetch(|slice| repositories.grantees(repository, filter, slice))
        .await?;
    let edges = page.items.iter().map(|(user, rights)| {
        let edge = Record::new().with("permission", permission(*rights));
        (Value::Link(Link::User, user.id.0), edge)
    });
    Ok(paging.page_of_edges(edges.collect(), page.total).into())
}
