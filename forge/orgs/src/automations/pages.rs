//! The settings page of automations, and the notes on the pages that pause some.

use std::sync::Arc;

use axum::Router;
use axum::response::Response;
use domain::automations::{Automation, Filter, Pause, Place, Tally};
use domain::{AccountId, DbError, Repository, Slice, User};
use frontend_core::api::ApiError;
use frontend_core::routing::{extension, get, post};
use frontend_core::{AppState, NavigationArea, NavigationEntry};
use frontend_ui::components::{
    Button, EmptyState, Heading, Link, Pager, Tone, badge, describe_automations, issued_tokens,
    relative_time, tabs,
};
use frontend_ui::error::PageError;
use frontend_ui::form::{Confirm, CsrfForm};
use frontend_ui::format::{encode_query, plural};
use frontend_ui::icons;
use frontend_ui::layout::Page;
use frontend_ui::redirect::{Redirect, redirect_back};
use frontend_ui::visitor::{CurrentUser, Visitor};
use maud::{Markup, html};
use serde::Deserialize;

use super::{Context, Scope, ScopeKind};

const TITLE: &str = "Automations";
const SETTINGS_PATH: &str = "/settings/automations";
const USER_PATH: &str = "/user/settings/automations";
const SITE_PATH: &str = "/-/admin/automations";

/// The most automations that the page of a transfer names.
const PREVIEWED: u32 = 10;

const CAUTION: &str = "Check each destination first: the user who set it up may still control it, \
     or hold its key.";

const RESTORE_CAUTION: &str = "First make sure that the original site is off. Other systems may \
     have newer data than the backup.";

pub(crate) fn routes() -> Router<Arc<AppState>> {
    let scopes = [
        (
            ScopeKind::Repository,
            "/{owner}/{repo}/settings/automations",
        ),
        (ScopeKind::Organization, "/org/{org}/settings/automations"),
        (ScopeKind::User, USER_PATH),
        (ScopeKind::Site, SITE_PATH),
    ];
    scopes.into_iter().fold(Router::new(), |all, (kind, path)| {
        all.route(path, get(show).merge(post(submit)).layer(extension(kind)))
    })
}

pub(crate) fn navigation() -> [NavigationEntry; 4] {
    let entries = [
        (NavigationArea::RepositorySettings, SETTINGS_PATH),
        (NavigationArea::OrganizationSettings, SETTINGS_PATH),
        (NavigationArea::UserSettings, USER_PATH),
        (NavigationArea::Administration, SITE_PATH),
    ];
    entries.map(|(area, path)| {
        NavigationEntry::new(area, TITLE, path)
            .icon(icons::LuZap)
            .order(57)
    })
}

async fn show(visitor: Visitor, _: CurrentUser, context: Context) -> Result<Response, PageError> {
    let (pager, path) = (Pager::new(&visitor), visitor.path());
    let responsible = visitor.query("responsible").filter(|name| !name.is_empty());
    let only_paused = responsible.is_none() && visitor.query("paused").as_deref() == Some("true");
    let filter = Filter {
        responsible: responsible.as_deref(),
        is_paused: only_paused.then_some(true),
    };
    let automations = &context.state.forge.automations;
    let page = automations
        .list(context.place(), filter, pager.slice())
        .await?;
    let mut heading = Heading::page(TITLE).description(
        "Each of these works for as long as the user responsible for it keeps their access.",
    );
    let mut links = vec![
        Link::new("All", path).current(!only_paused && responsible.is_none()),
        Link::new("Paused", format!("{path}?paused=true")).current(only_paused),
    ];
    if let Some(name) = &responsible {
        links
            .push(Link::new(format!("Responsible: {name:.40}"), of_user(path, name)).current(true));
        if page.items.iter().any(|it| context.can_take(it)) {
            let all = Confirm::new(&visitor, path, "Take over all")
                .title(format!("Take over the automations of {name}?"))
                .message(
                    html! { "They will depend on your access, and paused ones resume. " (CAUTION) },
                )
                .trigger(Button::plain("Take over all"));
            heading = heading.action(all.hidden("responsible", name));
        }
    }
    if responsible.is_none() && page.items.iter().any(|it| it.is_restored) {
        let all = Confirm::new(&visitor, path, "Resume all")
            .title("Resume what the restore has paused?")
            .message(RESTORE_CAUTION)
            .trigger(Button::plain("Resume all"));
        heading = heading.action(all.hidden("command", "resume"));
    }
    let empty = if only_paused {
        "Nothing is paused"
    } else {
        "No automations"
    };
    let content = html! {
        (heading)
        (tabs("Filter", links))
        div.card {
            @if page.items.is_empty() {
                (EmptyState::new(icons::LuZap, empty, "Webhooks, mirrors, deploy keys, schedules, runners and package replication appear here."))
            } @else {
                ul.list { @for automation in &page.items { (row(&visitor, &context, automation)) } }
            }
        }
        (pager.links(page.total))
    };
    let page = Page {
        title: TITLE,
        content,
    };
    Ok(match &context.scope {
        Scope::Repository(it) => page.in_repository_settings(&visitor, it).await?,
        Scope::Organization(it) => page.in_organization_settings(&visitor, it),
        Scope::User => page.in_user_settings(&visitor),
        Scope::Site => page.in_administration(&visitor),
    })
}

fn of_user(list: &str, name: &str) -> String {
    format!("{list}?responsible={}", encode_query(name))
}

fn row(visitor: &Visitor, context: &Context, automation: &Automation) -> Markup {
    let (name, noun) = (&automation.name, automation.kind.noun());
    let label = automation
        .pause
        .map_or("Take over", |_| "Take over and resume");
    let take = Confirm::new(visitor, visitor.path(), label)
        .title(format!("Take over this {noun}?"))
        .message(html! { strong.wrap { (name) } " will depend on your access. " (CAUTION) })
        .hidden("id", automation.id)
        .trigger(
            Button::plain(label)
                .small()
                .aria_label(format!("{label}: {name}")),
        );
    let resume = Confirm::new(visitor, visitor.path(), "Resume")
        .title(format!("Resume this {noun}?"))
        .message(RESTORE_CAUTION)
        .hidden("id", automation.id)
        .hidden("command", "resume")
        .trigger(
            Button::plain("Resume")
                .small()
                .aria_label(format!("Resume: {name}")),
        );
    let place = automation
        .repository
        .as_deref()
        .or(automation.owner.as_deref());
    html! {
        li.entry {
            div.grow {
                div.row {
                    @match context.page_of(automation) {
                        Some(path) => a.name.wrap href=(path) { (name) },
                        None => span.name.wrap { (name) },
                    }
                    (badge(Tone::Neutral, noun))
                    @if automation.pause.is_some() { (badge(Tone::Warning, "paused")) }
                    @if automation.needs_rotation { (badge(Tone::Danger, "rotate: its issuer has left")) }
                }
                @if let Some(pause) = automation.pause { p { "Paused because " (pause.to_string()) "." } }
                div.meta {
                    span { (place.unwrap_or("The whole site")) }
                    span {
                        "Responsible: "
                        @match &automation.responsible {
                            Some(user) => a href=(of_user(visitor.path(), user)) { (user) },
                            None => "unknown",
                        }
                    }
                    span {
                        "Set up " (relative_time(visitor, automation.created))
                        @if let Some(creator) = &automation.creator { " by " (creator) }
                    }
                }
            }
            @if automation.pause == Some(Pause::Restored) {
                div.row.orgs-actions { (resume) }
            } @else if context.can_take(automation) {
                div.row.orgs-actions { (take) }
            }
        }
    }
}

/// Names one automation, or the user whose automations are meant.
#[derive(Default, Deserialize)]
#[serde(default)]
struct ActionForm {
    /// `resume`, or else a takeover.
    command: String,
    id: Option<i64>,
    responsible: String,
}

async fn submit(
    visitor: Visitor,
    _: CurrentUser,
    context: Context,
    CsrfForm(form): CsrfForm<ActionForm>,
) -> Redirect {
    let result = match form.command.as_str() {
        "resume" => resume(&context, form.id).await,
        _ => take_over(&context, &form).await,
    };
    let back = redirect_back(&visitor, visitor.path());
    match result {
        Ok(message) => back.success(message),
        Err(error) => back.error(error.message()),
    }
}

async fn resume(context: &Context, id: Option<i64>) -> Result<String, ApiError> {
    if let Some(id) = id {
        let noun = context.resume(id).await?.kind.noun();
        return Ok(format!("The {noun} was resumed."));
    }
    let (resumed, remaining) = context.resume_all().await?;
    let resumed = plural(resumed, "automation", "automations");
    Ok(match remaining {
        0 => format!("Resumed {resumed}."),
        _ => format!("Resumed {resumed}. Repeat this for the other {remaining}."),
    })
}

async fn take_over(context: &Context, form: &ActionForm) -> Result<String, ApiError> {
    let taken = match form.id {
        Some(id) => context
            .take_over(id)
            .await
            .map(|it| format!("this {}", it.kind.noun())),
        None => {
            let counts = context.take_over_from(&form.responsible).await;
            counts.map(|(taken, _)| plural(taken, "more automation", "more automations"))
        }
    };
    Ok(format!("You are now responsible for {}.", taken?))
}

/// The working automations that depend on the users of a page. The default has none.
#[derive(Default)]
pub(crate) struct Dependents {
    tallies: Vec<Tally>,
    list: String,
}

impl Dependents {
    /// Counts them in a repository or an organisation, whose settings are below `root`.
    pub(crate) async fn load(
        visitor: &Visitor,
        place: Place,
        root: &str,
        users: &[AccountId],
    ) -> Result<Self, DbError> {
        let automations = &visitor.state().forge.automations;
        Ok(Self {
            tallies: automations.depending_on(place, users).await?,
            list: format!("{root}{SETTINGS_PATH}"),
        })
    }

    /// Renders the consequence of removing a user, followed by what that pauses.
    pub(crate) fn explain(&self, user: &User, consequence: &str) -> Markup {
        html! {
            p { (consequence) " Without access they no longer count as an approver or a reviewer." }
            (issued_tokens(&self.tallies, user.id, &of_user(&self.list, &user.name)))
            @if let Some(summary) = describe_automations(&self.tallies, user.id) {
                p {
                    "Unless they keep their access in another way, this pauses " strong { (summary) } ". "
                    a href=(of_user(&self.list, &user.name)) { "Review or take over" }
                }
            }
        }
    }
}

/// Renders the working automations of a repository that is about to be transferred.
pub(crate) async fn transfer_preview(
    visitor: &Visitor,
    repository: &Repository,
) -> Result<Markup, DbError> {
    let filter = Filter {
        responsible: None,
        is_paused: Some(false),
    };
    let slice = Slice {
        limit: PREVIEWED,
        offset: 0,
    };
    let automations = &visitor.state().forge.automations;
    let page = automations
        .list(Place::Repository(repository.key), filter, slice)
        .await?;
    Ok(html! {
        @if page.total > 0 {
            p {
                "The transfer affects "
                a href={ "/" (repository.full_name()) (SETTINGS_PATH) } { (plural(page.total, "automation", "automations")) }
                ". The new owner can take over those that pause."
            }
            ul {
                @for automation in &page.items {
                    li.wrap {
                        "The " (automation.kind.noun()) " " strong { (automation.name) } " pauses"
                        @if let Some(user) = &automation.responsible {
                            " unless " (user)
                            @if automation.kind.sends_content() { " is among the new owners" } @else { " keeps access" }
                        }
                        "."
                    }
                }
            }
        }
    })
}
