//! Roles in organisations. An invitation is a pending membership.

use axum::extract::Path;
use domain::organizations::{self, InvitationFilter, Role};
use domain::permissions::Audience;
use domain::tokens::{Level, TokenPermission};
use domain::{AccountId, User};
use frontend_core::api::lookup::permitted;
use frontend_core::permission::{Anyone, Org, Owners};
use github_core::models::{SimpleOrganization, SimpleUser};
use github_core::{Body, Context, Error, Paging, Query, Result, Routes, ok};
use serde::{Deserialize, Serialize};

use crate::shared::{FIRST, UserPath, caller};

pub(crate) fn routes() -> Routes {
    Routes::new()
        .get("/orgs/{org}/memberships/{username}", show)
        .put("/orgs/{org}/memberships/{username}", set_role)
        .get("/user/memberships/orgs", list_own)
        .get("/user/memberships/orgs/{org}", show_own)
        .patch("/user/memberships/orgs/{org}", accept)
}

/// The state of a membership in an organisation or a team.
#[derive(Clone, Copy, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum State {
    Active,
    Pending,
}

#[derive(Deserialize)]
struct StateInput {
    state: Option<State>,
}

#[derive(Serialize)]
struct Membership {
    url: String,
    state: State,
    role: &'static str,
    organization_url: String,
    organization: SimpleOrganization,
    user: SimpleUser,
}

impl Membership {
    fn new(cx: &Context, membership: &organizations::Membership, user: &User) -> Self {
        let mut organization = membership.organization.clone();
        // An invitation reveals the name of a private organisation, but not its profile.
        if membership.is_pending {
            organization.description.clear();
        }
        let organization_url = cx.urls.api(format_args!("/orgs/{}", organization.name));
        Self {
            url: format!("{organization_url}/memberships/{}", user.name),
            state: if membership.is_pending {
                State::Pending
            } else {
                State::Active
            },
            role: match membership.role {
                Role::Owner => "admin",
                Role::Member => "member",
                Role::Billing => "billing_manager",
            },
            organization_url,
            organization: SimpleOrganization::new(&organization, &cx.urls),
            user: SimpleUser::of(user, &cx.urls),
        }
    }

    async fn load(cx: &Context, organization: AccountId, user: &User) -> Result<Self> {
        let organizations = &cx.state.forge.organizations;
        let page = organizations
            .memberships(user.id, Some(organization), None, FIRST)
            .await?;
        Ok(Self::new(
            cx,
            page.items.first().ok_or_else(Error::not_found)?,
            user,
        ))
    }
}

async fn show(cx: Context, org: Org<Anyone>, Path(path): Path<UserPath>) -> Result {
    let (caller, name) = (caller(&cx), &path.username);
    caller.require_self_or(name, &org, Audience::Members)?;
    let user = caller.any_user(name).await?;
    let membership = Membership::load(&cx, org.owner.id, &user).await?;
    let sees_invitation = caller.require_self_or(name, &org, Audience::Owners).is_ok();
    match membership.state == State::Active || sees_invitation {
        true => Ok(ok(&membership)),
        false => Err(Error::not_found()),
    }
}

#[derive(Deserialize)]
pub(crate) struct RoleInput {
    pub(crate) role: Option<String>,
}

async fn set_role(
    cx: Context,
    org: Org<Owners>,
    Path(path): Path<UserPath>,
    Body(body): Body<RoleInput>,
) -> Result {
    let role = match body.role.as_deref() {
        None => None,
        Some("member") => Some(Role::Member),
        Some("admin") => Some(Role::Owner),
        Some(_) => return Err(Error::unsupported("role")),
    };
    let (user, _) = caller(&cx).admit(&org, &path.username, role, &[]).await?;
    Ok(ok(&Membership::load(&cx, org.owner.id, &user).await?))
}

fn own_account(cx: &Context, level: Level) -> Result<&User> {
    permitted(&cx.viewer, level, TokenPermission::Members)?;
    Ok(caller(cx).privileged_user()?)
}

/// Finds an organisation even if it is hidden, as a private one is from those whom it invites.
async fn organization_id(cx: &Context, name: &str) -> Result<AccountId> {
    let organizations = &cx.state.forge.organizations;
    let found = organizations
        .namespace_even_hidden(&cx.viewer, name)
        .await?;
    Ok(found.ok_or_else(Error::not_found)?.owner.id)
}

async fn list_own(cx: Context, Query(query): Query<StateInput>, paging: Paging) -> Result {
    let user = own_account(&cx, Level::Read)?;
    let is_pending = query.state.map(|state| state == State::Pending);
    let organizations = &cx.state.forge.organizations;
    let page = organizations
        .memberships(user.id, None, is_pending, paging.slice())
        .await?;
    let models = page.items.iter().map(|it| Membership::new(&cx, it, user));
    Ok(paging.respond(&models.collect::<Vec<_>>(), page.total))
}

async fn show_own(cx: Context, Path(name): Path<String>) -> Result {
    let user = own_account(&cx, Level::Read)?;
    let organization = organization_id(&cx, &name).await?;
    Ok(ok(&Membership::load(&cx, organization, user).await?))
}

async fn accept(cx: Context, Path(name): Path<String>, Body(body): Body<StateInput>) -> Result {
    let user = own_account(&cx, Level::Write)?;
    if body.state != Some(State::Active) {
        return Err(Error::invalid(
            "Membership",
            "state",
            "the state must be active",
        ));
    }
    let organization = organization_id(&cx, &name).await?;
    let organizations = &cx.state.forge.organizations;
    let filter = InvitationFilter::between(organization, user.id);
    if let Some(invitation) = organizations.invitation(filter).await? {
        organizations.accept_invitation(user, invitation.id).await?;
    }
    Ok(ok(&Membership::load(&cx, organization, user).await?))
}
