//! The signed-in user's organisations.

use axum::response::Response;
use domain::organizations::{OrganizationFilter, Role};
use frontend_core::permission::{Anyone, Org};
use frontend_ui::components::{Button, EmptyState, Heading, Pager, Tone, account_row, badge};
use frontend_ui::error::PageError;
use frontend_ui::form::{Confirm, CsrfForm};
use frontend_ui::icons;
use frontend_ui::layout::Page;
use frontend_ui::redirect::Redirect;
use frontend_ui::visitor::{CurrentUser, Visitor};
use maud::html;

use crate::pages::components::{actions, report};
use crate::pages::invitations;
use crate::pages::members::visibility_button;

pub(super) const PATH: &str = "/user/settings/organization";

/// `GET /user/settings/organization`.
pub(super) async fn show(
    visitor: Visitor,
    CurrentUser(user): CurrentUser,
) -> Result<Response, PageError> {
    let (organizations, pager) = (&visitor.state().forge.organizations, Pager::new(&visitor));
    let filter = OrganizationFilter {
        member: Some(user.id),
        text: "",
    };
    let page = organizations
        .list(&visitor.viewer, &filter, pager.slice())
        .await?;
    let ids = Vec::from_iter(page.items.iter().map(|it| it.owner.id));
    let members = organizations.memberships_among(&ids, &user).await?;
    let mut rows = Vec::new();
    for organization in &page.items {
        let Some(member) = members.get(&organization.owner.id) else {
            continue;
        };
        let name = &organization.owner.name;
        let leave = Confirm::new(&visitor, format!("/org/{name}/leave"), "Leave")
            .title(format!("Leave {name}?"))
            .message("You lose your access to its repositories and packages. Only an owner can add you again.")
            .trigger(Button::plain("Leave").danger().small().aria_label(format!("Leave {name}")));
        let controls = html! {
            (badge(Tone::Info, member.role.as_str()))
            (visibility_button(&visitor, name, member))
            @if member.role == Role::Owner {
                (Button::link("Settings", format!("/org/{name}/settings")).small().aria_label(format!("Settings of {name}")))
            }
            (leave)
        };
        rows.push(account_row(&organization.owner, actions(controls)));
    }
    let invitations = invitations::received(&visitor, &user).await?;
    let title = "Organisations";
    let content = html! {
        (Heading::page(title).action(Button::link("New organisation", "/org/create").icon(icons::LuPlus).primary()))
        (invitations)
        div.card {
            @if rows.is_empty() {
                (EmptyState::new(icons::LuBuilding2, "You are in no organisation", "Create one to share repositories with teams, or ask an owner to add you."))
            } @else {
                ul.list { @for row in rows { (row) } }
            }
        }
        (pager.links(page.total))
    };
    Ok(Page { title, content }.in_user_settings(&visitor))
}

/// `POST /org/{org}/leave`.
pub(super) async fn leave(
    visitor: Visitor,
    CurrentUser(user): CurrentUser,
    org: Org<Anyone>,
    _: CsrfForm,
) -> Redirect {
    let result = visitor
        .state()
        .forge
        .organizations
        .remove_member(&org.owner, &user)
        .await;
    report(PATH, result, format!("You left {}.", org.owner.name))
}
