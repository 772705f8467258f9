//! The profile settings.

use axum::response::{IntoResponse, Response};
use domain::User;
use domain::accounts::{AccountEdit, Profile, Visibility};
use domain::limits::{FULL_NAME, LOCATION, PROFILE_TEXT};
use frontend_ui::components::Heading;
use frontend_ui::form::{Choice, CsrfForm, Errors, Field, Form};
use frontend_ui::icons;
use frontend_ui::layout::Page;
use frontend_ui::redirect::redirect;
use frontend_ui::visitor::{CurrentUser, Visitor};
use maud::html;
use serde::Deserialize;

use crate::pages::avatar_settings;
use crate::pages::fields::edit_error;
use crate::pages::paths::{AVATAR, PROFILE};

#[derive(Deserialize)]
pub(super) struct ProfileForm {
    full_name: String,
    description: String,
    website: String,
    location: String,
    visibility: Visibility,
    #[serde(default)]
    hide_email: bool,
    #[serde(default)]
    email_in_commits: bool,
}

pub(super) async fn show(visitor: Visitor, CurrentUser(user): CurrentUser) -> Response {
    page(&visitor, &user, &ProfileForm::of(&user), &Errors::new())
}

pub(super) async fn save(
    visitor: Visitor,
    CurrentUser(user): CurrentUser,
    CsrfForm(form): CsrfForm<ProfileForm>,
) -> Response {
    let description = form.description.trim().replace("\r\n", "\n");
    let website = match form.website.trim() {
        bare if bare.contains('.') && !bare.contains(':') => format!("https://{bare}"),
        other => other.to_owned(),
    };
    let edit = AccountEdit {
        full_name: visitor.if_edited("full_name", form.full_name.trim()),
        profile: Profile {
            description: visitor.if_edited("description", &*description),
            website: visitor.if_edited("website", &*website),
            location: visitor.if_edited("location", form.location.trim()),
        },
        visibility: visitor.if_edited("visibility", form.visibility),
        shows_email: visitor.if_edited("hide_email", !form.hide_email),
        has_email_in_commits: visitor.if_edited("email_in_commits", form.email_in_commits),
        ..AccountEdit::default()
    };
    match visitor.state().forge.accounts.edit(&user, edit).await {
        Ok(_) => redirect(PROFILE)
            .success("Your profile was saved.")
            .into_response(),
        Err(error) => page(&visitor, &user, &form, &edit_error(error)),
    }
}

impl ProfileForm {
    pub(super) fn of(user: &User) -> Self {
        Self {
            full_name: user.full_name.clone(),
            description: user.description.clone(),
            website: user.website.clone(),
            location: user.location.clone(),
            visibility: user.visibility,
            hide_email: !user.shows_email,
            email_in_commits: user.has_email_in_commits,
        }
    }
}

pub(super) fn page(
    visitor: &Visitor,
    user: &User,
    values: &ProfileForm,
    errors: &Errors,
) -> Response {
    let text =
        |name, label, value: &str, limit| Field::text(name, label).value(value).max_length(limit);
    let description = Field::textarea("description", "Description").value(&values.description);
    let visibility = Field::radios("visibility", "Visibility", visibilities())
        .value(values.visibility.as_str())
        .hint("Your repositories and packages are never more visible than your profile.");
    let hide_email = Field::checkbox("hide_email", "Hide my email address", values.hide_email)
        .hint("Otherwise signed-in users see your primary address once it is verified.");
    let label = "Use it in my merges and edits, unless it is hidden";
    let in_commits =
        Field::checkbox("email_in_commits", label, values.email_in_commits).hint(format!(
            "Commits are permanent, and public in a public repository. Yours now get {}.",
            user.commit_email()
        ));
    let (avatar_errors, form_errors) = avatar_settings::split_errors(errors);
    let form = Form::post(visitor, PROFILE)
        .edit()
        .errors(&form_errors)
        .field(text("full_name", "Full name", &values.full_name, FULL_NAME).autocomplete("name"))
        .field(description.rows(3).max_length(PROFILE_TEXT))
        .field(text("website", "Website", &values.website, PROFILE_TEXT).input_mode("url"))
        .field(text("location", "Location", &values.location, LOCATION))
        .field(visibility)
        .field(hide_email)
        .field(in_commits)
        .submit("Save profile");
    let title = "Profile";
    let content = html! {
        (Heading::page(title))
        (form)
        (Heading::section("Avatar"))
        (avatar_settings::section(visitor, AVATAR, user.into(), user.avatar.is_some(), &avatar_errors))
    };
    (
        errors.status(),
        Page { title, content }.in_user_settings(visitor),
    )
        .into_response()
}

fn visibilities() -> [Choice; 3] {
    [
        (
            Visibility::Public,
            "Public",
            "Everyone sees your profile.",
            icons::LuGlobe,
        ),
        (
            Visibility::Limited,
            "Limited",
            "Only signed-in users see it.",
            icons::LuUsers,
        ),
        (
            Visibility::Private,
            "Private",
            "Only you and administrators see it.",
            icons::LuLock,
        ),
    ]
    .map(|(value, label, text, icon)| {
        Choice::new(value.as_str(), label)
            .description(text)
            .icon(icon)
    })
}
