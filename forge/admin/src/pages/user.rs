//! One user's page, and its forms.

use axum::extract::Path;
use axum::response::{IntoResponse, Response};
use domain::User;
use domain::accounts::{AccountEdit, EditAccountError, Visibility};
use domain::automations::Place;
use frontend_core::error::public_message;
use frontend_ui::components::{
    Alert, Button, DangerZone, Heading, date, describe_automations, issued_tokens,
};
use frontend_ui::error::PageError;
use frontend_ui::form::{Confirm, CsrfForm, Errors, Field, Form, check_confirmation};
use frontend_ui::layout::Page;
use frontend_ui::redirect::{Redirect, redirect};
use frontend_ui::visitor::{AdminUser, Visitor};
use maud::{Markup, html};
use serde::Deserialize;

use super::new_user::field_of;
use super::users::badges;
use crate::quotas::page::{limits_path, tiles};

/// Returns the address of a user's page. The suffix keeps it apart from `/-/admin/users/new`.
pub(super) fn user_path(user: &User) -> String {
    action_path(user, "edit")
}

fn action_path(user: &User, action: &str) -> String {
    format!("/-/admin/users/{}/{action}", user.name)
}

async fn find(visitor: &Visitor, name: &str) -> Result<User, PageError> {
    let found = visitor
        .state()
        .forge
        .accounts
        .find_visible(&visitor.viewer, name)
        .await?;
    found.ok_or_else(PageError::not_found)
}

#[derive(Deserialize)]
pub(super) struct AccountForm {
    email: String,
    full_name: String,
    visibility: Visibility,
    #[serde(default)]
    active: bool,
    #[serde(default)]
    admin: bool,
    #[serde(default)]
    restricted: bool,
    #[serde(default)]
    creates_organizations: bool,
}

impl From<&User> for AccountForm {
    fn from(user: &User) -> Self {
        Self {
            email: user.email.clone(),
            full_name: user.full_name.clone(),
            visibility: user.visibility,
            active: user.is_active,
            admin: user.is_admin,
            restricted: user.is_restricted,
            creates_organizations: user.may_create_organizations,
        }
    }
}

pub(super) async fn show(
    _: AdminUser,
    visitor: Visitor,
    Path(name): Path<String>,
) -> Result<Response, PageError> {
    let user = find(&visitor, &name).await?;
    page(
        &visitor,
        &user,
        &(&user).into(),
        [Errors::new(), Errors::new()],
    )
    .await
}

pub(super) async fn edit(
    _: AdminUser,
    visitor: Visitor,
    Path(name): Path<String>,
    CsrfForm(form): CsrfForm<AccountForm>,
) -> Result<Response, PageError> {
    let user = find(&visitor, &name).await?;
    let edit = AccountEdit {
        email: visitor.if_edited("email", form.email.trim()),
        full_name: visitor.if_edited("full_name", form.full_name.trim()),
        visibility: visitor.if_edited("visibility", form.visibility),
        is_active: visitor.if_edited("active", form.active),
        is_admin: visitor.if_edited("admin", form.admin),
        is_restricted: visitor.if_edited("restricted", form.restricted),
        may_create_organizations: visitor
            .if_edited("creates_organizations", form.creates_organizations),
        ..AccountEdit::default()
    };
    let Err(error) = visitor.state().forge.accounts.edit(&user, edit).await else {
        return Ok(redirect(user_path(&user))
            .success("The account was saved.")
            .into_response());
    };
    let field = match &error {
        EditAccountError::Invalid(cause) => field_of(cause),
        _ => "",
    };
    page(
        &visitor,
        &user,
        &form,
        [Errors::from_failure(field, &error), Errors::new()],
    )
    .await
}

#[derive(Deserialize)]
pub(super) struct PasswordForm {
    password: String,
    #[serde(default)]
    must_change_password: bool,
}

pub(super) async fn reset_password(
    _: AdminUser,
    visitor: Visitor,
    Path(name): Path<String>,
    CsrfForm(form): CsrfForm<PasswordForm>,
) -> Result<Response, PageError> {
    let user = find(&visitor, &name).await?;
    let edit = AccountEdit {
        password: Some(&form.password),
        must_change_password: Some(form.must_change_password),
        ..AccountEdit::default()
    };
    let Err(error) = visitor.state().forge.accounts.edit(&user, edit).await else {
        let message = "The password was changed, and the user was signed out everywhere.";
        return Ok(redirect(user_path(&user)).success(message).into_response());
    };
    page(
        &visitor,
        &user,
        &(&user).into(),
        [Errors::new(), Errors::from_failure("password", &error)],
    )
    .await
}

pub(super) async fn reset_two_factor(
    _: AdminUser,
    visitor: Visitor,
    Path(name): Path<String>,
    _: CsrfForm,
) -> Result<Redirect, PageError> {
    let user = find(&visitor, &name).await?;
    let back = redirect(user_path(&user));
    Ok(
        match visitor.state().forge.two_factor.disable(&user).await? {
            true => back.success("Two-factor authentication was turned off."),
            false => back.info("Two-factor authentication was already off."),
        },
    )
}

#[derive(Deserialize)]
pub(super) struct DeleteForm {
    confirm: String,
    #[serde(default)]
    purge: bool,
}

pub(super) async fn delete(
    AdminUser(admin): AdminUser,
    visitor: Visitor,
    Path(name): Path<String>,
    CsrfForm(form): CsrfForm<DeleteForm>,
) -> Result<Redirect, PageError> {
    let user = find(&visitor, &name).await?;
    let back = redirect(user_path(&user));
    if user.id == admin.id {
        return Ok(back.error("You cannot delete yourself here."));
    }
    if let Err(error) = check_confirmation(&user.name, &form.confirm) {
        return Ok(back.error(error.message));
    }
    Ok(
        match visitor
            .state()
            .forge
            .accounts
            .delete(&user, form.purge)
            .await
        {
            Ok(()) => {
                redirect("/-/admin/users").success(format!("The user {} was deleted.", user.name))
            }
            Err(error) => back.error(public_message(&error)),
        },
    )
}

async fn page(
    visitor: &Visitor,
    user: &User,
    values: &AccountForm,
    [account_errors, password_errors]: [Errors; 2],
) -> Result<Response, PageError> {
    let forge = &visitor.state().forge;
    let quotas = forge.quotas.of(user.id).await?;
    let automations = forge
        .automations
        .depending_on(Place::Site, &[user.id])
        .await?;
    let automations_path = format!("/-/admin/automations?responsible={}", user.name);
    let has_two_factor = forge.two_factor.is_enabled(user.id).await?;
    let two_factor = if has_two_factor { "on" } else { "off" };
    let heading = Heading::page(html! { (user.name) " " (badges(user)) })
        .description(html! { "Joined " (date(user.created)) ". Two-factor authentication is " (two_factor) "." })
        .action(Button::link("Profile", format!("/{}", user.name)))
        .action(Button::link("Automations", &automations_path))
        .action(Button::link(
            "Audit log",
            format!("/-/admin/audit?owner={}", user.name),
        ));
    let password = Form::post(visitor, action_path(user, "password"))
        .errors(&password_errors)
        .field(
            Field::password("password", "New password")
                .autocomplete("new-password")
                .required(),
        )
        .field(Field::checkbox(
            "must_change_password",
            "Require a new password at the next sign-in",
            true,
        ))
        .button(Button::submit("Reset password"));
    let content = html! {
        (heading)
        (issued_tokens(&automations, user.id, &automations_path))
        @if let Some(summary) = describe_automations(&automations, user.id) {
            (Alert::info(html! {
                "Disabling or deleting this account pauses " strong { (summary) } ". "
                a href=(automations_path) { "Review or take over" }
            }))
        }
        (account_form(visitor, user, values).errors(&account_errors))
        (Heading::section("Repositories")
            .description("Give them to another owner when the user leaves. The account can stay disabled.")
            .action(Button::link("Transfer repositories", action_path(user, "transfer")).small()))
        (Heading::section("Storage").action(Button::link("Change quotas", limits_path(&user.name)).small()))
        (tiles(visitor, &quotas))
        (Heading::section("Password").description("A reset ends the user's sessions. Tokens and keys stay valid."))
        (password)
        (danger_zone(visitor, user, has_two_factor))
    };
    let status = account_errors.status().max(password_errors.status());
    Ok((
        status,
        Page {
            title: &user.name,
            content,
        }
        .in_administration(visitor),
    )
        .into_response())
}

fn account_form(visitor: &Visitor, user: &User, values: &AccountForm) -> Form {
    let audiences = [
        ("public", "Public: everyone"),
        ("limited", "Limited: signed-in users"),
        ("private", "Private: only administrators"),
    ];
    Form::post(visitor, user_path(user)).edit()
        .field(
            Field::email("email", "Email address")
                .value(&values.email)
                .required(),
        )
        .field(Field::text("full_name", "Full name").value(&values.full_name))
        .field(
            Field::select("visibility", "Visibility", audiences).value(values.visibility.as_str()),
        )
        .field(
            Field::checkbox("active", "Active", values.active)
                .hint("A disabled user cannot sign in, and what they own is hidden. Administrators still reach their repositories."),
        )
        .field(
            Field::checkbox("admin", "Site administrator", values.admin)
                .hint("May read and change everything."),
        )
        .field(
            Field::checkbox("restricted", "Restricted", values.restricted)
                .hint("Sees only repositories that they own or were given access to."),
        )
        .field(Field::checkbox(
            "creates_organizations",
            "May create organisations",
            values.creates_organizations,
        ))
        .submit("Save account")
}

fn danger_zone(visitor: &Visitor, user: &User, has_two_factor: bool) -> Markup {
    let mut zone = DangerZone::new();
    if has_two_factor {
        let reset = Confirm::new(visitor, action_path(user, "two_factor"), "Reset two-factor")
            .message("The password alone will then sign in. Make sure that the request came from this user.");
        let text = "For a user who has lost both the authenticator and the recovery codes.";
        zone = zone.row("Reset two-factor authentication", text, reset);
    }
    if visitor.viewer.account() != Some(user.id) {
        let delete = Confirm::new(visitor, action_path(user, "delete"), "Delete user")
            .title(format!("Delete {}?", user.name))
            .message("The account, its keys and its tokens are deleted for good. Unless you erase them, its deleted repositories pass to you and stay restorable.")
            .field(Field::checkbox(
                "purge",
                "Also erase the user's repositories and packages",
                false,
            ))
            .type_name(&user.name);
        zone = zone.row(
            "Delete this user",
            "This cannot be undone. To only block sign-in, clear “Active”.",
            delete,
        );
    }
    html! { (zone) }
}
