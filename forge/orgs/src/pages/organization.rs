//! Creating an organisation, its settings, and deleting it.

use axum::response::{IntoResponse, Response};
use domain::Namespace;
use domain::accounts::Visibility;
use domain::limits::{FULL_NAME, ORGANIZATION_TEXT, USER_NAME};
use domain::organizations::{NewOrganization, OrganizationEdit};
use domain::permissions::AccessLevel;
use frontend_core::error::public_message;
use frontend_core::permission::{Anyone, Org, Owners};
use frontend_ui::components::{DangerZone, Heading};
use frontend_ui::error::PageError;
use frontend_ui::form::{Choice, Confirm, CsrfForm, Errors, Field, Form, check_confirmation};
use frontend_ui::icons;
use frontend_ui::layout::Page;
use frontend_ui::redirect::{Redirect, redirect};
use frontend_ui::visitor::{CurrentUser, Visitor};
use maud::html;
use serde::Deserialize;

use crate::pages::components::{form_errors, with_status};
use crate::pages::memberships;

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub(super) struct NewForm {
    name: String,
    full_name: String,
    visibility: Visibility,
}

#[derive(Debug, Deserialize)]
pub(super) struct SettingsForm {
    full_name: String,
    email: String,
    description: String,
    website: String,
    location: String,
    visibility: Visibility,
    base_permission: AccessLevel,
    #[serde(default)]
    members_create_repositories: bool,
    #[serde(default)]
    admins_change_teams: bool,
}

#[derive(Debug, Deserialize)]
pub(super) struct Confirmation {
    confirm: String,
}

fn visibility_field(visibility: Visibility) -> Field {
    let choices = [
        (
            "public",
            "Public",
            "Everyone can see it and its public repositories.",
            icons::LuGlobe,
        ),
        (
            "limited",
            "Limited",
            "Only signed-in users can see it.",
            icons::LuShield,
        ),
        (
            "private",
            "Private",
            "Only its members can see it.",
            icons::LuLock,
        ),
    ];
    let choices = choices
        .map(|(value, label, text, icon)| Choice::new(value, label).description(text).icon(icon));
    Field::radios("visibility", "Visibility", choices).value(visibility.as_str())
}

/// `GET /org/{org}`: the organisation's page is that of an owner.
pub(super) async fn home(org: Org<Anyone>) -> Redirect {
    redirect(format!("/{}", org.owner.name))
}

/// `GET /org/create`.
pub(super) async fn new(visitor: Visitor, _: CurrentUser) -> Response {
    new_page(&visitor, &NewForm::default(), &Errors::new())
}

/// `POST /org/create`.
pub(super) async fn create(
    visitor: Visitor,
    CurrentUser(user): CurrentUser,
    CsrfForm(form): CsrfForm<NewForm>,
) -> Response {
    let settings = OrganizationEdit {
        full_name: Some(&form.full_name),
        visibility: Some(form.visibility),
        ..OrganizationEdit::default()
    };
    let new = NewOrganization {
        name: &form.name,
        settings,
    };
    match visitor.state().forge.organizations.create(&user, new).await {
        Ok(created) => redirect(format!("/{}", created.owner.name))
            .success("The organisation was created. Add people and teams, or create a repository.")
            .into_response(),
        Err(error) => new_page(&visitor, &form, &form_errors(&error, "")),
    }
}

fn new_page(visitor: &Visitor, form: &NewForm, errors: &Errors) -> Response {
    let title = "New organisation";
    let name = Field::text("name", "Name")
        .value(&form.name)
        .max_length(USER_NAME);
    let form = Form::post(visitor, "/org/create")
        .errors(errors)
        .field(
            name.hint(
                "Letters, digits, “-”, “_” and “.”. It begins the addresses of the repositories.",
            )
            .required()
            .autofocus(),
        )
        .field(
            Field::text("full_name", "Display name")
                .value(&form.full_name)
                .max_length(FULL_NAME)
                .hint("Optional."),
        )
        .field(visibility_field(form.visibility))
        .submit("Create organisation")
        .cancel("/");
    let heading = Heading::page(title).description("An organisation owns repositories and packages, and gives teams access to them. You become its owner.");
    let content = html! { div.medium { (heading) (form) } };
    with_status(errors, Page { title, content }.render(visitor))
}

/// `GET /org/{org}/settings`.
pub(super) async fn settings(
    visitor: Visitor,
    _: CurrentUser,
    org: Org<Owners>,
) -> Result<Response, PageError> {
    let found = visitor
        .state()
        .forge
        .organizations
        .get(org.owner.id)
        .await?;
    let found = found.ok_or_else(PageError::not_found)?;
    let form = SettingsForm {
        full_name: found.owner.full_name,
        email: found.email,
        description: found.owner.description,
        website: found.owner.website,
        location: found.owner.location,
        visibility: found.owner.visibility,
        base_permission: found.base_level,
        members_create_repositories: found.members_create_repositories,
        admins_change_teams: found.admins_change_teams,
    };
    Ok(settings_page(&visitor, &org, &form, &Errors::new()))
}

/// `POST /org/{org}/settings`.
pub(super) async fn save(
    visitor: Visitor,
    _: CurrentUser,
    org: Org<Owners>,
    CsrfForm(form): CsrfForm<SettingsForm>,
) -> Response {
    let edit = OrganizationEdit {
        full_name: visitor.if_edited("full_name", form.full_name.as_str()),
        email: visitor.if_edited("email", form.email.as_str()),
        description: visitor.if_edited("description", form.description.as_str()),
        website: visitor.if_edited("website", form.website.as_str()),
        location: visitor.if_edited("location", form.location.as_str()),
        visibility: visitor.if_edited("visibility", form.visibility),
        base_level: visitor.if_edited("base_permission", form.base_permission),
        members_create_repositories: visitor.if_edited(
            "members_create_repositories",
            form.members_create_repositories,
        ),
        admins_change_teams: visitor.if_edited("admins_change_teams", form.admins_change_teams),
    };
    match visitor
        .state()
        .forge
        .organizations
        .edit(&org.owner, edit)
        .await
    {
        Ok(_) => redirect(visitor.path())
            .success("The settings were saved.")
            .into_response(),
        Err(error) => settings_page(&visitor, &org, &form, &form_errors(&error, "")),
    }
}

fn settings_page(
    visitor: &Visitor,
    org: &Namespace,
    form: &SettingsForm,
    errors: &Errors,
) -> Response {
    let name = &org.owner.name;
    let path = format!("/org/{name}/settings");
    let levels = [
        ("none", "None"),
        ("read", "Read"),
        ("write", "Write"),
        ("admin", "Admin"),
    ];
    let base = Field::select("base_permission", "Base permission", levels)
        .value(form.base_permission.as_str())
        .hint("Every member has it on every repository and package. Teams add to it.");
    let create = Field::checkbox(
        "members_create_repositories",
        "Members may create repositories",
        form.members_create_repositories,
    );
    let teams = Field::checkbox(
        "admins_change_teams",
        "Administrators of a repository may add and remove its teams",
        form.admins_change_teams,
    );
    let fields = Form::post(visitor, &path)
        .edit()
        .errors(errors)
        .field(
            Field::text("full_name", "Display name")
                .value(&form.full_name)
                .max_length(FULL_NAME),
        )
        .field(
            Field::text("description", "Description")
                .value(&form.description)
                .max_length(ORGANIZATION_TEXT),
        )
        .field(
            Field::email("email", "Contact address")
                .value(&form.email)
                .hint("Everyone who sees the organisation can read it."),
        )
        .field(
            Field::input("url", "website", "Website")
                .value(&form.website)
                .placeholder("https://"),
        )
        .field(
            Field::text("location", "Location")
                .value(&form.location)
                .max_length(ORGANIZATION_TEXT),
        )
        .field(visibility_field(form.visibility))
        .markup(Heading::section("Members’ rights"))
        .field(base)
        .field(create.hint("A member administers the repositories that they create."))
        .field(teams)
        .submit("Save");
    let delete = Confirm::new(visitor, format!("{path}/delete"), "Delete organisation")
        .title(format!("Delete {name}?"))
        .message("Its teams and its deleted packages go with it. This cannot be undone. Its deleted repositories pass to you, and stay restorable in your settings for the rest of their time.")
        .type_name(name);
    let danger = DangerZone::new().row(
        "Delete this organisation",
        "Delete or transfer its repositories and packages first.",
        delete,
    );
    let content = html! { (Heading::page("General")) (fields) (danger) };
    let title = &format!("Settings of {name}");
    with_status(
        errors,
        Page { title, content }.in_organization_settings(visitor, org),
    )
}

/// `POST /org/{org}/settings/delete`.
pub(super) async fn delete(
    visitor: Visitor,
    _: CurrentUser,
    org: Org<Owners>,
    CsrfForm(form): CsrfForm<Confirmation>,
) -> Result<Redirect, PageError> {
    let name = &org.owner.name;
    check_confirmation(name, &form.confirm)?;
    Ok(
        match visitor.state().forge.organizations.delete(&org.owner).await {
            Ok(()) => {
                redirect(memberships::PATH).success(format!("The organisation {name} was deleted."))
            }
            Err(error) => redirect(format!("/org/{name}/settings")).error(public_message(&error)),
        },
    )
}
