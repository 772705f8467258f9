//! The people of an organisation.

use axum::response::{IntoResponse, Response};
use domain::automations::Place;
use domain::organizations::{Admission, Member, Role};
use domain::permissions::Audience;
use domain::{Namespace, User};
use frontend_core::permission::{Anyone, Org, Owners};
use frontend_ui::components::{Button, EmptyState, Pager, Tone, account_row, badge};
use frontend_ui::error::PageError;
use frontend_ui::form::{CsrfForm, Errors, Field, Form};
use frontend_ui::icons;
use frontend_ui::layout::Page;
use frontend_ui::redirect::{Redirect, redirect, redirect_back};
use frontend_ui::visitor::{CurrentUser, Visitor};
use http::StatusCode;
use maud::{Markup, html};
use serde::Deserialize;

use crate::automations::pages::Dependents;
use crate::pages::components::{
    NameForm, actions, add_form, form_errors, level_form, remove_button, report, unknown_user,
    user_field, with_status,
};
use crate::pages::invitations;
use crate::rules::{admission, find_candidate};

const ROLES: [(&str, &str); 3] = [
    ("member", "Member"),
    ("owner", "Owner"),
    ("billing", "Billing"),
];

#[derive(Debug, Deserialize)]
pub(super) struct VisibilityForm {
    name: String,
    public: bool,
}

fn path(org: &Namespace) -> String {
    format!("/org/{}/members", org.owner.name)
}

/// `GET /org/{org}/members`.
pub(super) async fn show(visitor: Visitor, org: Org<Anyone>) -> Result<Response, PageError> {
    page(&visitor, &org, &NameForm::default(), &Errors::new()).await
}

async fn page(
    visitor: &Visitor,
    org: &Namespace,
    form: &NameForm,
    errors: &Errors,
) -> Result<Response, PageError> {
    let (viewer, pager) = (&visitor.viewer, Pager::new(visitor));
    let members = visitor
        .state()
        .forge
        .organizations
        .members(viewer, org, pager.slice())
        .await?;
    let mut dependents = Dependents::default();
    if org.includes(viewer, Audience::Owners) {
        let users = Vec::from_iter(members.items.iter().map(|it| it.user.id));
        let root = format!("/org/{}", org.owner.name);
        dependents = Dependents::load(visitor, Place::Owner(org.owner.id), &root, &users).await?;
    }
    let organizations = &visitor.state().forge.organizations;
    let label = match visitor.user() {
        Some(user) if organizations.needs_invitation(user).await? => "Invite member",
        _ => "Add member",
    };
    let invitations = invitations::sent(visitor, org).await?;
    let content = html! {
        @if org.includes(viewer, Audience::Owners) {
            @let role = Field::select("level", "Role", ROLES).value(&form.level);
            (add_form(Form::post(visitor, path(org)).errors(errors).field(user_field(form)).field(role), label))
        }
        (invitations)
        div.card {
            @if members.items.is_empty() {
                (EmptyState::new(icons::LuUser, "No public members", "Members can make their membership public on this page."))
            } @else {
                ul.list {
                    @for member in &members.items { (account_row(&(&member.user).into(), controls(visitor, org, member, &dependents))) }
                }
            }
        }
        (pager.links(members.total))
    };
    let title = &format!("People of {}", org.owner.name);
    Ok(with_status(
        errors,
        Page { title, content }
            .in_owner(visitor, &org.owner)
            .await?,
    ))
}

fn controls(
    visitor: &Visitor,
    org: &Namespace,
    member: &Member,
    dependents: &Dependents,
) -> Markup {
    let (path, name) = (path(org), &member.user.name);
    let is_self = visitor.user().is_some_and(|user| user.id == member.user.id);
    if !org.includes(&visitor.viewer, Audience::Members) {
        return html! {};
    }
    let is_owner = org.includes(&visitor.viewer, Audience::Owners);
    let consequence = "They leave all teams and lose their access to the organisation’s repositories and packages.";
    actions(html! {
        @if !member.user.is_active { (badge(Tone::Warning, "disabled")) }
        @if is_self || (is_owner && member.is_public) {
            (visibility_button(visitor, &org.owner.name, member))
        } @else {
            (badge(Tone::Neutral, if member.is_public { "public" } else { "concealed" }))
        }
        @if is_owner {
            (level_form(visitor, &path, name, &ROLES, member.role.as_str()))
            (remove_button(visitor, format!("{path}/remove"), name, dependents.explain(&member.user, consequence)))
        } @else {
            (badge(Tone::Info, member.role.as_str()))
        }
    })
}

/// Renders the button that makes a membership public or conceals it.
pub(super) fn visibility_button(visitor: &Visitor, org: &str, member: &Member) -> Markup {
    let (label, icon) = match member.is_public {
        true => ("Conceal", icons::LuEyeOff),
        false => ("Make public", icons::LuEye),
    };
    let description = format!("{label}: the membership of {} in {org}", member.user.name);
    Form::post(visitor, format!("/org/{org}/members/visibility"))
        .hidden("name", &member.user.name)
        .hidden("public", !member.is_public)
        .inline(
            Button::submit(label)
                .small()
                .icon(icon)
                .aria_label(description),
        )
}

/// `POST /org/{org}/members`: adds or invites a member, or changes the role.
pub(super) async fn set_role(
    visitor: Visitor,
    CurrentUser(caller): CurrentUser,
    org: Org<Owners>,
    CsrfForm(form): CsrfForm<NameForm>,
) -> Result<Response, PageError> {
    let state = visitor.state();
    let user = find_candidate(state, &visitor.viewer, &org.owner, &form.name).await?;
    let errors = match (user, Role::parse(&form.level)) {
        (None, _) => unknown_user(),
        (_, None) => Errors::of("level", "choose a role"),
        (Some(user), Some(role)) => {
            let request = Admission {
                role: Some(role),
                ..admission(state, &org.owner, &user, &caller)
            };
            let organizations = &state.forge.organizations;
            let admit = async {
                if !form.change {
                    organizations.require_newcomer(request).await?;
                }
                organizations.admit(request).await
            };
            match admit.await {
                Ok(invitation) => {
                    let message = match invitation {
                        Some(_) => invitations::invited_message(&user),
                        None => format!("{} now has the {} role.", user.name, role.as_str()),
                    };
                    return Ok(redirect(path(&org)).success(message).into_response());
                }
                Err(error) => form_errors(&error, ""),
            }
        }
    };
    page(&visitor, &org, &form, &errors).await
}

async fn find_user(visitor: &Visitor, org: &Namespace, name: &str) -> Result<User, PageError> {
    let found = find_candidate(visitor.state(), &visitor.viewer, &org.owner, name).await?;
    found.ok_or_else(PageError::not_found)
}

/// `POST /org/{org}/members/remove`.
pub(super) async fn remove(
    visitor: Visitor,
    CurrentUser(current): CurrentUser,
    org: Org<Owners>,
    CsrfForm(form): CsrfForm<NameForm>,
) -> Result<Redirect, PageError> {
    let user = find_user(&visitor, &org, &form.name).await?;
    let result = visitor
        .state()
        .forge
        .organizations
        .remove_member(&org.owner, &user)
        .await;
    // An owner who has left may no longer see the organisation.
    let next = match result.is_ok() && user.id == current.id {
        true => super::memberships::PATH.to_owned(),
        false => path(&org),
    };
    Ok(report(
        &next,
        result,
        format!("{} was removed from {}.", user.name, org.owner.name),
    ))
}

/// `POST /org/{org}/members/visibility`.
pub(super) async fn set_visibility(
    visitor: Visitor,
    CurrentUser(current): CurrentUser,
    org: Org<Anyone>,
    CsrfForm(form): CsrfForm<VisibilityForm>,
) -> Result<Redirect, PageError> {
    let may_conceal = !form.public && org.includes(&visitor.viewer, Audience::Owners);
    if !may_conceal && !current.name.eq_ignore_ascii_case(&form.name) {
        return Err(PageError::new(
            StatusCode::FORBIDDEN,
            "You may not change this membership.",
        ));
    }
    let user = find_user(&visitor, &org, &form.name).await?;
    visitor
        .state()
        .forge
        .organizations
        .set_public(&org.owner, &user, form.public)
        .await?;
    let message = match form.public {
        true => "The membership is now public.",
        false => "The membership is now concealed.",
    };
    Ok(redirect_back(&visitor, path(&org)).success(message))
}
