use std::sync::Arc;

use axum::extract::FromRequestParts;
use axum::response::{IntoResponse, Response};
use domain::{Action, Repository, Unit};
use frontend_content::limits::MAX_PAGE_PATH_BYTES;
use frontend_content::{Accounts, RevisionError};
use frontend_core::AppState;
use frontend_core::api::ApiError;
use frontend_core::new_commit::branch_name;
use frontend_core::permission::{Read, Repo, Write};
use frontend_core::request::{Peer, RequestId, encode_path};
use frontend_ui::components::Button;
use frontend_ui::error::PageError;
use frontend_ui::icons;
use frontend_ui::layout::Page;
use frontend_ui::visitor::Visitor;
use git_store::{CommitWriter, View};
use http::StatusCode;
use http::request::Parts;
use maud::Markup;

use crate::location::Location;

/// The context of a page about a repository's code. As an extractor it requires read access.
pub struct CodePage {
    /// The viewer of the page.
    pub visitor: Visitor,
    /// The repository.
    pub repo: Repository,
    /// Its refs and objects.
    pub view: View,
    /// The repository's address, such as `/alice/project`.
    pub url: String,
}

impl CodePage {
    /// Opens a repository that the visitor may read.
    #[boxed::future]
    pub async fn open(visitor: Visitor, repo: Repository) -> Result<Self, PageError> {
        Ok(Self {
            view: View::open(&visitor.state().git, &repo).await?,
            url: format!("/{}", repo.full_name()),
            visitor,
            repo,
        })
    }

    /// Resolves the revision and path at the end of an address.
    #[boxed::future]
    pub async fn locate(&self, text: &str) -> Result<Location, RevisionError> {
        let location = Location::find(&self.view, &self.repo, text).await?;
        // A page repeats its path in many links.
        match location.path.len() <= MAX_PAGE_PATH_BYTES {
            true => Ok(location),
            false => Err(RevisionError::NotFound(location.name)),
        }
    }

    /// Like [`Self::locate`], but follows a renamed branch. Also returns whether it did.
    #[boxed::future]
    pub async fn follow(&self, text: &str) -> Result<(Location, bool), RevisionError> {
        match self.locate(text).await {
            Err(RevisionError::NotFound(_)) if text.len() <= MAX_PAGE_PATH_BYTES => {
                Location::follow(&self.view, &self.repo, text, self.visitor.cross_links()).await
            }
            found => Ok((found?, false)),
        }
    }

    /// Returns the name of the default branch, which may not exist yet.
    pub fn default_branch(&self) -> &str {
        let head = self.view.refs().head_target();
        head.and_then(|head| head.as_branch()).unwrap_or("main")
    }

    /// Returns whether the visitor may push.
    pub fn can_write(&self) -> bool {
        let viewer = &self.visitor.viewer;
        self.repo.mirror.is_none() && self.repo.allows(viewer, Action::Write, Unit::Code)
    }

    /// Returns the button that opens a pull request from one branch into another, if the visitor
    /// may open one.
    pub fn pull_request_button(&self, base: &str, head: &str) -> Option<Button> {
        let exists =
            |name| branch_name(name).is_ok_and(|name| self.view.refs().get(&name).is_some());
        let is_allowed = self.repo.archived.is_none()
            && self
                .repo
                .allows(&self.visitor.viewer, Action::Read, Unit::Pulls);
        (is_allowed && exists(base) && exists(head)).then(|| {
            let (base, head) = (encode_path(base), encode_path(head));
            let url = format!("{}/pulls/new?base={base}&head={head}", self.url);
            Button::link("Create pull request", url).icon(icons::LuGitPullRequest)
        })
    }

    /// Returns the trimmed value of a query parameter; empty if it is missing.
    pub fn query(&self, name: &str) -> String {
        self.visitor
            .query(name)
            .unwrap_or_default()
            .trim()
            .to_owned()
    }

    /// Loads the accounts that have these addresses, in one query.
    #[boxed::future]
    pub async fn accounts(&self, emails: Vec<&str>) -> Result<Accounts<'_>, PageError> {
        Ok(Accounts::load(self.visitor.state(), &self.visitor.viewer, emails).await?)
    }

    /// Renders content in the repository's frame. The repository's name is added to the title.
    #[boxed::future]
    pub async fn render(&self, title: &str, content: Markup) -> Result<Response, PageError> {
        let title = &match title {
            "" => self.repo.full_name(),
            _ => format!("{title} · {}", self.repo.full_name()),
        };
        Page { title, content }
            .in_repository(&self.visitor, &self.repo)
            .await
    }
}

impl FromRequestParts<Arc<AppState>> for CodePage {
    type Rejection = Response;

    async fn from_request_parts(
        parts: &mut Parts,
        state: &Arc<AppState>,
    ) -> Result<Self, Response> {
        let repo = Repo::<Read>::from_request_parts(parts, state).await;
        let repo = repo.map_err(IntoResponse::into_response)?;
        open(parts, state, repo.into_inner()).await
    }
}

/// The context of a page that changes a repository. As an extractor it requires write access.
pub struct WritePage {
    /// The context for reading and rendering.
    pub page: CodePage,
    /// Commits as the visitor.
    pub writer: CommitWriter,
}

impl FromRequestParts<Arc<AppState>> for WritePage {
    type Rejection = Response;

    async fn from_request_parts(
        parts: &mut Parts,
        state: &Arc<AppState>,
    ) -> Result<Self, Response> {
        let repo = Repo::<Write>::from_request_parts(parts, state).await;
        let repo = repo.map_err(|error| explain_refusal(error).into_response())?;
        let page = open(parts, state, repo.into_inner()).await?;
        let request = parts.extensions.get::<RequestId>().copied();
        let request = request.ok_or_else(|| PageError::not_found().into_response())?;
        let (viewer, peer) = (page.visitor.viewer.clone(), Peer::of(&parts.extensions));
        let writer = state.commit_writer(viewer, page.repo.clone(), peer, request);
        Ok(Self { page, writer })
    }
}

async fn open(
    parts: &mut Parts,
    state: &Arc<AppState>,
    repo: Repository,
) -> Result<CodePage, Response> {
    let page = match Visitor::from_request_parts(parts, state).await {
        Ok(visitor) => CodePage::open(visitor, repo).await,
        Err(error) => Err(error),
    };
    page.map_err(IntoResponse::into_response)
}

fn explain_refusal(error: ApiError) -> ApiError {
    match error.status() {
        StatusCode::UNAUTHORIZED | StatusCode::FORBIDDEN => {
            let message = "You may read this repository, but not change it.";
            ApiError::new(StatusCode::FORBIDDEN, message)
        }
        _ => error,
    }
}
