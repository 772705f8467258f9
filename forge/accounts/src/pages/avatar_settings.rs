//! Uploading and removing the avatars of users, organisations and repositories.

use axum::response::{IntoResponse, Response};
use domain::avatars::AvatarHolder;
use domain::limits::{AVATAR_BYTES, AVATAR_PIXELS};
use domain::{Namespace, Repository};
use frontend_core::permission::{Administer, Org, Owners, Repo};
use frontend_ui::components::{Avatar, Button, Heading};
use frontend_ui::error::PageError;
use frontend_ui::form::{CsrfForm, Errors, Field, Form, MultipartForm};
use frontend_ui::format::byte_size;
use frontend_ui::layout::Page;
use frontend_ui::redirect::{Redirect, redirect};
use frontend_ui::visitor::{CurrentUser, Visitor};
use http::StatusCode;
use maud::{Markup, html};
use serde::Deserialize;

use crate::pages::paths::PROFILE;
use crate::pages::profile::{self, ProfileForm};
use crate::pages::rename;

const FIELD: &str = "avatar";

/// The size up to which an oversized image is read, so that the browser gets to show the refusal.
const READ_BYTES: u64 = 16 * AVATAR_BYTES as u64;

#[derive(Deserialize)]
struct Buttons {
    #[serde(default)]
    remove: bool,
}

pub(super) async fn change_user(
    visitor: Visitor,
    CurrentUser(user): CurrentUser,
    form: MultipartForm,
) -> Response {
    match change(
        &visitor,
        AvatarHolder::Account(&(&user).into()),
        form,
        PROFILE,
    )
    .await
    {
        Ok(response) => response,
        Err(errors) => profile::page(&visitor, &user, &ProfileForm::of(&user), &errors),
    }
}

pub(super) async fn show_organization(
    visitor: Visitor,
    _: CurrentUser,
    org: Org<Owners>,
) -> Response {
    organization_page(&visitor, &org, &org.owner.name, &Errors::new())
}

pub(super) async fn change_organization(
    visitor: Visitor,
    _: CurrentUser,
    org: Org<Owners>,
    form: MultipartForm,
) -> Response {
    let path = organization_path(&org.owner.name);
    let changed = change(&visitor, AvatarHolder::Account(&org.owner), form, &path).await;
    changed.unwrap_or_else(|errors| organization_page(&visitor, &org, &org.owner.name, &errors))
}

/// Handles the upload form of a repository's settings page.
pub(super) async fn change_repository(
    visitor: Visitor,
    _: CurrentUser,
    repo: Repo<Administer>,
    form: MultipartForm,
) -> Result<Response, PageError> {
    let path = repository_path(&repo);
    let changed = change(&visitor, AvatarHolder::Repository(&repo), form, &path).await;
    changed.or_else(|errors| {
        let message = errors.get(FIELD).unwrap_or_default();
        match errors.status() {
            StatusCode::UNPROCESSABLE_ENTITY => Ok(redirect(path).error(message).into_response()),
            status => Err(PageError::new(status, message)),
        }
    })
}

pub(super) async fn remove_from_repository(
    visitor: Visitor,
    _: CurrentUser,
    repo: Repo<Administer>,
    _: CsrfForm,
) -> Result<Redirect, PageError> {
    let forge = &visitor.state().forge;
    forge.remove_avatar(AvatarHolder::Repository(&repo)).await?;
    Ok(redirect(repository_path(&repo)).success("The avatar was removed."))
}

/// Stores or removes an avatar, and redirects to `page`.
async fn change(
    visitor: &Visitor,
    holder: AvatarHolder<'_>,
    mut form: MultipartForm,
    page: &str,
) -> Result<Response, Errors> {
    let forge = &visitor.state().forge;
    let changed = async {
        let mut image = None;
        while let Some(upload) = form.next_file(READ_BYTES).await? {
            image = Some(upload.bytes().await?);
        }
        if form.fields::<Buttons>()?.remove {
            forge.remove_avatar(holder).await?;
            return Ok("The avatar was removed.");
        }
        let missing = || PageError::new(StatusCode::UNPROCESSABLE_ENTITY, "choose an image");
        forge.set_avatar(holder, image.ok_or_else(missing)?).await?;
        Ok::<_, PageError>("The avatar was saved.")
    };
    match Box::pin(changed).await {
        Ok(message) => Ok(redirect(page).success(message).into_response()),
        Err(error) => Err(Errors::from_page_error(FIELD, error)),
    }
}

/// Returns the errors for the avatar's form and for the page's other form.
pub(super) fn split_errors(errors: &Errors) -> (Errors, Errors) {
    match errors.get(FIELD) {
        Some(_) => (errors.clone(), Errors::new()),
        None => (Errors::new(), errors.clone()),
    }
}

pub(super) fn section(
    visitor: &Visitor,
    action: &str,
    avatar: Avatar,
    is_uploaded: bool,
    errors: &Errors,
) -> Markup {
    let hint = format!(
        "PNG, JPEG, GIF or WebP, up to {} and {AVATAR_PIXELS} pixels a side. A square looks best.",
        byte_size(AVATAR_BYTES as u64),
    );
    let file = Field::file(FIELD, "Image").accept("image/png,image/jpeg,image/gif,image/webp");
    let mut form = Form::post(visitor, action)
        .errors(errors)
        .field(file.hint(hint))
        .button(Button::submit("Upload avatar"));
    if is_uploaded {
        form = form.button(Button::submit("Remove").danger().value("remove", "true"));
    }
    html! { div.avatar-settings { (avatar.huge()) (form) } }
}

pub(super) fn organization_path(name: &str) -> String {
    format!("/org/{name}/settings/avatar")
}

fn repository_path(repository: &Repository) -> String {
    format!("/{}/settings", repository.full_name())
}

pub(super) fn organization_page(
    visitor: &Visitor,
    organization: &Namespace,
    name: &str,
    errors: &Errors,
) -> Response {
    let (owner, title) = (&organization.owner, "Avatar and name");
    let (avatar_errors, name_errors) = split_errors(errors);
    let action = organization_path(&owner.name);
    let content = html! {
        (Heading::page(title))
        (section(visitor, &action, owner.into(), owner.avatar.is_some(), &avatar_errors))
        (rename::section(visitor, &organization_path(&owner.name), &format!("/org/{}/settings/rename", owner.name), name, &name_errors))
    };
    let page = Page { title, content }.in_organization_settings(visitor, organization);
    (errors.status(), page).into_response()
}
