//! The handlers of a repository's general settings.

use axum::response::{IntoResponse, Response};
use domain::repositories::{Edit, TopicSet};
use domain::{Repository, Unit};
use frontend_core::permission::Maintain;
use frontend_core::permission::{Administer, Own, Repo};
use frontend_repositories::FieldError;
use frontend_ui::error::PageError;
use frontend_ui::form::{CsrfForm, check_confirmation};
use frontend_ui::redirect::redirect;
use frontend_ui::visitor::{CurrentUser, Visitor};
use serde::Deserialize;

use crate::manage::deleted;
use crate::manage::fields::parse_visibility;
use crate::manage::settings_view::{Rejected, Section, page};

/// The units that can be turned off, with their labels and descriptions.
pub(super) const FEATURES: [(Unit, &str, &str); 7] = [
    (Unit::Issues, "Issues", "Bugs, tasks and ideas."),
    (
        Unit::Pulls,
        "Pull requests",
        "Proposed changes and their reviews.",
    ),
    (Unit::Releases, "Releases", "Versions with notes and files."),
    (Unit::Wiki, "Wiki", "Documentation in Markdown."),
    (
        Unit::Packages,
        "Packages",
        "Packages linked to this repository.",
    ),
    (Unit::Actions, "Actions", "Workflows that run on events."),
    (Unit::Projects, "Projects", "Boards that plan the work."),
];

/// The fields of all forms on the page. Each form sends only its own.
#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub(super) struct SettingsForm {
    pub(super) description: Option<String>,
    pub(super) website: Option<String>,
    pub(super) topics: Option<String>,
    pub(super) template: bool,
    pub(super) default_branch: Option<String>,
    pub(super) name: Option<String>,
    units: Vec<String>,
    visibility: String,
    archived: bool,
    confirm: String,
}

type Submitted = CsrfForm<SettingsForm>;

/// `GET /{owner}/{repo}/settings`
pub(super) async fn show(
    visitor: Visitor,
    _: CurrentUser,
    repo: Repo<Maintain>,
) -> Result<Response, PageError> {
    page(&visitor, &repo, None).await
}

async fn apply(
    visitor: &Visitor,
    repo: &Repository,
    edit: Edit<'_>,
) -> Result<Repository, FieldError> {
    frontend_repositories::edit(visitor.state(), &visitor.viewer, repo, edit).await
}

/// Leads back to the settings with a confirmation, or shows them with the input and its error.
async fn finish(
    visitor: &Visitor,
    repo: &Repository,
    (section, form): (Section, &SettingsForm),
    result: Result<Repository, FieldError>,
) -> Result<Response, PageError> {
    match result {
        Ok(saved) => {
            let target = redirect(format!("/{}/settings", saved.full_name()));
            Ok(target.success("The settings were saved.").into_response())
        }
        Err(error) => {
            let errors = error.into();
            page(
                visitor,
                repo,
                Some(Rejected {
                    section,
                    form,
                    errors,
                }),
            )
            .await
        }
    }
}

/// `POST /{owner}/{repo}/settings`
pub(super) async fn save_general(
    visitor: Visitor,
    repo: Repo<Maintain>,
    CsrfForm(form): Submitted,
) -> Result<Response, PageError> {
    let save = async {
        let split = |text: &str| TopicSet::new(text.split(|c: char| c == ',' || c.is_whitespace()));
        let topics = visitor
            .if_edited("topics", form.topics.as_deref())
            .flatten()
            .map(split)
            .transpose()?;
        let edit = Edit {
            description: visitor
                .if_edited("description", form.description.as_deref())
                .flatten()
                .map(str::trim),
            website: visitor
                .if_edited("website", form.website.as_deref())
                .flatten()
                .map(str::trim),
            is_template: visitor.if_edited("template", form.template),
            ..Edit::default()
        };
        let saved = apply(&visitor, &repo, edit).await?;
        if let Some(topics) = topics {
            visitor
                .state()
                .forge
                .repositories
                .set_topics(&visitor.viewer, &saved, &topics)
                .await?;
        }
        Ok(saved)
    };
    let result = save.await;
    finish(&visitor, &repo, (Section::General, &form), result).await
}

/// `POST /{owner}/{repo}/settings/features`
pub(super) async fn save_features(
    visitor: Visitor,
    repo: Repo<Administer>,
    CsrfForm(form): Submitted,
) -> Result<Response, PageError> {
    let mut edit = Edit::default();
    for (unit, ..) in FEATURES {
        match form.units.iter().any(|name| name == unit.as_str()) {
            true => edit.enable.insert(unit),
            false => edit.disable.insert(unit),
        }
    }
    let result = apply(&visitor, &repo, edit).await;
    finish(&visitor, &repo, (Section::Other, &form), result).await
}

/// `POST /{owner}/{repo}/settings/default-branch`
pub(super) async fn save_default_branch(
    visitor: Visitor,
    repo: Repo<Administer>,
    CsrfForm(form): Submitted,
) -> Result<Response, PageError> {
    let edit = Edit {
        default_branch: visitor.if_edited(
            "default_branch",
            form.default_branch.as_deref().unwrap_or_default().trim(),
        ),
        ..Edit::default()
    };
    let result = apply(&visitor, &repo, edit).await;
    finish(&visitor, &repo, (Section::DefaultBranch, &form), result).await
}

/// `POST /{owner}/{repo}/settings/rename`
pub(super) async fn rename(
    visitor: Visitor,
    repo: Repo<Administer>,
    CsrfForm(form): Submitted,
) -> Result<Response, PageError> {
    let edit = Edit {
        name: Some(form.name.as_deref().unwrap_or_default().trim()),
        ..Edit::default()
    };
    let result = apply(&visitor, &repo, edit).await;
    finish(&visitor, &repo, (Section::Name, &form), result).await
}

/// `POST /{owner}/{repo}/settings/visibility`
pub(super) async fn save_visibility(
    visitor: Visitor,
    repo: Repo<Administer>,
    CsrfForm(form): Submitted,
) -> Result<Response, PageError> {
    let save = async {
        let edit = Edit {
            visibility: Some(parse_visibility(&form.visibility)?),
            ..Edit::default()
        };
        apply(&visitor, &repo, edit).await
    };
    let result = save.await;
    finish(&visitor, &repo, (Section::Other, &form), result).await
}

/// `POST /{owner}/{repo}/settings/archive`
pub(super) async fn archive(
    visitor: Visitor,
    repo: Repo<Administer>,
    CsrfForm(form): Submitted,
) -> Result<Response, PageError> {
    let edit = Edit {
        is_archived: Some(form.archived),
        ..Edit::default()
    };
    let result = apply(&visitor, &repo, edit).await;
    finish(&visitor, &repo, (Section::Other, &form), result).await
}

/// `POST /{owner}/{repo}/settings/delete`
pub(super) async fn delete(
    visitor: Visitor,
    repo: Repo<Own>,
    CsrfForm(form): Submitted,
) -> Result<Response, PageError> {
    let (state, name) = (visitor.state(), repo.full_name());
    check_confirmation(&name, &form.confirm)?;
    let window = state.config.undelete_window();
    let repositories = &state.forge.repositories;
    let window = repositories.remove_by_policy(&repo, window).await?;
    let target = match window.is_zero() {
        true => format!("/{}", repo.owner.name),
        false => deleted::PATH.to_owned(),
    };
    Ok(redirect(target)
        .success(format!("{name} was deleted."))
        .into_response())
}
