//! The pages in a repository's settings: the form with the list of purges, the preview and the status.

mod preview;
mod status;

use std::sync::Arc;

use axum::response::{IntoResponse, Response};
use axum::{Extension, Router};
use domain::Repository;
use frontend_core::AppState;
use frontend_core::permission::{Administer, Repo};
use frontend_core::routing::{get, post};
use frontend_ui::components::{Alert, Heading, Pager, relative_time};
use frontend_ui::error::PageError;
use frontend_ui::form::{Errors, Field, Form};
use frontend_ui::layout::Page;
use frontend_ui::visitor::{CurrentUser, Visitor};
use maud::html;
use serde::Deserialize;

use crate::PurgeModule;
use crate::error::PurgeError;
use crate::leak::PurgeOption;
use crate::status::settings_path;

pub(crate) fn routes() -> Router<Arc<AppState>> {
    let path = |rest: &str| format!("/{{owner}}/{{repo}}/settings/purges{rest}");
    Router::new()
        .route(&path(""), get(show).merge(post(preview::start)))
        .route(&path("/preview"), post(preview::show))
        .route(&path("/{id}"), get(status::show))
        .route(&path("/{id}/unblock"), post(status::unblock))
}

/// The form's fields, each with one entry per line.
#[derive(Default, Deserialize)]
#[serde(default)]
struct PurgeForm {
    commits: String,
    paths: String,
    blobs: String,
    lfs_objects: String,
    secret_findings: String,
    wiki: bool,
    confirm: String,
}

impl PurgeForm {
    /// Returns the name, label, hint and value of each field.
    #[rustfmt::skip]
    fn fields(&self) -> [(&'static str, &'static str, &'static str, &str); 5] {
        [
            ("paths", "Files", "Paths of files or directories. Every version is purged.", &self.paths),
            ("commits", "Commits", "Ids of commits, with their messages and the files that only they have added.", &self.commits),
            ("blobs", "Versions of files", "Blob ids, as git rev-parse COMMIT:PATH prints them.", &self.blobs),
            ("lfs_objects", "LFS objects", "Their SHA-256, as git lfs ls-files --long prints it.", &self.lfs_objects),
            ("secret_findings", "Secret findings", "Their ids. Every version of the file that has the secret is purged.", &self.secret_findings),
        ]
    }

    /// Returns the names and values that a form needs to send the request again.
    fn values(&self) -> impl Iterator<Item = (&'static str, &str)> {
        let texts = self.fields().map(|it| (it.0, it.3));
        texts
            .into_iter()
            .chain(self.wiki.then_some(("wiki", "true")))
    }

    fn request(&self) -> Result<PurgeOption, PurgeError> {
        let lines = |text: &str| {
            let lines = text.lines().map(str::trim).filter(|line| !line.is_empty());
            Vec::from_iter(lines.map(str::to_owned))
        };
        let findings = lines(&self.secret_findings).into_iter().map(|value| {
            value.parse().map_err(|_| PurgeError::Unknown {
                field: "secret_findings",
                noun: "secret finding",
                value,
            })
        });
        Ok(PurgeOption {
            commits: lines(&self.commits),
            paths: lines(&self.paths),
            blobs: lines(&self.blobs),
            lfs_objects: lines(&self.lfs_objects),
            secret_findings: findings.collect::<Result<_, _>>()?,
            wiki: self.wiki,
        })
    }
}

async fn show(
    _: CurrentUser,
    visitor: Visitor,
    Extension(module): Extension<PurgeModule>,
    repo: Repo<Administer>,
) -> Result<Response, PageError> {
    let input = PurgeForm {
        secret_findings: visitor.query("finding").unwrap_or_default(),
        ..PurgeForm::default()
    };
    Box::pin(form_page(&module, &visitor, &repo, &input, &Errors::new())).await
}

async fn form_page(
    module: &PurgeModule,
    visitor: &Visitor,
    repository: &Repository,
    input: &PurgeForm,
    errors: &Errors,
) -> Result<Response, PageError> {
    let (path, pager) = (settings_path(repository), Pager::new(visitor));
    let client = (&visitor.viewer, visitor.base());
    let purges = module.list(client, repository, pager.slice()).await?;
    let mut form = Form::post(visitor, format!("{path}/preview")).errors(errors);
    for (name, label, hint, value) in input.fields() {
        form = form.field(
            Field::textarea(name, label)
                .rows(2)
                .monospace()
                .hint(hint)
                .value(value),
        );
    }
    let label = "These files and commits are in the wiki";
    form = form.field(Field::checkbox("wiki", label, input.wiki));
    let title = "Purge content";
    let content = html! {
        (Heading::page(title).description(
            "Remove leaked commits and files from this repository and its forks for good. Enter one per line."
        ))
        (Alert::warning("Revoke a leaked credential first. Anyone who could read it may have a copy."))
        (form.submit("Preview"))
        @if !purges.items.is_empty() {
            (Heading::section("Purges"))
            div.card { ul.list {
                @for purge in &purges.items { li {
                    div.grow {
                        a.name href={ (path) "/" (purge.id) } { (status::title(purge)) }
                        p.meta {
                            "Started " (relative_time(visitor, purge.created))
                            @if let Some(creator) = &purge.creator { " by " (creator) }
                        }
                    }
                    (status::stage_badge(purge.status))
                } }
            } }
            (pager.links(purges.total))
        }
    };
    let page = Page { title, content }.in_repository_settings(visitor, repository);
    let page = page.await?;
    Ok(match errors.is_empty() {
        true => page,
        false => (errors.status(), page).into_response(),
    })
}
