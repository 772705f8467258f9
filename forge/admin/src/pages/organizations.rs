use std::collections::HashMap;

use axum::response::Response;
use domain::AccountId;
use domain::accounts::Visibility;
use domain::organizations::OrganizationFilter;
use domain::site_policy::SitePolicy;
use frontend_ui::components::{
    Avatar, Button, EmptyState, Heading, Pager, Tone, badge, date, search_form,
};
use frontend_ui::error::PageError;
use frontend_ui::form::{CsrfForm, Field, Form};
use frontend_ui::format::{number, plural};
use frontend_ui::icons;
use frontend_ui::layout::Page;
use frontend_ui::redirect::{Redirect, redirect};
use frontend_ui::visitor::{AdminUser, Visitor};
use maud::{Markup, html};
use platform_db::{Db, DbError, SqlBuilder, sql};
use serde::Deserialize;

use super::search_text;
use crate::quotas::page::limits_path;

pub(super) const POLICY: &str = "/-/admin/membership-policy";

#[derive(Deserialize)]
pub(super) struct PolicyForm {
    require_invitations: Option<String>,
}

/// Counts the rows of `table` per account in `column`.
pub(super) async fn count_by(
    db: &Db,
    (table, column): (&str, &str),
    accounts: &[AccountId],
) -> Result<HashMap<AccountId, u64>, DbError> {
    let select = SqlBuilder::new(sql!(format!("SELECT {column}, count(*) FROM {table}")))
        .push_in(&format!("WHERE {column}"), accounts)
        .push(sql!(format!("GROUP BY {column}")))
        .build();
    Ok(db
        .fetch_all::<(AccountId, u64)>(select)
        .await?
        .into_iter()
        .collect())
}

pub(super) async fn list(_: AdminUser, visitor: Visitor) -> Result<Response, PageError> {
    let (forge, pager, text) = (
        &visitor.state().forge,
        Pager::new(&visitor),
        search_text(&visitor),
    );
    let filter = OrganizationFilter {
        text: &text,
        member: None,
    };
    let page = forge
        .organizations
        .list(&visitor.viewer, &filter, pager.slice())
        .await?;
    let ids: Vec<_> = page
        .items
        .iter()
        .map(|organization| organization.owner.id)
        .collect();
    let members = count_by(&forge.db, ("organization_members", "organization_id"), &ids).await?;
    let repositories = count_by(&forge.db, ("repositories", "owner_id"), &ids).await?;
    let owned = with_owner(&forge.db, &ids).await?;
    let policy = policy_form(&visitor).await?;
    let content = html! {
        (Heading::page("Organisations").description(plural(page.total, "organisation", "organisations"))
            .action(Button::link("New organisation", "/org/create").icon(icons::LuPlus).primary()))
        div.tools { (search_form(&visitor, "Search organisations")) }
        @if page.items.is_empty() {
            (EmptyState::new(icons::LuBuilding2, "No organisations found", "An organisation lets a team share repositories and packages."))
        } @else {
            div.card.scroll { table.data {
                thead { tr {
                    th { "Organisation" } th.number.optional { "Members" } th.number.optional { "Repositories" } th.optional { "Created" }
                    th { span.visually-hidden { "Actions" } }
                } }
                tbody {
                    @for owner in page.items.iter().map(|organization| &organization.owner) {
                        @let count = |counts: &HashMap<AccountId, u64>| number(counts.get(&owner.id).copied().unwrap_or(0));
                        tr {
                            td { div.row {
                                (Avatar::from(owner)) a.name href={ "/" (owner.name) } { (owner.name) }
                                @if owner.visibility != Visibility::Public { (badge(Tone::Neutral, owner.visibility.as_str())) }
                                @if !owned.contains(&owner.id) { (badge(Tone::Warning, "no active owner")) }
                            } }
                            td.number.optional { (count(&members)) }
                            td.number.optional { a href={ "/-/admin/repos?owner=" (owner.name) } { (count(&repositories)) } }
                            td.optional.faint { (date(owner.created)) }
                            td.number {
                                (Button::link("Quotas", limits_path(&owner.name)).small()) " "
                                (Button::link("Settings", format!("/org/{}/settings", owner.name)).small())
                            }
                        }
                    }
                }
            } }
        }
        (pager.links(page.total))
        (policy)
    };
    Ok(Page {
        title: "Organisations",
        content,
    }
    .in_administration(&visitor))
}

/// Returns those of the organisations that have an owner who can sign in.
async fn with_owner(db: &Db, organizations: &[AccountId]) -> Result<Vec<AccountId>, DbError> {
    let owned = "SELECT DISTINCT m.organization_id FROM organization_members m \
         JOIN users u ON u.id = m.account_id WHERE m.role = 'owner' AND u.is_active = 1 AND u.service_of IS NULL";
    let query = SqlBuilder::new(sql!(owned))
        .push_in("AND m.organization_id", organizations)
        .build();
    db.fetch_all(query).await
}

async fn policy_form(visitor: &Visitor) -> Result<Markup, DbError> {
    let is_on = SitePolicy::RequireInvitations
        .is_on(&visitor.state().forge.db)
        .await?;
    let hint = "A user whom an owner adds joins only after accepting. Site administrators, single \
                sign-on and SCIM always add members directly.";
    let field = Field::checkbox("require_invitations", "Require invitations", is_on).hint(hint);
    Ok(html! {
        (Heading::section("Joining organisations"))
        (Form::post(visitor, POLICY).edit_on("/-/admin/orgs").field(field).submit("Save"))
    })
}

pub(super) async fn set_policy(
    _: AdminUser,
    visitor: Visitor,
    CsrfForm(form): CsrfForm<PolicyForm>,
) -> Result<Redirect, PageError> {
    let is_on = form.require_invitations.is_some();
    SitePolicy::RequireInvitations
        .set(&visitor.state().forge.db, is_on)
        .await?;
    Ok(redirect("/-/admin/orgs").success("The policy was saved."))
}
