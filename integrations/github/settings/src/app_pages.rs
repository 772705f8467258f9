//! The pages on which an owner registers and manages apps.

use std::collections::BTreeMap;

use axum::response::{IntoResponse, Response};
use domain::apps::{App, AppPermissions, AppSettings};
use domain::organizations::OrganizationError;
use frontend_ui::components::{Button, Heading, code_block, relative_time};
use frontend_ui::error::PageError;
use frontend_ui::form::{Confirm, CsrfForm, Errors, Field, Form};
use frontend_ui::layout::Page;
use frontend_ui::redirect::{Redirect, redirect};
use frontend_ui::visitor::{CurrentUser, Visitor};
use github_core::{AppOwner, OwnedApp};
use maud::html;

pub(crate) type Result<T = Response, E = PageError> = std::result::Result<T, E>;
type Input = BTreeMap<String, String>;

pub(crate) fn render(
    visitor: &Visitor,
    owner: &AppOwner,
    page: Page<'_>,
    errors: &Errors,
) -> Response {
    let page = match owner.0.owner.is_organization {
        true => page.in_organization_settings(visitor, &owner.0),
        false => page.in_user_settings(visitor),
    };
    (errors.status(), page).into_response()
}

pub(crate) fn errors_of(error: &OrganizationError) -> Errors {
    Errors::from_failure(
        error
            .field()
            .filter(|it| *it != "permissions")
            .unwrap_or_default(),
        error,
    )
}

fn settings(input: &Input) -> Result<AppSettings, OrganizationError> {
    let mut levels = input.clone();
    levels.retain(|name, level| {
        !level.is_empty() && AppPermissions::offered().any(|it| it.1 == *name)
    });
    Ok(AppSettings {
        description: input
            .get("description")
            .map_or("", |it| it.trim())
            .to_owned(),
        permissions: AppPermissions::parse(&levels)?,
        is_public: input.contains_key("public"),
    })
}

fn input_of(app: &App) -> Input {
    let mut input = app.permissions.levels();
    input.insert("description".to_owned(), app.description.clone());
    input.extend(app.is_public.then(|| ("public".to_owned(), String::new())));
    input
}

async fn overview(visitor: &Visitor, owner: &AppOwner, input: &Input, errors: &Errors) -> Result {
    let (title, path) = ("Apps", owner.settings_path("apps"));
    let apps = visitor
        .state()
        .forge
        .apps()
        .of_owner(owner.0.owner.id)
        .await?;
    let installed = crate::installation_pages::list(visitor, owner).await?;
    let name = Field::text("name", "Name of a new app")
        .values(input.get("name"))
        .required();
    let content = html! {
        (Heading::page(title).description("An app signs in with a private key, as a GitHub App does, and gets tokens for one hour."))
        (installed)
        (Heading::section("Your apps"))
        @if !apps.is_empty() {
            div.card { ul.list { @for app in &apps {
                li { a.name href={ (path) "/" (app.slug) } { (app.slug) } div.meta { span { (app.description) } } }
            } } }
        }
        (Form::post(visitor, &path).errors(errors).field(name).submit("Register app"))
    };
    Ok(render(visitor, owner, Page { title, content }, errors))
}

pub(crate) async fn list(visitor: Visitor, _: CurrentUser, owner: AppOwner) -> Result {
    overview(&visitor, &owner, &Input::new(), &Errors::new()).await
}

pub(crate) async fn create(
    visitor: Visitor,
    owner: AppOwner,
    CsrfForm(input): CsrfForm<Input>,
) -> Result {
    let (apps, name) = (
        visitor.state().forge.apps(),
        input.get("name").map_or("", String::as_str),
    );
    match async { apps.create(&owner.0.owner, name, settings(&input)?).await }.await {
        Ok(app) => Ok(redirect(OwnedApp(owner, app).path(""))
            .success("Choose its permissions, generate a key, and install it.")
            .into_response()),
        Err(error) => overview(&visitor, &owner, &input, &errors_of(&error)).await,
    }
}

fn form(visitor: &Visitor, owned: &OwnedApp, input: &Input, errors: &Errors) -> Form {
    let permissions = AppPermissions::offered().skip(1).map(|(it, name, levels)| {
        let choices = [(String::new(), "no access".to_owned())]
            .into_iter()
            .chain(levels.iter().map(|it| (it.to_string(), it.to_string())));
        Field::select(&name, &name, choices)
            .values(input.get(&name))
            .hint(it.description())
    });
    Form::post(visitor, owned.path("")).edit().errors(errors)
.field(Field::text("description", "Description").values(input.get("description")))
.field(Field::checkbox("public", "Other accounts can install it", input.contains_key("public")))
.markup(html! {
            (Heading::section("Permissions").description("An installation gets a higher level once its owner has accepted it."))
            div.grid { @for field in permissions { (field) } }
        }).submit("Save")
}

async fn page(visitor: &Visitor, owned: &OwnedApp, input: &Input, errors: &Errors) -> Result {
    let (OwnedApp(owner, app), title) = (owned, owned.1.slug.as_str());
    let keys = visitor.state().forge.apps().keys(app.id).await?;
    let heading = Heading::page(title)
        .description(html! { "Its app id and client id is " code { (app.id) } "." })
        .action(Button::link("Webhook", owned.path("/hooks")))
        .action(
            Button::link(
                "Install",
                owner.settings_path(&format!("installations/{title}")),
            )
            .primary(),
        );
    let content = html! {
        (heading) (form(visitor, owned, input, errors))
        (Heading::section("Private keys"))
        @if !keys.is_empty() {
            div.card { ul.list { @for key in &keys {
                li.entry {
                    div.grow { code.wrap { (key.fingerprint) } div.meta { (relative_time(visitor, key.created)) } }
                    (Confirm::new(visitor, owned.path("/keys/delete"), "Delete key").hidden("id", key.id.to_string()).message("The app’s present tokens end too."))
                }
            } } }
        }
        (Form::post(visitor, owned.path("/keys")).button(Button::submit("Generate a private key")))
        (Heading::section("Deletion"))
        (Confirm::new(visitor, owned.path("/delete"), "Delete app").message("Every installation ends. What the app has written stays."))
    };
    Ok(render(visitor, owner, Page { title, content }, errors))
}

pub(crate) async fn show(visitor: Visitor, _: CurrentUser, owned: OwnedApp) -> Result {
    page(&visitor, &owned, &input_of(&owned.1), &Errors::new()).await
}

pub(crate) async fn save(
    visitor: Visitor,
    owned: OwnedApp,
    CsrfForm(input): CsrfForm<Input>,
) -> Result {
    let apps = visitor.state().forge.apps();
    match async { apps.edit(&owned.1, settings(&input)?).await }.await {
        Ok(_) => Ok(redirect(owned.path(""))
            .success("The app was saved.")
            .into_response()),
        Err(error) => page(&visitor, &owned, &input, &errors_of(&error)).await,
    }
}

pub(crate) async fn delete(
    visitor: Visitor,
    OwnedApp(owner, app): OwnedApp,
    _: CsrfForm,
) -> Result<Redirect> {
    visitor.state().forge.apps().delete(&app).await?;
    Ok(redirect(owner.settings_path("apps")).success("The app was deleted."))
}

pub(crate) async fn add_key(visitor: Visitor, owned: OwnedApp, _: CsrfForm) -> Result {
    let (title, (_, pem)) = (
        "New private key",
        crate::keys::add(visitor.state(), &visitor.viewer, &owned.1)
            .await
            .map_err(|it| PageError::new(it.status(), it.message()))?,
    );
    let content = html! {
        (Heading::page(title).description("Copy it before you leave. This site keeps only the public half."))
        (code_block(&pem))
        (Button::link("Back to the app", owned.path("")))
    };
    Ok(render(
        &visitor,
        &owned.0,
        Page { title, content },
        &Errors::new(),
    ))
}

pub(crate) async fn delete_key(
    visitor: Visitor,
    owned: OwnedApp,
    CsrfForm(input): CsrfForm<Input>,
) -> Result<Redirect> {
    let id = input
        .get("id")
        .and_then(|it| it.parse().ok())
        .unwrap_or_default();
    visitor
        .state()
        .forge
        .apps()
        .delete_key(&owned.1, id)
        .await?;
    Ok(redirect(owned.path("")).success("The key was deleted."))
}
