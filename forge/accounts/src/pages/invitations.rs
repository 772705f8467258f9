//! Managing invitations, for the site and for an organisation.

use std::sync::Arc;

use axum::Extension;
use axum::extract::FromRequestParts;
use axum::response::{IntoResponse, Response};
use domain::accounts::{Invitation, InvitationId, LinkSecret, NewInvitation};
use domain::limits::INVITATION_LIFE;
use domain::{AccountId, Namespace, User};
use frontend_core::AppState;
use frontend_core::api::ApiError;
use frontend_core::permission::{Org, Owners};
use frontend_ui::components::{
    Alert, Button, EmptyState, Heading, Pager, copy_field, relative_time,
};
use frontend_ui::error::PageError;
use frontend_ui::form::{Confirm, CsrfForm, Errors, Form};
use frontend_ui::icons;
use frontend_ui::layout::Page;
use frontend_ui::redirect::{Redirect, redirect};
use frontend_ui::visitor::{AdminUser, CurrentUser, Visitor};
use http::request::Parts;
use maud::{Markup, html};
use serde::Deserialize;

use crate::mail;
use crate::pages::emails::EmailForm;
use crate::pages::fields::email_field;
use crate::pages::paths::{INVITATION, SITE_INVITATIONS};
use crate::rate_limit::RateLimits;

/// Extracts a site administrator on the site's page, and an owner on an organisation's.
pub(super) struct Inviter {
    user: User,
    organization: Option<Namespace>,
}

#[derive(Deserialize)]
pub(super) struct RevokeForm {
    id: InvitationId,
}

impl FromRequestParts<Arc<AppState>> for Inviter {
    type Rejection = Response;

    async fn from_request_parts(
        parts: &mut Parts,
        state: &Arc<AppState>,
    ) -> Result<Self, Response> {
        if parts.uri.path().starts_with(SITE_INVITATIONS) {
            let AdminUser(user) = AdminUser::from_request_parts(parts, state).await?;
            let organization = None;
            return Ok(Self { user, organization });
        }
        let CurrentUser(user) = CurrentUser::from_request_parts(parts, state).await?;
        let org = Org::<Owners>::from_request_parts(parts, state).await;
        let organization = Some(org.map_err(IntoResponse::into_response)?.into_inner());
        Ok(Self { user, organization })
    }
}

impl Inviter {
    fn organization_id(&self) -> Option<AccountId> {
        self.organization
            .as_ref()
            .map(|namespace| namespace.owner.id)
    }

    fn path(&self) -> String {
        match &self.organization {
            Some(namespace) => format!("/org/{}/settings/invitations", namespace.owner.name),
            None => SITE_INVITATIONS.to_owned(),
        }
    }
}

pub(super) async fn show(visitor: Visitor, inviter: Inviter) -> Result<Response, PageError> {
    page(&visitor, &inviter, "", &Errors::new(), html! {}).await
}

pub(super) async fn create(
    visitor: Visitor,
    inviter: Inviter,
    Extension(limits): Extension<Arc<RateLimits>>,
    CsrfForm(form): CsrfForm<EmailForm>,
) -> Result<Response, PageError> {
    let (state, email) = (visitor.state(), form.email.trim());
    let invited = async {
        limits.mail_by(state, &inviter.user)?;
        let new = NewInvitation {
            email,
            inviter: Some(&inviter.user),
            organization: inviter
                .organization
                .as_ref()
                .map(|namespace| &namespace.owner),
            send_mail: mail::is_available(state),
        };
        Ok::<_, ApiError>(state.forge.accounts.invite(new).await?)
    };
    match invited.await {
        Ok(None) => {
            let next = redirect(inviter.path());
            Ok(next
                .success(format!("An invitation is on its way to {email}."))
                .into_response())
        }
        Ok(Some(secret)) => {
            let link = new_link(&visitor, email, &secret);
            page(&visitor, &inviter, "", &Errors::new(), link).await
        }
        Err(error) => {
            let errors = Errors::of("email", error.message()).with_status(error.status());
            page(&visitor, &inviter, email, &errors, html! {}).await
        }
    }
}

pub(super) async fn revoke(
    visitor: Visitor,
    inviter: Inviter,
    CsrfForm(form): CsrfForm<RevokeForm>,
) -> Result<Redirect, PageError> {
    let accounts = &visitor.state().forge.accounts;
    accounts
        .revoke_invitation(inviter.organization_id(), form.id)
        .await?;
    Ok(redirect(inviter.path()).success("The invitation was revoked."))
}

fn new_link(visitor: &Visitor, email: &str, secret: &LinkSecret) -> Markup {
    let link = format!(
        "{}{INVITATION}?code={}",
        visitor.base().as_str(),
        secret.reveal()
    );
    html! {
        (Alert::success(html! {
            div.stack {
                strong { "Send this link to " (email) ". It is not shown again." }
                (copy_field("Invitation link", &link))
            }
        }))
    }
}

async fn page(
    visitor: &Visitor,
    inviter: &Inviter,
    email: &str,
    errors: &Errors,
    notice: Markup,
) -> Result<Response, PageError> {
    let (state, pager, title) = (visitor.state(), Pager::new(visitor), "Invitations");
    let accounts = &state.forge.accounts;
    let open = accounts
        .invitations(inviter.organization_id(), pager.slice())
        .await?;
    let effect = match (
        &inviter.organization,
        inviter.user.is_admin || state.site().sign_up.enabled,
    ) {
        (None, _) => "creates an account",
        (Some(_), true) => "makes someone a member",
        (Some(_), false) => "makes someone who already has an account a member",
    };
    let days = INVITATION_LIFE.as_secs() / (24 * 3600);
    let hint = match state.site().mailer {
        Some(_) => "The link is sent to this address.",
        None => "Mail is not configured on this server, so you get a link to pass on.",
    };
    let form = Form::post(visitor, inviter.path()).errors(errors);
    let content = html! {
        (Heading::page(title).description(format!("An invitation {effect}. It works once, for {days} days.")))
        (notice)
        (form.field(email_field(email).autocomplete("off").hint(hint)).submit("Invite"))
        (Heading::section("Open invitations"))
        div.card {
            @if open.items.is_empty() {
                (EmptyState::new(icons::LuMailPlus, "No open invitations", "Enter an address above to invite someone."))
            } @else {
                ul.list { @for invitation in &open.items { (row(visitor, inviter, invitation)) } }
            }
        }
        (pager.links(open.total))
    };
    let page = Page { title, content };
    let page = match &inviter.organization {
        Some(namespace) => page.in_organization_settings(visitor, namespace),
        None => page.in_administration(visitor),
    };
    Ok((errors.status(), page).into_response())
}

fn row(visitor: &Visitor, inviter: &Inviter, invitation: &Invitation) -> Markup {
    let trigger = Button::plain("Revoke").small().danger();
    let revoke = Confirm::new(
        visitor,
        format!("{}/revoke", inviter.path()),
        "Revoke invitation",
    )
    .title("Revoke this invitation?")
    .message(format!("The link for {} stops working.", invitation.email))
    .trigger(trigger.aria_label(format!("Revoke the invitation for {}", invitation.email)))
    .hidden("id", invitation.id);
    html! {
        li.row {
            div.grow {
                strong.wrap { (invitation.email) }
                div.meta {
                    @if let (None, Some(name)) = (&inviter.organization, &invitation.organization) {
                        span { "To " (name) }
                    }
                    span {
                        "Invited by " (invitation.inviter.as_deref().unwrap_or_default()) " "
                        (relative_time(visitor, invitation.created))
                    }
                    span { "Expires " (relative_time(visitor, invitation.expires)) }
                }
            }
            (revoke)
        }
    }
}
