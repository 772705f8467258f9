//! Pending invitations, as an organisation's owners and the invited users see them.

use std::sync::Arc;

use axum::Router;
use domain::organizations::{InvitationFilter, MemberInvitation, MemberInvitationId};
use domain::permissions::Audience;
use domain::{Namespace, User};
use frontend_core::AppState;
use frontend_core::error::public_message;
use frontend_core::permission::{Org, Owners};
use frontend_core::routing::post;
use frontend_ui::components::{Button, Heading, Pager, Tone, badge, relative_time};
use frontend_ui::error::PageError;
use frontend_ui::form::{CsrfForm, Form};
use frontend_ui::redirect::{Redirect, redirect};
use frontend_ui::visitor::{CurrentUser, Visitor};
use maud::{Markup, html};
use serde::Deserialize;

use crate::pages::components::{actions, report};
use crate::pages::memberships;

const ACCEPT: &str = "/user/settings/organization/accept";
const DECLINE: &str = "/user/settings/organization/decline";

#[derive(Debug, Deserialize)]
struct InvitationForm {
    id: MemberInvitationId,
}

pub(super) fn routes() -> Router<Arc<AppState>> {
    Router::new()
        .route(ACCEPT, post(accept))
        .route(DECLINE, post(decline))
        .route("/org/{org}/members/cancel-invitation", post(cancel))
}

/// Returns the message for an owner whose request has led to an invitation.
pub(super) fn invited_message(user: &User) -> String {
    format!("{} was invited, and joins after accepting.", user.name)
}

/// Renders an organisation's pending invitations for its owners.
pub(super) async fn sent(visitor: &Visitor, org: &Namespace) -> Result<Markup, PageError> {
    if !org.includes(&visitor.viewer, Audience::Owners) {
        return Ok(html! {});
    }
    let action = format!("/org/{}/members/cancel-invitation", org.owner.name);
    section(
        visitor,
        InvitationFilter::of_organization(org.owner.id),
        |it| {
            let label = format!("Cancel the invitation of {}", it.invitee);
            let cancel = Button::submit("Cancel").small().danger().aria_label(label);
            let form = Form::post(visitor, &action).hidden("id", it.id);
            row(visitor, &it.invitee, it, &form.inline(cancel))
        },
    )
    .await
}

/// Renders the invitations that a user can accept or decline.
pub(super) async fn received(visitor: &Visitor, user: &User) -> Result<Markup, PageError> {
    section(visitor, InvitationFilter::of_invitee(user.id), |it| {
        let form = |action: &str| Form::post(visitor, action).hidden("id", it.id);
        let button = |verb: &str| {
            let label = format!("{verb} the invitation to {}", it.organization);
            Button::submit(verb).small().aria_label(label)
        };
        let controls = html! {
            (form(ACCEPT).inline(button("Accept").primary()))
            (form(DECLINE).inline(button("Decline")))
        };
        row(visitor, &it.organization, it, &controls)
    })
    .await
}

async fn section(
    visitor: &Visitor,
    filter: InvitationFilter,
    render: impl Fn(&MemberInvitation) -> Markup,
) -> Result<Markup, PageError> {
    let pager = Pager::new(visitor).parameter("invitations");
    let organizations = &visitor.state().forge.organizations;
    let page = organizations.invitations(filter, pager.slice()).await?;
    Ok(html! {
        @if page.total > 0 {
            (Heading::section("Pending invitations"))
            div.card { ul.list { @for it in &page.items { (render(it)) } } }
            (pager.links(page.total))
            (Heading::section("Memberships"))
        }
    })
}

fn row(visitor: &Visitor, name: &str, it: &MemberInvitation, controls: &Markup) -> Markup {
    html! {
        li.row {
            div.grow {
                strong.wrap { (name) }
                div.meta {
                    span { "Invited by " (it.inviter) " " (relative_time(visitor, it.created)) }
                    span { "Expires " (relative_time(visitor, it.expires)) }
                    @if !it.teams.is_empty() { span { "Teams: " (it.teams.join(", ")) } }
                }
            }
            (actions(html! { (badge(Tone::Info, it.role.as_str())) (controls) }))
        }
    }
}

/// `POST /user/settings/organization/accept`.
async fn accept(
    visitor: Visitor,
    CurrentUser(user): CurrentUser,
    CsrfForm(form): CsrfForm<InvitationForm>,
) -> Redirect {
    let organizations = &visitor.state().forge.organizations;
    match organizations.accept_invitation(&user, form.id).await {
        Ok(it) => {
            redirect(memberships::PATH).success(format!("You have joined {}.", it.organization))
        }
        Err(error) => redirect(memberships::PATH).error(public_message(&error)),
    }
}

/// `POST /user/settings/organization/decline`.
async fn decline(
    visitor: Visitor,
    CurrentUser(user): CurrentUser,
    CsrfForm(form): CsrfForm<InvitationForm>,
) -> Redirect {
    let organizations = &visitor.state().forge.organizations;
    let result = organizations.decline_invitation(&user, form.id).await;
    report(
        memberships::PATH,
        result,
        "You declined the invitation.".to_owned(),
    )
}

/// `POST /org/{org}/members/cancel-invitation`.
async fn cancel(
    visitor: Visitor,
    _: CurrentUser,
    org: Org<Owners>,
    CsrfForm(form): CsrfForm<InvitationForm>,
) -> Redirect {
    let organizations = &visitor.state().forge.organizations;
    let result = organizations.cancel_invitation(org.owner.id, form.id).await;
    let path = format!("/org/{}/members", org.owner.name);
    report(&path, result, "The invitation was cancelled.".to_owned())
}
