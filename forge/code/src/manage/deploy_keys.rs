//! The page of a repository's deploy keys.

use axum::response::{IntoResponse, Response};
use domain::automations::Pause;
use domain::keys::{AddKeyError, Key, KeyOwner, NewKey};
use domain::{KeyId, Repository, User};
use frontend_core::permission::{Administer, Repo};
use frontend_ui::components::{
    Button, EmptyState, Heading, Pager, Tone, badge, pause_note, relative_time,
};
use frontend_ui::error::PageError;
use frontend_ui::form::{Confirm, CsrfForm, Errors, Field, Form};
use frontend_ui::icons;
use frontend_ui::layout::Page;
use frontend_ui::redirect::redirect;
use frontend_ui::visitor::{CurrentUser, Visitor};
use maud::{Markup, html};
use serde::Deserialize;

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub(super) struct KeyForm {
    title: String,
    key: String,
    writable: bool,
}

#[derive(Debug, Deserialize)]
pub(super) struct RemoveForm {
    id: i64,
}

fn owner(repo: &Repository, user: &User) -> KeyOwner {
    KeyOwner::Repository {
        repository: repo.key,
        by: user.id,
    }
}

fn path(repo: &Repository) -> String {
    format!("/{}/settings/keys", repo.full_name())
}

/// `GET /{owner}/{repo}/settings/keys`
pub(super) async fn show(
    visitor: Visitor,
    CurrentUser(user): CurrentUser,
    repo: Repo<Administer>,
) -> Result<Response, PageError> {
    page(&visitor, &repo, &user, &KeyForm::default(), &Errors::new()).await
}

/// `POST /{owner}/{repo}/settings/keys`
pub(super) async fn add(
    visitor: Visitor,
    CurrentUser(user): CurrentUser,
    repo: Repo<Administer>,
    CsrfForm(form): CsrfForm<KeyForm>,
) -> Result<Response, PageError> {
    let new = NewKey {
        title: form.title.trim(),
        text: &form.key,
        read_only: !form.writable,
    };
    let Err(error) = visitor
        .state()
        .forge
        .keys
        .add(owner(&repo, &user), new)
        .await
    else {
        return Ok(redirect(path(&repo))
            .success("The deploy key was added.")
            .into_response());
    };
    let field = match error {
        AddKeyError::Title | AddKeyError::TitleTaken(_) => "title",
        _ => "key",
    };
    page(
        &visitor,
        &repo,
        &user,
        &form,
        &Errors::from_failure(field, &error),
    )
    .await
}

/// `POST /{owner}/{repo}/settings/keys/delete`
pub(super) async fn remove(
    visitor: Visitor,
    CurrentUser(user): CurrentUser,
    repo: Repo<Administer>,
    CsrfForm(form): CsrfForm<RemoveForm>,
) -> Result<Response, PageError> {
    let keys = &visitor.state().forge.keys;
    keys.remove(owner(&repo, &user), KeyId(form.id)).await?;
    Ok(redirect(path(&repo))
        .success("The deploy key was deleted.")
        .into_response())
}

async fn page(
    visitor: &Visitor,
    repo: &Repository,
    user: &User,
    input: &KeyForm,
    errors: &Errors,
) -> Result<Response, PageError> {
    let pager = Pager::new(visitor);
    let keys = visitor
        .state()
        .forge
        .keys
        .list(owner(repo, user), pager.slice())
        .await?;
    let ids = Vec::from_iter(keys.items.iter().map(|key| key.id.0));
    let pauses = visitor.state().forge.automations.pauses(&ids).await?;
    let key = Field::textarea("key", "Public key")
        .value(&input.key)
        .placeholder("ssh-ed25519 …");
    let form = Form::post(visitor, path(repo))
        .errors(errors)
        .field(
            Field::text("title", "Title")
                .value(&input.title)
                .hint("By default the key's comment."),
        )
        .field(key.rows(4).monospace().required())
        .field(Field::checkbox("writable", "Allow pushing", input.writable))
        .submit("Add deploy key");
    let content = html! {
        (Heading::page("Deploy keys").description("A deploy key gives a server SSH access to this repository only."))
        @if keys.items.is_empty() {
            (EmptyState::new(icons::LuKeyRound, "No deploy keys", "Create a key with ssh-keygen and paste its public half below."))
        } @else {
            div.card { ul.list { @for key in &keys.items { (row(visitor, repo, key, pauses.get(&key.id.0).copied())) } } }
        }
        (pager.links(keys.total))
        (Heading::section("Add a deploy key")) (form)
    };
    let title = &format!("Deploy keys · {}", repo.full_name());
    let page = Page { title, content }
        .in_repository_settings(visitor, repo)
        .await?;
    Ok((errors.status(), page).into_response())
}

fn row(visitor: &Visitor, repo: &Repository, key: &Key, pause: Option<Pause>) -> Markup {
    let delete = Confirm::new(
        visitor,
        format!("{}/delete", path(repo)),
        "Delete deploy key",
    )
    .message(format!("“{}” stops working at once.", key.title))
    .trigger(
        Button::plain("Delete")
            .danger()
            .small()
            .aria_label(format!("Delete {}", key.title)),
    )
    .hidden("id", key.id);
    html! {
        li.row {
            div.grow {
                span.name { (key.title) } " "
                @if key.read_only { (badge(Tone::Neutral, "read-only")) } @else { (badge(Tone::Warning, "read and write")) }
                @if pause.is_some() { " " (badge(Tone::Warning, "paused")) }
                p.mono.small { (key.fingerprint) }
                (pause_note(pause, &format!("/{}/settings/automations", repo.full_name())))
                div.meta {
                    span { "Added " (relative_time(visitor, key.created)) }
                    @match key.last_used {
                        Some(time) => span { "Last used " (relative_time(visitor, time)) },
                        None => span { "Never used" },
                    }
                }
            }
            (delete)
        }
    }
}
