//! The pages that show an account's storage, and the administrator's form for its limits.

use std::sync::Arc;

use axum::Router;
use axum::extract::Path;
use axum::response::{IntoResponse, Response};
use domain::Slice;
use domain::accounts::Owner;
use domain::permissions::Audience;
use domain::quotas::{Limit, Quota, QuotaKind};
use frontend_core::AppState;
use frontend_core::permission::{Billing, Org};
use frontend_core::routing::{get, post};
use frontend_ui::components::{Alert, Button, Heading, Stat, meter, relative_time};
use frontend_ui::error::PageError;
use frontend_ui::form::{CsrfForm, Errors, Field, Form};
use frontend_ui::format::byte_size;
use frontend_ui::layout::Page;
use frontend_ui::redirect::redirect;
use frontend_ui::visitor::{AdminUser, CurrentUser, Visitor};
use frontend_ui::{Icon, icons};
use maud::{Markup, html};
use serde::Deserialize;

use super::parse_limit;
use crate::pages::repositories;
use crate::storage::archives;

const LARGEST: Slice = Slice {
    limit: 10,
    offset: 0,
};

pub(crate) fn routes() -> Router<Arc<AppState>> {
    Router::new()
        .route("/user/settings/usage", get(of_user))
        .route("/org/{org}/settings/usage", get(of_organization))
        .route(
            "/-/admin/storage/{name}",
            get(show_limits).merge(post(save_limits)),
        )
}

/// Returns the address of the administrator's page for an account's limits.
pub(crate) fn limits_path(name: &str) -> String {
    format!("/-/admin/storage/{name}")
}

fn describe(kind: QuotaKind) -> (&'static str, Icon) {
    match kind {
        QuotaKind::Git => ("Git", icons::LuGitBranch),
        QuotaKind::Lfs => ("Git LFS", icons::LuFileBox),
        QuotaKind::Packages => ("Packages and assets", icons::LuPackage),
    }
}

/// Renders one tile per quota, and a warning if one is used up.
pub(crate) fn tiles(visitor: &Visitor, quotas: &[Quota]) -> Markup {
    let is_full = |quota: &Quota| quota.limit.is_some_and(|limit| quota.used >= Some(limit));
    html! {
        @if quotas.iter().any(is_full) {
            (Alert::warning("A quota is used up, so uploads of that kind are refused. Delete something, or ask an administrator to raise the quota."))
        }
        div.grid {
            @for quota in quotas {
                @let (label, icon) = describe(quota.kind);
                @let used = quota.used.map_or_else(|| "Being measured".to_owned(), byte_size);
                (Stat::new(label, used).icon(icon).note(html! {
                    @match (quota.used, quota.limit) {
                        (Some(used), Some(limit)) => { (meter(label, used, limit)) "of " (byte_size(limit)) }
                        (None, Some(limit)) => { "The limit is " (byte_size(limit)) }
                        (_, None) => { "No limit" }
                    }
                    @if let Some(time) = quota.measured { " · measured " (relative_time(visitor, time)) }
                    @if quota.used.is_none() { " · reload in a minute" }
                }))
            }
        }
    }
}

/// Returns whether a usage was added up for this request, and not in the background.
fn is_current(quota: &Quota) -> bool {
    quota.used.is_some() && quota.measured.is_none()
}

/// Renders the tiles, and the largest repositories if the visitor may see all of them.
async fn usage(
    visitor: &Visitor,
    owner: &Owner,
    sees_all: bool,
) -> Result<Page<'static>, PageError> {
    let quotas = &visitor.state().forge.quotas;
    let usage = quotas.of(owner.id).await?;
    let largest = match sees_all {
        true => {
            quotas
                .list_repositories("", Some(owner.id), true, LARGEST)
                .await?
                .items
        }
        false => Vec::new(),
    };
    let is_small = usage.iter().all(is_current);
    let archives = match is_small {
        true => Some(archives::of_owner(visitor, owner).await),
        false => None,
    };
    let description = match is_small {
        true => "Deleted repositories and packages stop counting at once.",
        false => {
            "Deleted repositories stop counting at once. This account has so many packages that \
             they are measured in the background."
        }
    };
    let content = html! {
        (Heading::page("Storage").description(description))
        (tiles(visitor, &usage))
        @if let Some(archives) = archives { (archives) }
        @if sees_all {
            p { (Button::link("Storage by package", format!("/{}/-/package-storage", owner.name)).icon(icons::LuPackage)) }
        }
        @if !largest.is_empty() {
            (Heading::section("Largest repositories"))
            (repositories::table(visitor, &largest))
        }
    };
    Ok(Page {
        title: "Storage",
        content,
    })
}

async fn of_user(CurrentUser(user): CurrentUser, visitor: Visitor) -> Result<Response, PageError> {
    Ok(usage(&visitor, &(&user).into(), true)
        .await?
        .in_user_settings(&visitor))
}

async fn of_organization(
    _: CurrentUser,
    org: Org<Billing>,
    visitor: Visitor,
) -> Result<Response, PageError> {
    let sees_all = org.includes(&visitor.viewer, Audience::Owners);
    Ok(usage(&visitor, &org.owner, sees_all)
        .await?
        .in_organization_settings(&visitor, &org))
}

#[derive(Deserialize)]
struct LimitsForm {
    git: String,
    lfs: String,
    packages: String,
}

/// Writes a limit so that it is parsed back unchanged.
fn format_limit(limit: Limit) -> String {
    const UNITS: [(u64, &str); 7] = [
        (1 << 40, "TiB"),
        (1_000_000_000_000, "TB"),
        (1 << 30, "GiB"),
        (1_000_000_000, "GB"),
        (1 << 20, "MiB"),
        (1_000_000, "MB"),
        (1 << 10, "KiB"),
    ];
    match limit {
        Limit::Default => String::new(),
        Limit::Unlimited => limit.to_string(),
        Limit::Bytes(bytes) => (UNITS
            .iter()
            .find(|(unit, _)| bytes >= *unit && bytes % unit == 0))
        .map_or(bytes.to_string(), |(unit, name)| {
            format!("{} {name}", bytes / unit)
        }),
    }
}

async fn find_owner(visitor: &Visitor, name: &str) -> Result<Owner, PageError> {
    let found = visitor
        .state()
        .forge
        .organizations
        .namespace(&visitor.viewer, name)
        .await?;
    Ok(found.ok_or_else(PageError::not_found)?.owner)
}

async fn show_limits(
    _: AdminUser,
    visitor: Visitor,
    Path(name): Path<String>,
) -> Result<Response, PageError> {
    limits_page(
        &visitor,
        &find_owner(&visitor, &name).await?,
        None,
        &Errors::new(),
    )
    .await
}

async fn save_limits(
    _: AdminUser,
    visitor: Visitor,
    Path(name): Path<String>,
    CsrfForm(form): CsrfForm<LimitsForm>,
) -> Result<Response, PageError> {
    let owner = find_owner(&visitor, &name).await?;
    let texts = [form.git, form.lfs, form.packages];
    let (mut limits, mut errors) = (Vec::new(), Errors::new());
    for (kind, text) in QuotaKind::ALL.into_iter().zip(&texts) {
        match parse_limit(text) {
            Ok(limit) => limits.push((kind, limit)),
            Err(rule) => errors.add(kind.as_str(), rule),
        }
    }
    if !errors.is_empty() {
        return limits_page(&visitor, &owner, Some(texts), &errors).await;
    }
    visitor
        .state()
        .forge
        .quotas
        .set_limits(&owner, &limits)
        .await?;
    Ok(redirect(limits_path(&owner.name))
        .success("The quotas were saved.")
        .into_response())
}

async fn limits_page(
    visitor: &Visitor,
    owner: &Owner,
    submitted: Option<[String; 3]>,
    errors: &Errors,
) -> Result<Response, PageError> {
    let state = visitor.state();
    let quotas = state.forge.quotas.of(owner.id).await?;
    let archives = match quotas.iter().all(is_current) {
        true => Some(archives::section(visitor, Some(owner)).await),
        false => None,
    };
    let texts = submitted.unwrap_or_else(|| quotas.map(|quota| format_limit(quota.setting)));
    let mut form = Form::post(visitor, limits_path(&owner.name))
        .edit()
        .errors(errors);
    for (kind, text) in QuotaKind::ALL.into_iter().zip(texts) {
        let default = state
            .config
            .quotas
            .of(kind)
            .map_or("unlimited".to_owned(), byte_size);
        let field = Field::text(kind.as_str(), describe(kind).0).value(text);
        form = form.field(field.placeholder(format!("Default: {default}")));
    }
    let title = format!("Storage of {}", owner.name);
    let repositories = format!("/-/admin/repos?sort=size&owner={}", owner.name);
    let content = html! {
        (Heading::page(&title).action(Button::link("Repositories", repositories)))
        (tiles(visitor, &quotas))
        @if let Some(archives) = archives { (archives) }
        (Heading::section("Quotas").description("Write a size such as 500 MB or 20 GiB, or “unlimited”. An empty field uses the default. Data above a new quota stays."))
        (form.submit("Save quotas"))
    };
    let page = Page {
        title: &title,
        content,
    };
    Ok((errors.status(), page.in_administration(visitor)).into_response())
}
