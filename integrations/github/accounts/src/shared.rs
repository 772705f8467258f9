//! Parameters and lookups that several groups of routes use.

use axum::response::Response;
use domain::accounts::{DirectoryFilter, Owner, UserSort};
use domain::permissions::RepositoryRole;
use domain::{AccountId, Page, Slice, User, Viewer};
use frontend_orgs::Caller;
use github_core::models::SimpleUser;
use github_core::{Context, Error, Paging, Result};
use serde::Deserialize;

/// The first item of a list.
pub(crate) const FIRST: Slice = Slice {
    limit: 1,
    offset: 0,
};

#[derive(Deserialize)]
pub(crate) struct UserPath {
    pub(crate) username: String,
}

/// A role, by either of its names.
#[derive(Clone, Copy, Deserialize)]
#[serde(try_from = "String")]
pub(crate) struct Permission(pub(crate) RepositoryRole);

impl TryFrom<String> for Permission {
    type Error = &'static str;

    fn try_from(name: String) -> Result<Self, Self::Error> {
        RepositoryRole::parse(&name)
            .map(Self)
            .ok_or("use pull, triage, push, maintain or admin")
    }
}

#[derive(Deserialize)]
pub(crate) struct PermissionBody {
    pub(crate) permission: Option<Permission>,
}

/// The position in a list of all users or all organisations.
#[derive(Deserialize)]
pub(crate) struct Since {
    since: Option<i64>,
}

impl Since {
    /// Returns a page of accounts, and the position of the next page.
    pub(crate) async fn list(
        &self,
        cx: &Context,
        is_organization: bool,
        paging: &Paging,
    ) -> Result<(Vec<Owner>, Option<i64>)> {
        let filter = DirectoryFilter {
            is_organization: Some(is_organization),
            after: self.since.map(AccountId),
            sort: UserSort::Id,
            ..DirectoryFilter::default()
        };
        let slice = Slice {
            offset: 0,
            ..paging.slice()
        };
        let page = cx
            .state
            .forge
            .accounts
            .directory(&cx.viewer, &filter, slice)
            .await?;
        let next = page
            .items
            .last()
            .filter(|_| page.total > u64::from(slice.limit));
        Ok((
            page.items.iter().map(Owner::from).collect(),
            next.map(|last| last.id.0),
        ))
    }
}

pub(crate) fn caller(cx: &Context) -> Caller<'_> {
    Caller::new(&cx.state, &cx.viewer)
}

/// Finds a user or an organisation that `reader` may see.
pub(crate) async fn find_by_id(
    cx: &Context,
    reader: &Viewer,
    id: AccountId,
) -> Result<Option<User>> {
    let filter = DirectoryFilter {
        ids: Some(vec![id]),
        ..DirectoryFilter::default()
    };
    let accounts = &cx.state.forge.accounts;
    Ok(accounts
        .directory(reader, &filter, FIRST)
        .await?
        .items
        .pop())
}

/// Counts an account's public repositories that the caller may see.
pub(crate) async fn count_public_repositories(cx: &Context, owner: AccountId) -> Result<u64> {
    let repositories = &cx.state.forge.repositories;
    let counts = repositories.count_public(&cx.viewer, &[owner]).await?;
    Ok(counts.into_values().sum())
}

pub(crate) fn respond_with_users(cx: &Context, page: &Page<Owner>, paging: &Paging) -> Response {
    let users = page
        .items
        .iter()
        .map(|user| SimpleUser::new(user, &cx.urls));
    paging.respond(&users.collect::<Vec<_>>(), page.total)
}

/// Refuses a field unless it is absent or has the only value that this server supports.
pub(crate) fn require_value(field: &str, value: Option<&str>, supported: &str) -> Result<()> {
    match value.is_none_or(|value| value == supported) {
        true => Ok(()),
        false => Err(Error::unsupported(field)),
    }
}
