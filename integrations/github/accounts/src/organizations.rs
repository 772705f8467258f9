//! Organisations.

use std::collections::BTreeMap;

use axum::extract::{Path, Request};
use domain::accounts::{DirectoryFilter, Owner};
use domain::organizations::{self, OrganizationEdit, OrganizationFilter};
use domain::permissions::{AccessLevel, authorize_browsing};
use domain::policy::Policy;
use domain::tokens::Category;
use domain::{AccountId, Slice, User};
use frontend_core::api::json::{parse, read};
use frontend_core::api::lookup::{self, browsing};
use frontend_core::limits::JSON_BYTES;
use frontend_core::permission::{Anyone, Org, Owners};
use github_core::models::{AccountType, SimpleOrganization};
use github_core::{Context, Error, Paging, Query, Result, Routes, Time, ok};
use http::StatusCode;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::shared::Since;

/// GitHub's settings that an organisation does not have here.
const UNSUPPORTED_SETTINGS: [&str; 19] = [
    "advanced_security_enabled_for_new_repositories",
    "billing_email",
    "company",
    "dependabot_alerts_enabled_for_new_repositories",
    "dependabot_security_updates_enabled_for_new_repositories",
    "dependency_graph_enabled_for_new_repositories",
    "deploy_keys_enabled_for_repositories",
    "has_organization_projects",
    "has_repository_projects",
    "members_allowed_repository_creation_type",
    "members_can_create_internal_repositories",
    "members_can_create_pages",
    "members_can_create_private_repositories",
    "secret_scanning_enabled_for_new_repositories",
    "secret_scanning_push_protection_custom_link",
    "secret_scanning_push_protection_custom_link_enabled",
    "secret_scanning_push_protection_enabled_for_new_repositories",
    "twitter_username",
    "web_commit_signoff_required",
];

pub(crate) fn routes() -> Routes {
    Routes::new()
        .get("/organizations", list)
        .get("/orgs/{org}", show)
        .patch("/orgs/{org}", update)
        .delete("/orgs/{org}", delete)
        .get("/user/orgs", list_own)
        .get("/users/{username}/orgs", list_of_user)
}

/// An organisation with its profile and settings.
#[derive(Clone, Serialize)]
pub(crate) struct Organization {
    #[serde(skip)]
    pub(crate) owner: Owner,
    #[serde(flatten)]
    simple: SimpleOrganization,
    /// The fields that GitHub leaves out when they are empty.
    #[serde(flatten)]
    profile: BTreeMap<&'static str, String>,
    html_url: String,
    r#type: AccountType,
    has_organization_projects: bool,
    has_repository_projects: bool,
    public_repos: u64,
    public_gists: u64,
    followers: u64,
    following: u64,
    default_repository_permission: &'static str,
    members_can_create_repositories: bool,
    members_can_create_public_repositories: bool,
    members_can_fork_private_repositories: bool,
    created_at: Time,
    updated_at: Time,
    archived_at: Option<Time>,
}

impl Organization {
    pub(crate) async fn load(cx: &Context, id: AccountId) -> Result<Self> {
        let found = Self::load_all(cx, &[id]).await?.remove(&id);
        found.ok_or_else(Error::not_found)
    }

    /// Loads those of a page's organisations that exist.
    pub(crate) async fn load_all(
        cx: &Context,
        ids: &[AccountId],
    ) -> Result<BTreeMap<AccountId, Self>> {
        let forge = &cx.state.forge;
        let mut found = forge.organizations.get_all(ids).await?;
        let counts = found
            .iter_mut()
            .map(|it| (it.owner.id, &mut it.owner.social));
        forge
            .social()
            .restrict_counts(&cx.viewer, counts.collect())
            .await?;
        let filter = DirectoryFilter {
            ids: Some(ids.to_vec()),
            ..DirectoryFilter::default()
        };
        let slice = Slice {
            limit: u32::try_from(ids.len()).unwrap_or(u32::MAX),
            offset: 0,
        };
        let accounts = forge
            .accounts
            .directory(&cx.viewer, &filter, slice)
            .await?
            .items;
        let public = forge.repositories.count_public(&cx.viewer, ids).await?;
        let policies = forge.policies.effective_of_organizations(ids).await?;
        let models = found.into_iter().filter_map(|found| {
            let id = found.owner.id;
            let account = accounts.iter().find(|it| it.id == id);
            let public_repos = public.get(&id).copied().unwrap_or(0);
            Some((
                id,
                Self::new(cx, found, account, public_repos, policies.get(&id)?),
            ))
        });
        Ok(models.collect())
    }

    fn new(
        cx: &Context,
        found: organizations::Organization,
        account: Option<&User>,
        public_repos: u64,
        policy: &Policy,
    ) -> Self {
        let owner = found.owner;
        let mut profile = BTreeMap::from([
            ("name", owner.full_name.clone()),
            ("blog", owner.website.clone()),
            ("location", owner.location.clone()),
            ("email", found.email),
        ]);
        profile.retain(|_, value| !value.is_empty());
        Self {
            simple: SimpleOrganization::new(&owner, &cx.urls),
            profile,
            html_url: cx.urls.html(format_args!("/{}", owner.name)),
            r#type: AccountType::Organization,
            has_organization_projects: true,
            has_repository_projects: true,
            public_repos,
            public_gists: 0,
            followers: owner.social.followers,
            following: owner.social.following,
            default_repository_permission: found.base_level.as_str(),
            members_can_create_repositories: found.members_create_repositories,
            members_can_create_public_repositories: !policy.forbid_public_repositories,
            members_can_fork_private_repositories: !policy.forbid_private_forks,
            created_at: owner.created.into(),
            updated_at: account
                .map_or(owner.created, |account| account.updated)
                .into(),
            archived_at: None,
            owner,
        }
    }
}

async fn show(cx: Context, org: Org<Anyone>) -> Result {
    Ok(ok(&Organization::load(&cx, org.owner.id).await?))
}

#[derive(Deserialize)]
struct OrganizationBody {
    name: Option<String>,
    email: Option<String>,
    description: Option<String>,
    blog: Option<String>,
    location: Option<String>,
    default_repository_permission: Option<AccessLevel>,
    members_can_create_repositories: Option<bool>,
    members_can_create_public_repositories: Option<bool>,
    members_can_fork_private_repositories: Option<bool>,
}

/// Returns whether an unsupported setting asks for what this server does anyway.
fn has_no_effect(setting: &str, value: &Value) -> bool {
    match setting {
        _ if value.is_null() || value == "" => true,
        "has_organization_projects"
        | "has_repository_projects"
        | "deploy_keys_enabled_for_repositories" => value.as_bool() == Some(true),
        "members_can_create_pages" | "web_commit_signoff_required" => {
            value.as_bool() == Some(false)
        }
        _ => false,
    }
}

async fn update(cx: Context, org: Org<Owners>, request: Request) -> Result {
    let bytes = read(request, &cx.state, JSON_BYTES).await?;
    let (body, fields): (OrganizationBody, Value) = (parse(&bytes)?, parse(&bytes)?);
    for setting in UNSUPPORTED_SETTINGS {
        if !has_no_effect(setting, &fields[setting]) {
            return Err(Error::unsupported(setting));
        }
    }
    let edit = OrganizationEdit {
        full_name: body.name.as_deref(),
        email: body.email.as_deref(),
        description: body.description.as_deref(),
        website: body.blog.as_deref(),
        location: body.location.as_deref(),
        base_level: body.default_repository_permission,
        members_create_repositories: body.members_can_create_repositories,
        ..OrganizationEdit::default()
    };
    let forge = &cx.state.forge;
    forge.organizations.edit(&org.owner, edit).await?;
    let old = forge.policies.of_owner(&org.owner).await?;
    let new = Policy {
        forbid_public_repositories: body
            .members_can_create_public_repositories
            .map_or(old.forbid_public_repositories, |it| !it),
        forbid_private_forks: body
            .members_can_fork_private_repositories
            .map_or(old.forbid_private_forks, |it| !it),
        ..old
    };
    forge.policies.update(&org.owner, old, new).await?;
    Ok(ok(&Organization::load(&cx, org.owner.id).await?))
}

async fn delete(cx: Context, org: Org<Owners>) -> Result {
    cx.state.forge.organizations.delete(&org.owner).await?;
    Ok(github_core::json(StatusCode::ACCEPTED, &json!({})))
}

async fn list(cx: Context, Query(since): Query<Since>, paging: Paging) -> Result {
    Error::require(authorize_browsing(&cx.viewer, Category::Organization))?;
    let (owners, next) = since.list(&cx, true, &paging).await?;
    let models = owners
        .iter()
        .map(|owner| SimpleOrganization::new(owner, &cx.urls));
    Ok(paging.respond_since(&models.collect::<Vec<_>>(), next))
}

async fn list_own(cx: Context, paging: Paging) -> Result {
    let user = browsing(&cx.viewer, Category::Organization)?;
    list_of_member(&cx, user.id, &paging).await
}

async fn list_of_user(cx: Context, Path(name): Path<String>, paging: Paging) -> Result {
    Error::require(authorize_browsing(&cx.viewer, Category::Organization))?;
    let user = lookup::user(&cx.state, &cx.viewer, &name).await?;
    list_of_member(&cx, user.id, &paging).await
}

async fn list_of_member(cx: &Context, member: AccountId, paging: &Paging) -> Result {
    let filter = OrganizationFilter {
        member: Some(member),
        text: "",
    };
    let organizations = &cx.state.forge.organizations;
    let page = organizations
        .list(&cx.viewer, &filter, paging.slice())
        .await?;
    let models = page
        .items
        .iter()
        .map(|it| SimpleOrganization::new(&it.owner, &cx.urls));
    Ok(paging.respond(&models.collect::<Vec<_>>(), page.total))
}
