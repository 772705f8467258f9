//! The list of the updates that stop a push mirror, and the button that confirms them.

use axum::Extension;
use axum::extract::Path;
use axum::response::{IntoResponse, Response};
use domain::Repository;
use frontend_core::permission::{Administer, Repo};
use frontend_ui::components::{Button, Heading, Tone, badge};
use frontend_ui::error::PageError;
use frontend_ui::form::{Confirm, CsrfForm};
use frontend_ui::format::plural;
use frontend_ui::redirect::redirect;
use frontend_ui::visitor::{CurrentUser, Visitor};
use maud::{Markup, html};
use serde::Deserialize;

use super::{NamePath, path};
use crate::MirrorsModule;
use crate::mirror::Mirror;

pub(super) fn section(visitor: &Visitor, repository: &Repository, mirror: &Mirror) -> Markup {
    let Some(held) = mirror.held() else {
        return html! {};
    };
    let (label, shown) = ("Overwrite the remote", held.updates.len());
    let refs = plural(shown as u64, "branch or tag", "branches and tags");
    let confirm = Confirm::new(visitor, path(repository, mirror, "/confirm"), label)
        .message(format!(
            "{} loses the listed {refs}. They may exist nowhere else.",
            mirror.address
        ))
        .hidden("confirmation", held.confirmation(mirror))
        .trigger(Button::plain(label).danger().small());
    let title = if held.wiki {
        "Held updates of the wiki"
    } else {
        "Held updates"
    };
    let heading = Heading::section(title).description(
        "This mirror did not push these values, so the remote may have their only copy.",
    );
    html! {
        (heading.action(confirm))
        div.card {
            ul.list {
                @for update in &held.updates {
                    li.mirror-text {
                        span.name { (update.name) } " "
                        (badge(Tone::Danger, if update.local.is_some() { "overwrite" } else { "delete" }))
                        div.meta {
                            span { "On the remote: " code { (update.remote) } }
                            @if let Some(local) = &update.local { span { "Here: " code { (local) } } }
                        }
                    }
                }
            }
        }
        @if held.total > shown {
            p.faint { "The next sync shows the other " (held.total - shown) "." }
        }
    }
}

#[derive(Deserialize)]
pub(super) struct ConfirmForm {
    #[serde(default)]
    confirmation: String,
}

pub(super) async fn confirm(
    _: CurrentUser,
    Extension(module): Extension<MirrorsModule>,
    repo: Repo<Administer>,
    Path((_, _, name)): NamePath,
    CsrfForm(form): CsrfForm<ConfirmForm>,
) -> Result<Response, PageError> {
    let mirror = module.by_name(&repo, &name).await?;
    module.confirm(&repo, &mirror, &form.confirmation).await?;
    let next = redirect(path(&repo, &mirror, ""));
    let message = "The updates were confirmed, and a sync was queued.";
    Ok(next.success(message).into_response())
}
