//! The settings page that lists a repository's mirrors with their status, and its buttons.

mod form;
mod held;
mod replaced;

use std::sync::Arc;

use axum::extract::Path;
use axum::response::{IntoResponse, Response};
use axum::{Extension, Router};
use domain::Repository;
use frontend_core::permission::{Administer, Repo};
use frontend_core::routing::{extension, get, post};
use frontend_core::{AppState, NavigationArea, NavigationEntry};
use frontend_ui::components::{
    Alert, Button, EmptyState, Heading, Tone, badge, pause_note, relative_time,
};
use frontend_ui::error::PageError;
use frontend_ui::form::{Confirm, CsrfForm, Form};
use frontend_ui::icons;
use frontend_ui::layout::Page;
use frontend_ui::redirect::{redirect, redirect_back};
use frontend_ui::visitor::{CurrentUser, Visitor};
use maud::{Markup, html};

use crate::mirror::{Direction, Mirror, Status, select_of};
use crate::{MirrorsModule, queue};

const SETTINGS_PATH: &str = "/settings/mirrors";

/// The owner, the repository and the mirror's name.
type NamePath = Path<(String, String, String)>;

pub(crate) fn routes() -> Router<Arc<AppState>> {
    let new = |direction| {
        get(form::show_new)
            .merge(post(form::create))
            .layer(extension(direction))
    };
    let routes = [
        ("", get(list)),
        ("/new-pull", new(Direction::Pull)),
        ("/new-push", new(Direction::Push)),
        ("/{name}", get(form::show).merge(post(form::edit))),
        ("/delete-replaced", post(replaced::delete)),
        ("/{name}/confirm", post(held::confirm)),
        ("/{name}/sync", post(sync)),
        ("/{name}/webhook", post(replace_webhook)),
        ("/{name}/delete", post(delete)),
    ];
    routes
        .into_iter()
        .fold(Router::new(), |all, (path, route)| {
            all.route(&format!("/{{owner}}/{{repo}}{SETTINGS_PATH}{path}"), route)
        })
}

pub(crate) fn navigation() -> NavigationEntry {
    let entry = NavigationEntry::new(NavigationArea::RepositorySettings, "Mirrors", SETTINGS_PATH);
    entry.icon(icons::LuRefreshCw).order(56)
}

fn root(repository: &Repository) -> String {
    format!("/{}{SETTINGS_PATH}", repository.full_name())
}

fn path(repository: &Repository, mirror: &Mirror, rest: &str) -> String {
    format!("{}/{}{rest}", root(repository), mirror.name)
}

async fn list(
    visitor: Visitor,
    _: CurrentUser,
    Extension(module): Extension<MirrorsModule>,
    repo: Repo<Administer>,
) -> Result<Response, PageError> {
    let pull = module.pull_mirror(&repo).await?;
    let push: Vec<Mirror> = module
        .db
        .fetch_all(select_of(&repo, Direction::Push))
        .await?;
    let may_pull = pull.is_none() && !module.has_refs(&repo).await?;
    let replaced = replaced::section(&module, &visitor, &repo).await?;
    let add = |label, rest| Button::link(label, format!("{}/{rest}", root(&repo)));
    let pull_heading = Heading::section("Pull mirror")
        .description("Keeps this repository a read-only copy of a remote one.");
    let push_heading = Heading::section("Push mirrors")
        .description("Copy this repository’s branches and tags to remotes.")
        .action(add("Add push mirror", "new-push"));
    let content = html! {
        (Heading::page("Mirrors"))
        @if may_pull { (pull_heading.action(add("Set up pull mirror", "new-pull"))) } @else { (pull_heading) }
        @if let Some(mirror) = &pull {
            div.card { ul.list { (row(&visitor, &repo, mirror, true)) } }
        } @else if !may_pull {
            p.faint { "Only an empty repository can become a pull mirror." }
        }
        (push_heading)
        @if push.is_empty() {
            (EmptyState::new(icons::LuRefreshCw, "No push mirrors", "Add one to keep a copy on another host."))
        } @else {
            div.card { ul.list { @for mirror in &push { (row(&visitor, &repo, mirror, true)) } } }
        }
        (replaced)
    };
    let title = &format!("Mirrors · {}", repo.full_name());
    let page = Page { title, content };
    page.in_repository_settings(&visitor, &repo).await
}

/// Renders a mirror's status and its buttons.
fn row(visitor: &Visitor, repository: &Repository, mirror: &Mirror, links: bool) -> Markup {
    let is_paused = mirror.pause.is_some() || (mirror.is_pull() && repository.archived.is_some());
    let is_held = mirror.held().is_some();
    let (tone, status) = match mirror.status(visitor.now()) {
        Status::Paused => (Tone::Warning, "paused"),
        _ if is_paused => (Tone::Neutral, "paused while archived"),
        Status::Queued => (Tone::Neutral, "queued"),
        Status::Running => (Tone::Info, "syncing"),
        Status::Succeeded => (Tone::Success, "synced"),
        Status::Failed if is_held => (Tone::Danger, "needs confirmation"),
        Status::Failed => (Tone::Danger, "failed"),
    };
    let next = mirror
        .next_sync(repository)
        .filter(|at| *at > visitor.now() && !is_paused);
    let label = |action| format!("{action} {}", mirror.address);
    let sync = Button::submit("Sync now").small().disabled(is_paused);
    let verb = if is_held { "Review" } else { "Edit" };
    let edit = Button::link(verb, path(repository, mirror, "")).small();
    html! {
        li {
            div.row.mirror-row {
                div.grow.mirror-text {
                    span.name { (mirror.address) } " " (badge(tone, status))
                    div.meta {
                        @match mirror.succeeded {
                            Some(time) => span { "Last synced " (relative_time(visitor, time)) },
                            None => span { "Never synced" },
                        }
                        @if let Some(time) = mirror.attempted.filter(|_| mirror.failures > 0) {
                            span { "Failed " (relative_time(visitor, time)) }
                        }
                        @if let Some(time) = next { span { "Next sync " (relative_time(visitor, time)) } }
                        @if mirror.syncs_on_push { span { "Syncs on each push" } }
                    }
                }
                (Form::post(visitor, path(repository, mirror, "/sync")).inline(sync.aria_label(label("Sync now:"))))
                @if links { (edit.aria_label(label(verb))) }
                (delete_button(visitor, repository, mirror))
            }
            (pause_note(mirror.pause, &format!("/{}/settings/automations", repository.full_name())))
            @if !mirror.last_error.is_empty() {
                div.mirror-problem.mirror-text { (Alert::error(format!("Last error: {}", mirror.last_error))) }
            } @else if !mirror.last_warning.is_empty() {
                div.mirror-problem.mirror-text { (Alert::warning(mirror.last_warning.clone())) }
            }
        }
    }
}

fn delete_button(visitor: &Visitor, repository: &Repository, mirror: &Mirror) -> Confirm {
    let (short, label, message) = match mirror.direction {
        Direction::Pull => (
            "Stop mirroring",
            "Stop mirroring",
            "The repository keeps its content and accepts pushes. It cannot become a mirror again.",
        ),
        Direction::Push => (
            "Delete",
            "Delete push mirror",
            "The remote keeps what it has, and gets no more changes.",
        ),
    };
    let button = Button::plain(short).danger().small();
    Confirm::new(visitor, path(repository, mirror, "/delete"), label)
        .message(message)
        .trigger(button.aria_label(format!("{short} {}", mirror.address)))
}

async fn sync(
    visitor: Visitor,
    _: CurrentUser,
    Extension(module): Extension<MirrorsModule>,
    repo: Repo<Administer>,
    Path((_, _, name)): NamePath,
    _: CsrfForm,
) -> Result<Response, PageError> {
    let mirror = module.by_name(&repo, &name).await?;
    mirror.require_unpaused()?;
    queue::request(&module.db, &[mirror.id]).await?;
    let next = redirect_back(&visitor, root(&repo));
    let message = "The sync was queued. Reload this page to see its result.";
    Ok(next.success(message).into_response())
}

async fn replace_webhook(
    _: CurrentUser,
    Extension(module): Extension<MirrorsModule>,
    repo: Repo<Administer>,
    Path((_, _, name)): NamePath,
    _: CsrfForm,
) -> Result<Response, PageError> {
    let mirror = module.by_name(&repo, &name).await?;
    if !mirror.is_pull() {
        return Err(PageError::not_found());
    }
    module.replace_token(&repo, &mirror).await?;
    let next = redirect(path(&repo, &mirror, ""));
    Ok(next.success("The webhook has a new URL.").into_response())
}

async fn delete(
    _: CurrentUser,
    Extension(module): Extension<MirrorsModule>,
    repo: Repo<Administer>,
    Path((_, _, name)): NamePath,
    _: CsrfForm,
) -> Result<Response, PageError> {
    let mirror = module.by_name(&repo, &name).await?;
    module.delete(&repo, &mirror).await?;
    let message = match mirror.direction {
        Direction::Pull => "The repository is no longer a mirror.",
        Direction::Push => "The push mirror was deleted.",
    };
    Ok(redirect(root(&repo)).success(message).into_response())
}
