//! The pages of the audit log: the site's, an organisation's and a user's.

use std::sync::Arc;

use axum::Router;
use axum::response::{IntoResponse, Response};
use domain::audit::{AuditLog, Entry, EntryPage, Scope};
use frontend_core::AppState;
use frontend_core::api::{ApiError, Query};
use frontend_core::permission::{Org, Owners};
use frontend_core::routing::get;
use frontend_ui::components::{
    Button, EmptyState, Heading, Link, Menu, icon, relative_time, search_form,
};
use frontend_ui::error::PageError;
use frontend_ui::form::{Errors, Field};
use frontend_ui::format::encode_query;
use frontend_ui::icons;
use frontend_ui::layout::Page;
use frontend_ui::visitor::{AdminUser, CurrentUser, Visitor};
use maud::{Markup, html};

use super::export::{self, FormatQuery};
use super::query::{AuditQuery, QueryError, parse_cursor};
use crate::limits::AUDIT_PAGE;

pub(crate) fn routes() -> Router<Arc<AppState>> {
    Router::new()
        .route("/-/admin/audit", get(site))
        .route("/-/admin/audit/export", get(export_site))
        .route("/org/{org}/settings/audit", get(organization))
        .route("/org/{org}/settings/audit/export", get(export_organization))
        .route("/user/settings/audit", get(user))
        .route("/user/settings/audit/export", get(export_user))
}

async fn site(
    _: AdminUser,
    visitor: Visitor,
    Query(query): Query<AuditQuery>,
) -> Result<Response, PageError> {
    show(&visitor, Scope::Site, &query, |page| {
        page.in_administration(&visitor)
    })
    .await
}

async fn organization(
    _: CurrentUser,
    org: Org<Owners>,
    visitor: Visitor,
    Query(query): Query<AuditQuery>,
) -> Result<Response, PageError> {
    let scope = Scope::Organization(org.owner.id);
    show(&visitor, scope, &query, |page| {
        page.in_organization_settings(&visitor, &org)
    })
    .await
}

async fn user(
    CurrentUser(user): CurrentUser,
    visitor: Visitor,
    Query(query): Query<AuditQuery>,
) -> Result<Response, PageError> {
    show(&visitor, Scope::User(user.id), &query, |page| {
        page.in_user_settings(&visitor)
    })
    .await
}

async fn export_site(
    _: AdminUser,
    visitor: Visitor,
    Query(query): Query<AuditQuery>,
    Query(format): Query<FormatQuery>,
) -> Result<Response, ApiError> {
    export::respond(
        visitor.state(),
        &visitor.viewer,
        (Scope::Site, "site"),
        &query,
        format,
    )
    .await
}

async fn export_organization(
    _: CurrentUser,
    org: Org<Owners>,
    visitor: Visitor,
    Query(query): Query<AuditQuery>,
    Query(format): Query<FormatQuery>,
) -> Result<Response, ApiError> {
    let log = (Scope::Organization(org.owner.id), org.owner.name.as_str());
    export::respond(visitor.state(), &visitor.viewer, log, &query, format).await
}

async fn export_user(
    CurrentUser(user): CurrentUser,
    visitor: Visitor,
    Query(query): Query<AuditQuery>,
    Query(format): Query<FormatQuery>,
) -> Result<Response, ApiError> {
    let log = (Scope::User(user.id), user.name.as_str());
    export::respond(visitor.state(), &visitor.viewer, log, &query, format).await
}

async fn search(
    visitor: &Visitor,
    scope: Scope,
    query: &AuditQuery,
) -> Result<EntryPage, QueryError> {
    let cursor = parse_cursor(visitor.query("page").as_deref())?;
    let filter = query.resolve(visitor.state(), &visitor.viewer).await?;
    let found = AuditLog(&visitor.state().forge.db).search(scope, &filter, cursor, AUDIT_PAGE);
    found.await.map_err(QueryError::Db)
}

async fn show(
    visitor: &Visitor,
    scope: Scope,
    query: &AuditQuery,
    frame: impl FnOnce(Page<'_>) -> Response,
) -> Result<Response, PageError> {
    let (found, errors) = match search(visitor, scope, query).await {
        Ok(found) => (Some(found), Errors::new()),
        Err(QueryError::Invalid("cursor", _)) => return Err(PageError::not_found()),
        Err(QueryError::Invalid(name, rule)) => (None, Errors::of(name, rule)),
        Err(QueryError::Db(error)) => return Err(error.into()),
    };
    let actions = match scope {
        Scope::Site => AuditLog(&visitor.state().forge.db).actions().await?,
        Scope::Organization(_) | Scope::User(_) => Vec::new(),
    };
    let (title, description) = match scope {
        Scope::Site => (
            "Audit log",
            "Sign-ins and changes on the whole site. Events cannot be changed or deleted.",
        ),
        Scope::Organization(_) => (
            "Audit log",
            "Changes to this organisation, its teams, repositories and packages.",
        ),
        Scope::User(_) => (
            "Security log",
            "Sign-ins and changes to your account, and what you changed elsewhere.",
        ),
    };
    let (path, conditions) = (visitor.path(), query.encode());
    let formats = [("CSV", "csv"), ("JSON lines", "jsonl")].map(|(label, format)| {
        Link::new(label, format!("{path}/export?format={format}&{conditions}"))
    });
    let export = Menu::new(html! { (icon(icons::LuDownload)) "Export" })
        .right()
        .links(formats);
    let content = html! {
        (Heading::page(title).description(description).action(export))
        div.tools { (search_form(visitor, "Search the log")) }
        (filters(visitor, scope, query, &errors, actions))
        @if let Some(found) = found { (results(visitor, &found, &conditions)) }
    };
    Ok((errors.status(), frame(Page { title, content })).into_response())
}

fn filters(
    visitor: &Visitor,
    scope: Scope,
    query: &AuditQuery,
    errors: &Errors,
    actions: Vec<String>,
) -> Markup {
    let [text, action, actor, owner, repository, since, until] = query.pairs().map(|pair| pair.1);
    let fill = |field: Field, value: Option<&str>| field.values(value).errors(errors);
    let is_used = [action, actor, owner, repository, since, until]
        .iter()
        .any(Option::is_some);
    html! {
        div.card {
            details open[is_used] {
                summary { "Filters" }
                form.inside.admin-filters method="get" {
                    @if let Some(text) = text { input type="hidden" name="q" value=(text); }
                    (fill(Field::text("action", "Action").placeholder("git.push, or -git for all others").suggestions(actions), action))
                    (fill(Field::text("actor", "Actor"), actor))
                    @if scope == Scope::Site || owner.is_some() { (fill(Field::text("owner", "User or organisation"), owner)) }
                    (fill(Field::text("repository", "Repository").placeholder("owner/name"), repository))
                    (fill(Field::input("date", "since", "From (UTC)"), since))
                    (fill(Field::input("date", "until", "To (UTC)"), until))
                    div.row { (Button::submit("Apply").primary()) (Button::link("Clear", visitor.path())) }
                }
            }
        }
    }
}

fn results(visitor: &Visitor, found: &EntryPage, conditions: &str) -> Markup {
    let newest = format!("{}?{conditions}", visitor.path());
    let is_first_page = visitor.query("page").is_none();
    html! {
        @if !found.entries.is_empty() {
            (event_list(visitor, &found.entries, visitor.path()))
        } @else if found.next.is_some() {
            (EmptyState::new(icons::LuSearch, "No match among these events", "Continue with older events, or narrow the search by action, actor or time."))
        } @else if conditions.is_empty() && is_first_page {
            (EmptyState::new(icons::LuScrollText, "No events yet", "Changes to permissions, keys, repositories and packages will appear here."))
        } @else {
            (EmptyState::new(icons::LuSearch, "No matching events", "Try fewer filters or a longer time range."))
        }
        @if found.next.is_some() || !is_first_page {
            nav.pager aria-label="Pages" {
                @if !is_first_page { a href=(newest) { "Newest" } }
                @if let Some(next) = found.next {
                    a rel="next" href={ (newest) "&page=" (next) } { "Older" (icon(icons::LuChevronRight)) }
                }
            }
        }
    }
}

/// Renders events, with links that filter the log at `path`.
pub(crate) fn event_list(visitor: &Visitor, entries: &[Entry], path: &str) -> Markup {
    let filter = |name: &str, value: &str| format!("{path}?{name}={}", encode_query(value));
    html! {
        div.card { ul.list {
            @for entry in entries {
                li.admin-event {
                    div.row {
                        a href=(filter("action", &entry.action)) { code { (entry.action) } }
                        span.grow { (entry.target) }
                        span.faint.small { (relative_time(visitor, entry.created)) }
                    }
                    div.meta {
                        span {
                            (icon(icons::LuUser))
                            @if !entry.actor_name.is_empty() {
                                a href=(filter("actor", &entry.actor_name)) { (entry.actor_name) }
                            } @else if entry.address.is_empty() { "the server" } @else { "anonymous" }
                        }
                        @if !entry.sudo_by.is_empty() { span { "sudo by " (entry.sudo_by) } }
                        @if !entry.address.is_empty() { span { (icon(icons::LuGlobe)) (entry.address) } }
                        @for (name, value) in entry.details.iter().filter(|(_, value)| !value.is_empty()) {
                            span { (name) ": " (value) }
                        }
                    }
                }
            }
        } }
    }
}
