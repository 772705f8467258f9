//! The page for creating a repository.

use axum::Extension;
use axum::response::{IntoResponse, Response};
use domain::repositories::{Filter, NewRepository};
use domain::{Action, Repository, Slice, Unit};
use frontend_core::Committer;
use frontend_core::setup::{RepositorySetups, SettingsKind};
use frontend_repositories::{
    FieldError, InitialFiles, TemplateItems, create, generate, gitignores, licenses, may_copy,
};
use frontend_ui::components::Heading;
use frontend_ui::error::PageError;
use frontend_ui::form::{CsrfForm, Errors, Field, Form};
use frontend_ui::layout::Page;
use frontend_ui::redirect::redirect;
use frontend_ui::visitor::{CurrentUser, Visitor};
use git_id::HashKind;
use maud::html;
use serde::Deserialize;

use crate::manage::fields::{
    description_field, find_owner, name_field, owner_field, parse_visibility, visibility_field,
};

pub(super) const PATH: &str = "/repo/create";

/// The most templates that the form offers. Any other can be chosen from its own page.
const OFFERED_TEMPLATES: u32 = 200;

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub(super) struct NewForm {
    owner: String,
    name: String,
    description: String,
    visibility: String,
    /// `owner/name`, or empty.
    template: String,
    readme: bool,
    gitignores: String,
    license: String,
    default_branch: String,
    sha256: bool,
}

/// `GET /repo/create`
pub(super) async fn show(visitor: Visitor, _: CurrentUser) -> Result<Response, PageError> {
    let form = NewForm {
        owner: visitor.query("owner").unwrap_or_default(),
        template: visitor.query("template").unwrap_or_default(),
        visibility: "private".to_owned(),
        ..NewForm::default()
    };
    page(&visitor, &form, &Errors::new()).await
}

/// `POST /repo/create`
pub(super) async fn submit(
    visitor: Visitor,
    _: CurrentUser,
    committer: Committer,
    Extension(setups): Extension<RepositorySetups>,
    CsrfForm(form): CsrfForm<NewForm>,
) -> Result<Response, PageError> {
    match Box::pin(create_from(&visitor, &committer, &setups, &form)).await {
        Ok(repository) => Ok(redirect(format!("/{}", repository.full_name())).into_response()),
        Err(error) => page(&visitor, &form, &error.into()).await,
    }
}

async fn create_from(
    visitor: &Visitor,
    committer: &Committer,
    setups: &RepositorySetups,
    form: &NewForm,
) -> Result<Repository, FieldError> {
    let (state, namespace) = (visitor.state(), find_owner(visitor, &form.owner).await?);
    let new = NewRepository {
        name: form.name.trim(),
        description: form.description.trim(),
        visibility: parse_visibility(&form.visibility)?,
        default_branch: Some(form.default_branch.trim()).filter(|name| !name.is_empty()),
        hash: if form.sha256 {
            HashKind::Sha256
        } else {
            HashKind::default()
        },
        ..NewRepository::default()
    };
    if form.template.is_empty() {
        let files = InitialFiles {
            readme: form.readme,
            gitignores: &form.gitignores,
            license: &form.license,
        };
        return create(state, committer, namespace, new, files, None).await;
    }
    if form.readme || form.sha256 || !form.gitignores.is_empty() || !form.license.is_empty() {
        let message = "a template decides the files and the hash function; \
                       clear the README, .gitignore, licence and SHA-256 options";
        return Err(FieldError::invalid("template", message));
    }
    let template = find_template(visitor, &form.template)
        .await
        .map_err(FieldError::other)?;
    let template =
        template.ok_or_else(|| FieldError::invalid("template", "there is no such template"))?;
    let labels = setups.get(SettingsKind::Labels);
    let items = TemplateItems {
        content: true,
        topics: true,
        avatar: false,
        settings: Vec::from_iter(labels.filter(|it| may_copy(committer, &template, it.kind()))),
    };
    generate(state, committer, &template, namespace, new, items).await
}

async fn find_template(
    visitor: &Visitor,
    name: &str,
) -> Result<Option<Repository>, domain::DbError> {
    let (owner, name) = name.split_once('/').unwrap_or_default();
    let repositories = &visitor.state().forge.repositories;
    let found = repositories.find_as(&visitor.viewer, owner, name).await?;
    Ok(found.filter(|it| it.is_template && it.allows(&visitor.viewer, Action::Read, Unit::Code)))
}

/// Returns the select box of templates, or `None` if the visitor can use none.
async fn template_field(visitor: &Visitor, selected: &str) -> Result<Option<Field>, PageError> {
    let filter = Filter {
        is_template: Some(true),
        ..Filter::default()
    };
    let slice = Slice {
        limit: OFFERED_TEMPLATES,
        offset: 0,
    };
    let (repositories, viewer) = (&visitor.state().forge.repositories, &visitor.viewer);
    let mut templates = repositories.list(viewer, &filter, slice).await?.items;
    templates.retain(|template| template.allows(viewer, Action::Read, Unit::Code));
    let selected = find_template(visitor, selected)
        .await?
        .map(|it| it.full_name());
    let mut names = Vec::from_iter(
        templates
            .iter()
            .map(Repository::full_name)
            .chain(selected.clone()),
    );
    names.sort_unstable();
    names.dedup();
    let choices = names.iter().map(|name| (name.as_str(), name.as_str()));
    let field = Field::select(
        "template",
        "Template",
        [("", "No template")].into_iter().chain(choices),
    );
    let field = field
        .values(selected)
        .hint("Starts with the template's files in one commit, and its topics.");
    Ok((!names.is_empty()).then_some(field))
}

async fn page(visitor: &Visitor, input: &NewForm, errors: &Errors) -> Result<Response, PageError> {
    let none = || [("", "None")].into_iter();
    let ignores = none().chain(gitignores::names().map(|name| (name, name)));
    let mut licenses = Vec::from_iter(licenses::common().map(|it| (it.name, it.full_name)));
    licenses.sort_unstable_by_key(|(_, name)| *name);
    let mut form = Form::post(visitor, PATH)
        .errors(errors)
        .field(owner_field(visitor, &input.owner).await?)
        .field(
            name_field(&input.name)
                .autofocus()
                .hint("Letters, digits, “-”, “_” and “.”."),
        )
        .field(description_field(&input.description))
        .field(visibility_field(&input.visibility))
        .markup(
            Heading::section("First commit")
                .description("Skip this to push an existing repository."),
        );
    if let Some(field) = template_field(visitor, &input.template).await? {
        form = form.field(field);
    }
    let form = form
        .field(Field::checkbox("readme", "Add a README file", input.readme))
        .field(Field::select("gitignores", ".gitignore", ignores).value(&input.gitignores))
        .field(Field::select("license", "Licence", none().chain(licenses)).value(&input.license))
        .field(
            Field::text("default_branch", "Default branch")
                .value(&input.default_branch)
                .placeholder("main"),
        )
        .field(
            Field::checkbox("sha256", "Name objects by SHA-256", input.sha256)
                .hint("This cannot be changed later, and some tools support only SHA-1."),
        )
        .submit("Create repository");
    let title = "New repository";
    let heading =
        Heading::page(title).description("A repository holds a project's files and their history.");
    let content = html! { div.medium { (heading) (form) } };
    Ok((errors.status(), Page { title, content }.render(visitor)).into_response())
}
