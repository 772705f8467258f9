//! The two forms that start imports: the source, and then its repositories.

use axum::Extension;
use axum::response::IntoResponse;
use domain::User;
use frontend_core::api::ApiError;
use frontend_ui::components::{Alert, Button, Heading};
use frontend_ui::form::{Choice, CsrfForm, Errors, Field, Form};
use frontend_ui::layout::Page;
use frontend_ui::redirect::redirect;
use frontend_ui::visitor::{CurrentUser, Visitor};
use integrations_sources::model::Project;
use integrations_sources::{Application, Credentials, Service};
use maud::html;
use serde::Deserialize;

use super::parts::{self, OWNER_PACKAGES, PARTS};
use super::{IMPORTS, Result, SELECTION, WIZARD, message, oauth, page_error};
use crate::ImportModule;
use crate::import::to_json;
use crate::limits::SELECTED_REPOSITORIES;
use crate::plan::Options;
use crate::start::{NewImport, Origin, credentials};

#[derive(Default, Deserialize)]
#[serde(default)]
pub(super) struct SourceForm {
    service: String,
    address: String,
    username: String,
    secret: String,
    /// The encrypted token of a sign-in at the source, which replaces `secret`.
    grant: String,
}

impl SourceForm {
    fn origin(&self, visitor: &Visitor, module: &ImportModule) -> Result<Origin, ApiError> {
        if self.grant.is_empty() {
            let credentials = credentials(&self.username, &self.secret)?;
            return Origin::new(&self.service, &self.address, credentials);
        }
        let expired = || ApiError::invalid(oauth::EXPIRED);
        let application = Service::parse(&self.service).and_then(|it| module.application(it));
        let application = application.ok_or_else(expired)?;
        let token = oauth::granted(visitor, application.service, &self.grant);
        let origin = Origin::new(&self.service, &self.address, token.ok_or_else(expired)?)?;
        match application.covers(&origin.address) {
            true => Ok(origin),
            false => Err(ApiError::invalid(format!(
                "the address must start with {}",
                application.url
            ))),
        }
    }
}

#[derive(Default, Deserialize)]
#[serde(default)]
pub(super) struct SelectionForm {
    service: String,
    address: String,
    /// The credentials of the first form, encrypted for this user and address.
    credentials: String,
    repositories: Vec<String>,
    owner: String,
    name: String,
    visibility: String,
    parts: Vec<String>,
    update: Option<String>,
    overwrite: Option<String>,
}

impl SelectionForm {
    fn purpose(&self, user: &User) -> String {
        format!("import/wizard/{}/{}", user.id, self.address)
    }

    /// The owner's packages come with the first repository.
    fn options(&self, is_first: bool) -> Options {
        let mut options = parts::apply(&self.parts, &Options::default());
        options.owner_packages &= is_first;
        options.overwrites = self.overwrite.is_some() && self.update.is_some();
        options
    }
}

/// `GET /repo/migrate`
pub(super) async fn show(
    visitor: Visitor,
    _: CurrentUser,
    Extension(module): Extension<ImportModule>,
) -> Result {
    let form = SourceForm {
        service: "github".to_owned(),
        ..SourceForm::default()
    };
    source_page(&visitor, &module, &form, &Errors::new())
}

/// Asks for the address after a sign-in at the source.
pub(super) fn signed_in_page(
    visitor: &Visitor,
    module: &ImportModule,
    application: &Application,
    grant: String,
) -> Result {
    let form = SourceForm {
        service: application.service.name().to_lowercase(),
        address: application.url.to_string(),
        grant,
        ..SourceForm::default()
    };
    source_page(visitor, module, &form, &Errors::new())
}

fn source_page(
    visitor: &Visitor,
    module: &ImportModule,
    input: &SourceForm,
    errors: &Errors,
) -> Result {
    let services = Service::ALL.map(|it| Choice::new(it.name().to_lowercase(), it.name()));
    let git =
        Choice::new("git", "Any git server").description("Code, LFS objects and the wiki only.");
    let services = Field::radios("service", "Source", services.into_iter().chain([git]));
    let address = Field::input("url", "address", "Address")
        .value(&input.address)
        .placeholder("https://github.com/example")
        .hint("Of one repository, or of an organisation, group or workspace to choose from.")
        .required();
    let token = Field::password("secret", "Access token")
        .autocomplete("off")
        .hint("It only needs to read. It is stored encrypted, and deleted when the import has finished.");
    let username = Field::text("username", "User name")
        .value(&input.username)
        .autocomplete("off")
        .hint("Only with a password, or your email address with a Bitbucket API token.");
    let (form, is_signed_in) = (
        Form::post(visitor, WIZARD).errors(errors),
        !input.grant.is_empty(),
    );
    let form = if is_signed_in {
        let form = form
            .hidden("service", &input.service)
            .hidden("grant", &input.grant);
        form.field(address).submit("Continue").cancel(WIZARD)
    } else {
        let form = form.field(services.value(&input.service)).field(address);
        form.field(token).field(username).submit("Continue")
    };
    let title = "Import repositories";
    let heading = Heading::page(title)
        .description(
            "Copies repositories with their history, issues, pull requests, releases and packages.",
        )
        .action(Button::link("Your imports", IMPORTS));
    let content = html! { div.medium.stack {
        (heading)
        @if is_signed_in {
            (Alert::success("You are signed in at the source."))
        } @else if !module.applications.is_empty() {
            div.row { @for it in module.applications.iter() {
                (Button::link(format!("Sign in with {}", it.service.name()), oauth::path(it.service)))
            } }
            p.faint { "Or name a source and enter a token." }
        }
        (form)
    } };
    Ok((errors.status(), Page { title, content }.render(visitor)).into_response())
}

/// `POST /repo/migrate`
pub(super) async fn choose(
    visitor: Visitor,
    CurrentUser(user): CurrentUser,
    Extension(module): Extension<ImportModule>,
    CsrfForm(input): CsrfForm<SourceForm>,
) -> Result {
    let found = async {
        let origin = input.origin(&visitor, &module)?;
        match module.discover(&origin).await? {
            projects if projects.is_empty() => {
                Err(ApiError::invalid("no repository was found there"))
            }
            projects => Ok((origin, projects)),
        }
    };
    let (origin, projects) = match Box::pin(found).await {
        Ok(found) => found,
        Err(error) => {
            let address = Credentials::split(&input.address).0;
            let errors = Errors::of("address", message(&error));
            return source_page(&visitor, &module, &SourceForm { address, ..input }, &errors);
        }
    };
    let selected = projects
        .iter()
        .filter(|_| projects.len() <= SELECTED_REPOSITORIES);
    let mut form = SelectionForm {
        service: input.service,
        address: origin.address.clone(),
        repositories: selected.map(|it| it.address.clone()).collect(),
        parts: (PARTS.iter().filter(|it| it.0 != OWNER_PACKAGES))
            .map(|it| it.0.to_owned())
            .collect(),
        ..SelectionForm::default()
    };
    if !origin.credentials.secret.is_empty() {
        let (purpose, json) = (form.purpose(&user), to_json(&origin.credentials)?);
        let encrypted = module.state.forge.secrets.encrypt(&purpose, &json).await;
        form.credentials = encrypted.map_err(|it| page_error(ApiError::invalid(it.to_string())))?;
    }
    selection_page(&visitor, &origin, &projects, &form, &Errors::new()).await
}

async fn selection_page(
    visitor: &Visitor,
    origin: &Origin,
    projects: &[Project],
    input: &SelectionForm,
    errors: &Errors,
) -> Result {
    let organizations = &visitor.state().forge.organizations;
    let owners = organizations.creatable_namespaces(&visitor.viewer).await?;
    let owners = owners
        .into_iter()
        .map(|it| (it.owner.name.clone(), it.owner.name));
    let repositories = projects.iter().map(|it| {
        let visibility = if it.is_private { "Private" } else { "Public" };
        let path = it.address.splitn(4, '/').last().unwrap_or_default();
        Choice::new(&it.address, &it.name).description(format!("{visibility} · {path}"))
    });
    let label = "Update the repositories that were imported before";
    let update = Field::checkbox("update", label, input.update.is_some());
    let visibilities = [
        ("", "As at the source"),
        ("private", "Private"),
        ("public", "Public"),
    ];
    let name = Field::text("name", "Repository name").value(&input.name);
    let form = Form::post(visitor, SELECTION)
        .errors(errors)
        .hidden("service", &input.service)
        .hidden("address", &input.address)
        .hidden("credentials", &input.credentials)
        .field(
            Field::checkboxes("repositories", "Repositories", repositories)
                .values(&input.repositories),
        )
        .field(Field::select("owner", "Owner", owners).value(&input.owner))
        .field_if(
            projects.len() == 1,
            name.placeholder(projects.first().map_or("", |it| &it.name)),
        )
        .field(Field::select("visibility", "Visibility", visibilities).value(&input.visibility))
        .field(parts::field(origin.service.is_some(), None).values(&input.parts))
        .field(update.hint("Brings what has changed at the source since."))
        .field(parts::overwrite(input.overwrite.is_some()))
        .submit("Start import")
        .cancel(WIZARD);
    let title = "Choose what to import";
    let heading =
        Heading::page(title).description("A repository appears when its import has finished.");
    let content = html! { div.medium.import-selection { (heading) (form) } };
    Ok((errors.status(), Page { title, content }.render(visitor)).into_response())
}

/// `POST /repo/migrate/start`
pub(super) async fn start(
    visitor: Visitor,
    CurrentUser(user): CurrentUser,
    Extension(module): Extension<ImportModule>,
    CsrfForm(mut input): CsrfForm<SelectionForm>,
) -> Result {
    let (forge, viewer) = (&module.state.forge, &visitor.viewer);
    let json = forge
        .secrets
        .decrypt(&input.purpose(&user), &input.credentials);
    let credentials = json.ok().and_then(|json| serde_json::from_str(&json).ok());
    let origin = Origin::new(
        &input.service,
        &input.address,
        credentials.unwrap_or_default(),
    );
    let origin = origin.map_err(page_error)?;
    // The credentials go only to addresses that the source itself lists.
    let projects = Box::pin(module.discover(&origin))
        .await
        .map_err(page_error)?;
    let selected = Vec::from_iter(
        projects
            .iter()
            .filter(|it| input.repositories.contains(&it.address)),
    );
    let namespace = forge.organizations.namespace(viewer, &input.owner).await?;
    let (mut started, mut problems) = (Vec::new(), Vec::new());
    match namespace {
        None => problems.push("There is no such owner.".to_owned()),
        Some(_) if !(1..=SELECTED_REPOSITORIES).contains(&selected.len()) => {
            problems.push(format!(
                "Choose between 1 and {SELECTED_REPOSITORIES} repositories."
            ));
        }
        Some(namespace) => {
            for project in selected {
                let new = NewImport {
                    origin: Origin {
                        address: project.address.clone(),
                        ..origin.clone()
                    },
                    namespace: namespace.clone(),
                    name: match input.name.trim() {
                        "" => project.name.clone(),
                        name => name.to_owned(),
                    },
                    description: String::new(),
                    is_private: (!input.visibility.is_empty())
                        .then_some(input.visibility != "public"),
                    options: input.options(started.is_empty()),
                    updates: input.update.is_some(),
                };
                match Box::pin(module.start(viewer, &user, new)).await {
                    Ok(import) => {
                        input.repositories.retain(|it| *it != project.address);
                        started.push(import.path());
                    }
                    Err(error) => problems.push(format!("{}: {}", project.name, message(&error))),
                }
            }
        }
    }
    if problems.is_empty() {
        let single = started.first().filter(|_| started.len() == 1);
        return Ok(redirect(single.map_or(IMPORTS, String::as_str)).into_response());
    }
    problems.extend((!started.is_empty()).then(|| "The other imports have started.".to_owned()));
    let errors = Errors::of("repositories", problems.join(" "));
    selection_page(&visitor, &origin, &projects, &input, &errors).await
}
