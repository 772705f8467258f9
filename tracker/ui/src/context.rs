//! The request for a page of a repository's tracker.

use std::sync::Arc;

use axum::extract::FromRequestParts;
use axum::response::{IntoResponse, Response};
use domain::{Action, Repository, Unit, Viewer};
use frontend_core::AppState;
use frontend_core::permission::{AnyUnit, Read, Repo};
use frontend_ui::error::PageError;
use frontend_ui::form::Errors;
use frontend_ui::layout::Page;
use frontend_ui::visitor::Visitor;
use http::request::Parts;
use maud::Markup;
use tracker_core::{Kind, Tracker, TrackerError};

/// The result of a page handler.
pub type Result<T = Response, E = PageError> = std::result::Result<T, E>;

/// A visitor in a repository of which they may read some unit. It is an extractor. The tracker's
/// use cases check the unit.
#[derive(Clone, Debug)]
pub struct Context {
    /// The person looking at the page.
    pub visitor: Visitor,
    /// The use cases.
    pub tracker: Tracker,
    /// The repository.
    pub repo: Repository,
}

impl FromRequestParts<Arc<AppState>> for Context {
    type Rejection = Response;

    async fn from_request_parts(
        parts: &mut Parts,
        state: &Arc<AppState>,
    ) -> Result<Self, Response> {
        let repo: Repo<Read, AnyUnit> = extract(parts, state).await?;
        Ok(Self {
            visitor: extract(parts, state).await?,
            tracker: extract(parts, state).await?,
            repo: repo.into_inner(),
        })
    }
}

/// Runs an extractor inside another.
pub async fn extract<T: FromRequestParts<Arc<AppState>>>(
    parts: &mut Parts,
    state: &Arc<AppState>,
) -> Result<T, Response> {
    T::from_request_parts(parts, state)
        .await
        .map_err(IntoResponse::into_response)
}

impl Context {
    /// Returns the viewer whose permissions apply.
    pub fn viewer(&self) -> &Viewer {
        &self.visitor.viewer
    }

    /// Returns the path of a page of the repository.
    pub fn path(&self, rest: &str) -> String {
        format!("/{}/{rest}", self.repo.full_name())
    }

    /// Returns the path of the list of issues or of pull requests.
    pub fn list_path(&self, kind: Kind) -> String {
        self.path(if kind == Kind::Pull {
            "pulls"
        } else {
            "issues"
        })
    }

    /// Returns the kind that labels and milestones link to: issues, unless they are hidden.
    pub fn main_kind(&self) -> Kind {
        Kind::of(!self.repo.allows(self.viewer(), Action::Read, Unit::Issues))
    }

    /// Makes the pages appear under the tab of this kind.
    pub fn under_tab(mut self, kind: Kind) -> Self {
        self.visitor = self.visitor.under_tab(self.list_path(kind));
        self
    }

    /// Renders a page in the repository's frame, with the status of its form's errors.
    #[boxed::future]
    pub async fn page(&self, title: &str, content: Markup, errors: &Errors) -> Result {
        let title = &format!("{title} · {}", self.repo.full_name());
        let page = Page { title, content }
            .in_repository(&self.visitor, &self.repo)
            .await?;
        Ok((errors.status(), page).into_response())
    }
}

/// Returns a use case's error as that of the field that caused it.
pub fn refusal(error: &TrackerError) -> Errors {
    Errors::from_failure(error.field().unwrap_or_default(), error)
}

/// Converts an error so that a hidden issue looks like any other missing page.
pub fn page_error(error: TrackerError) -> PageError {
    match error {
        TrackerError::NotFound => PageError::not_found(),
        error => error.into(),
    }
}
