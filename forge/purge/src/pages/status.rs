//! The status of one purge, and lifting its block.

use axum::Extension;
use axum::response::{IntoResponse, Response};
use frontend_core::permission::{Administer, Repo};
use frontend_ui::components::{Alert, Button, DangerZone, Heading, Tone, badge, relative_time};
use frontend_ui::error::PageError;
use frontend_ui::form::{Confirm, CsrfForm};
use frontend_ui::format::plural;
use frontend_ui::layout::Page;
use frontend_ui::redirect::redirect;
use frontend_ui::visitor::{CurrentUser, Visitor};
use maud::{Markup, html};

use crate::PurgeModule;
use crate::api::{PurgePath, purge_id};
use crate::schema::{PurgeKind, Stage};
use crate::status::{OUT_OF_REACH, PurgeStatus, settings_path};

pub(super) fn title(purge: &PurgeStatus) -> &'static str {
    match purge.kind {
        PurgeKind::Named => "Purge of named content",
        PurgeKind::Wiki => "Purge of wiki content",
        PurgeKind::Unreachable => "Purge of unreachable history",
    }
}

pub(super) fn stage_badge(stage: Stage) -> Markup {
    let tone = match stage {
        Stage::Removing | Stage::Evicting | Stage::Erasing => Tone::Info,
        Stage::Waiting => Tone::Warning,
        Stage::Gone => Tone::Success,
        Stage::Stopped => Tone::Neutral,
    };
    badge(tone, stage.as_str())
}

fn explain(stage: Stage) -> &'static str {
    match stage {
        Stage::Removing => "The objects and their copies are being removed.",
        Stage::Evicting => {
            "The objects are removed. The frontends are emptying their caches and finishing work that may have read them."
        }
        Stage::Erasing => {
            "The objects are removed. The storage nodes are erasing them from their disks."
        }
        Stage::Waiting => {
            "The content is gone except from the repositories below. The purge continues by itself when their refs are rewritten."
        }
        Stage::Gone => "The content is gone.",
        Stage::Stopped => "The block was lifted, and the repositories below keep the content.",
    }
}

pub(super) fn out_of_reach() -> Markup {
    html! {
        (Heading::section("Out of reach").description("A purge cannot remove these copies."))
        ul { @for place in OUT_OF_REACH { li { (place) } } }
    }
}

fn obstacles(visitor: &Visitor, purge: &PurgeStatus) -> Markup {
    let waiting = &purge.waiting_for;
    let (hidden, frontends) = (waiting.hidden_repository_count, waiting.frontend_count);
    let has_any =
        !waiting.repositories.is_empty() || !waiting.nodes.is_empty() || hidden + frontends > 0;
    html! {
        @if has_any {
            (Heading::section("Still holding the content"))
            div.card { ul.list {
                @for name in &waiting.repositories { li { div.grow {
                    a.name href={ "/" (name) } { (name) }
                    p { "Its owner must rewrite or delete the branches and tags that reach the content. If there are none, the server's log says what has failed." }
                } } }
                @if hidden > 0 { li { (plural(hidden, "other fork", "other forks")) ", private or deleted but still restorable" } }
                @if frontends > 0 { li { (plural(frontends, "frontend", "frontends")) } }
                @for reader in &waiting.readers { li { div.grow {
                    "A " (reader.kind.as_str()) " on frontend " (reader.frontend_id)
                    @if let Some(host) = &reader.host { " (" (host) ")" }
                    ", started " (relative_time(visitor, reader.started))
                } } }
                @for node in &waiting.nodes { li { "Storage node " (node) } }
            } }
            @if let Some(advice) = &waiting.advice { p { (advice) } }
        }
        @if !purge.kept_lfs_objects.is_empty() {
            (Heading::section("LFS objects that stay on the site").description(
                "This repository no longer serves them, but another repository or a package has the same file."
            ))
            div.card { ul.list { @for oid in &purge.kept_lfs_objects { li { span.mono.wrap { (oid) } } } } }
        }
    }
}

pub(super) async fn show(
    _: CurrentUser,
    visitor: Visitor,
    Extension(module): Extension<PurgeModule>,
    repo: Repo<Administer>,
    path: PurgePath,
) -> Result<Response, PageError> {
    let client = (&visitor.viewer, visitor.base());
    let purge = module.status(client, &repo, purge_id(&path)?).await?;
    let (title, own) = (
        title(&purge),
        format!("{}/{}", settings_path(&repo), purge.id),
    );
    let mut heading = Heading::page(title).description(html! {
        (stage_badge(purge.status)) " Started " (relative_time(&visitor, purge.created))
        @if let Some(creator) = &purge.creator { " by " (creator) }
    });
    if !matches!(purge.status, Stage::Gone | Stage::Stopped) {
        heading = heading.action(Button::link("Refresh", &own));
    }
    let unblock = Confirm::new(&visitor, format!("{own}/unblock"), "Lift the block")
        .message("Anyone who may push can then bring the content back, and the purge stops waiting for forks.");
    let content = html! {
        (heading)
        @if purge.is_failing {
            (Alert::error("The last attempt failed, and is repeated. The server's log has the cause."))
        }
        p { (explain(purge.status)) }
        (obstacles(&visitor, &purge))
        (out_of_reach())
        @if purge.is_blocking {
            (DangerZone::new().row(
                "Allow the content again",
                "Pushes of it to this repository and its forks are refused. Lift the block if the purge was a mistake.",
                unblock,
            ))
        }
    };
    let page = Page { title, content }.in_repository_settings(&visitor, &repo);
    page.await
}

pub(super) async fn unblock(
    _: CurrentUser,
    Extension(module): Extension<PurgeModule>,
    repo: Repo<Administer>,
    path: PurgePath,
    _: CsrfForm,
) -> Result<Response, PageError> {
    let id = purge_id(&path)?;
    module.unblock(&repo, id).await?;
    let next = redirect(format!("{}/{id}", settings_path(&repo)));
    Ok(next
        .success("The content can be pushed again.")
        .into_response())
}
