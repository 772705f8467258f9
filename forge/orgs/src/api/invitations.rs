//! Invitations of users to organisations.

use axum::Json;
use axum::extract::Path;
use axum::response::{IntoResponse, Response};
use domain::organizations::{
    Admission, InvitationFilter, MemberInvitation, MemberInvitationId, Role, TeamFilter,
};
use domain::tokens::{Level, TokenPermission};
use frontend_core::api::ApiError;
use frontend_core::api::json::Body;
use frontend_core::api::lookup::permitted;
use frontend_core::api::paging::{PageQuery, Paging};
use frontend_core::permission::{Org, Owners};
use frontend_core::time::rfc3339;
use http::StatusCode;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::api::extract::{Api, parse_choice};
use crate::rules::{admission, all_teams, find_candidate};

/// The teams that one request may name.
const MAX_TEAMS: usize = 50;

/// A pending invitation of a user to an organization.
#[derive(Debug, Serialize, ToSchema)]
pub(super) struct OrganizationInvitation {
    /// It changes when another role is offered.
    id: i64,
    organization: String,
    /// The invited user.
    username: String,
    /// The id of the invited account.
    user_id: i64,
    inviter: String,
    /// `owner`, `member` or `billing`.
    role: &'static str,
    /// The names of the teams to join.
    teams: Vec<String>,
    #[schema(format = DateTime)]
    created_at: String,
    #[schema(format = DateTime)]
    expires_at: String,
}

impl From<MemberInvitation> for OrganizationInvitation {
    fn from(it: MemberInvitation) -> Self {
        Self {
            id: it.id.0,
            organization: it.organization,
            username: it.invitee,
            user_id: it.account_id.0,
            inviter: it.inviter,
            role: it.role.as_str(),
            teams: it.teams,
            created_at: rfc3339(it.created),
            expires_at: rfc3339(it.expires),
        }
    }
}

/// A user to invite.
#[derive(Debug, Deserialize, ToSchema)]
pub(super) struct CreateInvitationOption {
    username: String,
    /// `owner`, `member` or `billing`. By default that of a pending invitation, or else `member`.
    role: Option<String>,
    /// Up to 50 teams to join.
    team_ids: Option<Vec<i64>>,
}

#[derive(Deserialize, utoipa::IntoParams)]
#[into_params(parameter_in = Path)]
pub(super) struct InvitationPath {
    /// The id of the invitation.
    id: i64,
}

pub(super) fn respond_with_invitation(
    status: StatusCode,
    invitation: MemberInvitation,
) -> Response {
    (status, Json(OrganizationInvitation::from(invitation))).into_response()
}

impl Api {
    fn invitee(&self, level: Level) -> Result<&domain::User, ApiError> {
        permitted(&self.viewer, level, TokenPermission::Members)?;
        self.privileged_user()
    }

    async fn respond_with_invitations(
        &self,
        filter: InvitationFilter,
        paging: &Paging,
    ) -> Result<Response, ApiError> {
        let page = self
            .organizations()
            .invitations(filter, paging.slice())
            .await?;
        let items = Vec::from_iter(page.items.into_iter().map(OrganizationInvitation::from));
        Ok(paging.respond(&items, page.total))
    }
}

/// Lists an organization's pending invitations of users.
///
/// Gitea has no such route.
#[utoipa::path(
    get,
    path = "/orgs/{org}/invitations",
    tag = "organization",
    operation_id = "orgListInvitations",
    params(PageQuery),
    responses((status = 200, body = [OrganizationInvitation])),
)]
pub(super) async fn list(api: Api, org: Org<Owners>, paging: Paging) -> Result<Response, ApiError> {
    let filter = InvitationFilter::of_organization(org.owner.id);
    api.respond_with_invitations(filter, &paging).await
}

/// Invites a user, or extends their pending invitation.
///
/// Gitea has no such route.
#[utoipa::path(
    post,
    path = "/orgs/{org}/invitations",
    tag = "organization",
    operation_id = "orgCreateInvitation",
    request_body = CreateInvitationOption,
    responses((status = 201, body = OrganizationInvitation)),
)]
pub(super) async fn create(
    api: Api,
    org: Org<Owners>,
    Body(body): Body<CreateInvitationOption>,
) -> Result<Response, ApiError> {
    let role = parse_choice(
        "role",
        body.role.as_deref(),
        Role::parse,
        "owner, member or billing",
    )?;
    let user = find_candidate(&api.state, &api.viewer, &org.owner, &body.username).await?;
    let user =
        user.ok_or_else(|| ApiError::invalid("invalid field `username`: there is no such user"))?;
    let ids = body.team_ids.unwrap_or_default();
    let mut teams = all_teams(&api.state, &org.owner, TeamFilter::default()).await?;
    let is_known = |id: &i64| teams.iter().any(|team| team.id.0 == *id);
    if ids.len() > MAX_TEAMS || !ids.iter().all(is_known) {
        return Err(ApiError::invalid(format!(
            "invalid field `team_ids`: name at most {MAX_TEAMS} teams of this organisation"
        )));
    }
    teams.retain(|team| ids.contains(&team.id.0));
    let request = Admission {
        role,
        teams: &teams,
        ..admission(&api.state, &org.owner, &user, api.privileged_user()?)
    };
    api.organizations().require_newcomer(request).await?;
    let invitation = api.organizations().invite(request).await?;
    Ok(respond_with_invitation(StatusCode::CREATED, invitation))
}

/// Cancels an invitation.
///
/// Gitea has no such route.
#[utoipa::path(
    delete,
    path = "/orgs/{org}/invitations/{id}",
    tag = "organization",
    operation_id = "orgCancelInvitation",
    params(InvitationPath),
    responses((status = 204)),
)]
pub(super) async fn cancel(
    api: Api,
    org: Org<Owners>,
    Path(path): Path<InvitationPath>,
) -> Result<StatusCode, ApiError> {
    api.organizations()
        .cancel_invitation(org.owner.id, MemberInvitationId(path.id))
        .await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Lists the caller's pending invitations to organizations.
///
/// Gitea has no such route.
#[utoipa::path(
    get,
    path = "/user/invitations",
    tag = "organization",
    operation_id = "userListInvitations",
    params(PageQuery),
    responses((status = 200, body = [OrganizationInvitation])),
)]
pub(super) async fn list_own(api: Api, paging: Paging) -> Result<Response, ApiError> {
    let filter = InvitationFilter::of_invitee(api.invitee(Level::Read)?.id);
    api.respond_with_invitations(filter, &paging).await
}

/// Accepts an invitation.
///
/// Gitea has no such route.
#[utoipa::path(
    post,
    path = "/user/invitations/{id}/accept",
    tag = "organization",
    operation_id = "userAcceptInvitation",
    params(InvitationPath),
    responses((status = 204)),
)]
pub(super) async fn accept(
    api: Api,
    Path(path): Path<InvitationPath>,
) -> Result<StatusCode, ApiError> {
    let (user, id) = (api.invitee(Level::Write)?, MemberInvitationId(path.id));
    api.organizations().accept_invitation(user, id).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Declines an invitation.
///
/// Gitea has no such route.
#[utoipa::path(
    post,
    path = "/user/invitations/{id}/decline",
    tag = "organization",
    operation_id = "userDeclineInvitation",
    params(InvitationPath),
    responses((status = 204)),
)]
pub(super) async fn decline(
    api: Api,
    Path(path): Path<InvitationPath>,
) -> Result<StatusCode, ApiError> {
    let (user, id) = (api.invitee(Level::Write)?, MemberInvitationId(path.id));
    api.organizations().decline_invitation(user, id).await?;
    Ok(StatusCode::NO_CONTENT)
}
