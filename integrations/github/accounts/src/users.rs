//! Profiles and email addresses.

use axum::extract::Path;
use domain::permissions::authorize_browsing;
use domain::tokens::{Category, Level, TokenPermission};
use domain::{AccountId, User};
use frontend_accounts::profile_reader;
use frontend_core::api::lookup::permitted;
use frontend_core::api::user::sees_all;
use github_core::models::{SimpleUser, non_empty};
use github_core::{Context, Error, Paging, Query, Result, Routes, Time, ok};
use serde::Serialize;

use crate::shared::{Since, count_public_repositories, find_by_id};

pub(crate) fn routes() -> Routes {
    Routes::new()
        .get("/user", show_own)
        .get("/user/emails", list_emails)
        .get("/user/{account_id}", show_by_id)
        .get("/users", list)
        .get("/users/{username}", show)
}

#[derive(Serialize)]
struct Profile {
    #[serde(flatten)]
    user: SimpleUser,
    name: Option<String>,
    email: Option<String>,
    company: Option<String>,
    hireable: Option<bool>,
    blog: String,
    location: Option<String>,
    bio: Option<String>,
    public_repos: u64,
    public_gists: u64,
    followers: u64,
    following: u64,
    created_at: Time,
    updated_at: Time,
}

async fn respond_with_profile(cx: &Context, mut account: User) -> Result {
    let counts = vec![(account.id, &mut account.social)];
    cx.state
        .forge
        .social()
        .restrict_counts(profile_reader(&cx.viewer), counts)
        .await?;
    let mut user = SimpleUser::of(&account, &cx.urls);
    let mut email = cx.viewer.user().and(account.public_email());
    if sees_all(&cx.viewer, &account) {
        user.site_admin = account.is_admin;
        email = Some(&account.email);
    }
    let profile = Profile {
        user,
        name: non_empty(&account.full_name),
        email: email.and_then(non_empty),
        company: None,
        hireable: None,
        blog: account.website,
        location: non_empty(&account.location),
        bio: non_empty(&account.description),
        public_repos: count_public_repositories(cx, account.id).await?,
        public_gists: 0,
        followers: account.social.followers,
        following: account.social.following,
        created_at: account.created.into(),
        updated_at: account.updated.into(),
    };
    Ok(ok(&profile))
}

async fn show_own(cx: Context) -> Result {
    // Actions tell a job's token from a person's by this text.
    if cx.user()?.job.is_some() {
        return Err(Error::forbidden("Resource not accessible by integration"));
    }
    let user = permitted(&cx.viewer, Level::Read, TokenPermission::Profile)?;
    respond_with_profile(&cx, user.clone()).await
}

async fn show(cx: Context, Path(login): Path<String>) -> Result {
    let reader = Context {
        viewer: profile_reader(&cx.viewer).clone(),
        ..cx.clone()
    };
    let owner = reader
        .find_account(&login)
        .await?
        .ok_or_else(Error::not_found)?;
    let account = match owner.is_organization {
        true => find_by_id(&cx, &reader.viewer, owner.id).await?,
        false => {
            cx.state
                .forge
                .accounts
                .by_name_even_disabled(&owner.name)
                .await?
        }
    };
    // The account of jobs may not be stored yet.
    let account = account.unwrap_or_else(|| User {
        is_organization: owner.is_organization,
        ..User::new(owner.id, owner.name, owner.created)
    });
    respond_with_profile(&cx, account).await
}

async fn show_by_id(cx: Context, Path(id): Path<i64>) -> Result {
    let account = find_by_id(&cx, profile_reader(&cx.viewer), AccountId(id)).await?;
    respond_with_profile(&cx, account.ok_or_else(Error::not_found)?).await
}

async fn list(cx: Context, Query(since): Query<Since>, paging: Paging) -> Result {
    Error::require(authorize_browsing(&cx.viewer, Category::User))?;
    let (users, next) = since.list(&cx, false, &paging).await?;
    let users = users.iter().map(|user| SimpleUser::new(user, &cx.urls));
    Ok(paging.respond_since(&users.collect::<Vec<_>>(), next))
}

#[derive(Serialize)]
struct Email {
    email: String,
    primary: bool,
    verified: bool,
    visibility: Option<&'static str>,
}

async fn list_emails(cx: Context, paging: Paging) -> Result {
    let user = permitted(&cx.viewer, Level::Read, TokenPermission::Emails)?;
    let (addresses, total) = paging.cut(cx.state.forge.accounts.emails(user.id).await?);
    let visibility = user.public_email().map_or("private", |_| "public");
    let emails = addresses.into_iter().map(|address| Email {
        email: address.email,
        primary: address.is_primary,
        verified: address.is_verified,
        visibility: address.is_primary.then_some(visibility),
    });
    Ok(paging.respond(&emails.collect::<Vec<_>>(), total))
}
