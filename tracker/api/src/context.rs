//! The extractors through which handlers get a repository, an issue or a comment. They refuse a
//! request before its input is read.

use std::marker::PhantomData;
use std::sync::Arc;

use axum::Json;
use axum::extract::FromRequestParts;
use axum::response::Response;
use domain::{Action, Page, Repository, RepositoryKey, Viewer};
use frontend_core::AppState;
use frontend_core::api::ApiError;
use frontend_core::api::paging::Paging;
use frontend_core::permission::{AnyUnit, Permission, Read, Repo, path_parameters};
use frontend_core::request::BaseUrl;
use futures_util::future::join;
use http::StatusCode;
use http::request::Parts;
use serde::{Deserialize, Serialize};
use tracker_core::{
    Comment, EntryId, Issue, IssueEdit, Kind, Post, Tracker, TrackerError, authorize,
    authorize_participant, models,
};

pub(crate) type ApiResult<T = Response> = Result<T, ApiError>;

/// A response with status 201.
pub(crate) type Created<T> = (StatusCode, Json<T>);

pub(crate) fn created<T>(Json(body): Json<T>) -> Created<T> {
    (StatusCode::CREATED, Json(body))
}

/// Responds with the models of a page.
pub(crate) fn paged<T, M: Serialize>(
    paging: &Paging,
    page: &Page<T>,
    model: impl Fn(&T) -> M,
) -> Response {
    let models: Vec<M> = page.items.iter().map(model).collect();
    paging.respond(&models, page.total)
}

/// A permission that a route needs, as a type parameter of [`Context`] and [`Target`].
pub trait Need: Send + Sync {
    /// Checks the permission on a kind.
    fn check(viewer: &Viewer, repository: &Repository, kind: Kind) -> Result<(), TrackerError>;

    /// Checks the permission on an issue or a comment.
    fn check_post(
        viewer: &Viewer,
        repository: &Repository,
        post: Post<'_>,
    ) -> Result<(), TrackerError> {
        Self::check(viewer, repository, post.issue.kind())
    }
}

/// The right to label and assign.
#[derive(Debug)]
pub struct Triage;

impl Permission for Triage {
    const ACTION: Action = Action::Triage;
}

impl<P: Permission> Need for P {
    fn check(viewer: &Viewer, repository: &Repository, kind: Kind) -> Result<(), TrackerError> {
        authorize(viewer, repository, kind, P::ACTION)
    }
}

/// Permission to open issues, comment and react, which every reader with an account has.
#[derive(Debug)]
pub struct Participate;

impl Need for Participate {
    fn check(viewer: &Viewer, repository: &Repository, kind: Kind) -> Result<(), TrackerError> {
        authorize_participant(viewer, repository, kind).map(drop)
    }
}

/// Permission to edit a text, which its author and the writers have.
#[derive(Debug)]
pub struct Edit;

impl Need for Edit {
    fn check(viewer: &Viewer, repository: &Repository, kind: Kind) -> Result<(), TrackerError> {
        Participate::check(viewer, repository, kind)
    }

    fn check_post(
        viewer: &Viewer,
        repository: &Repository,
        post: Post<'_>,
    ) -> Result<(), TrackerError> {
        // The use case decides which parts of an issue the triage role may change.
        match post.comment {
            None => post.issue.authorize_triage(viewer, repository).map(drop),
            Some(_) => post.authorize_edit(viewer, repository).map(drop),
        }
    }
}

/// The parts of every request.
#[derive(Debug)]
pub struct Caller {
    /// The use cases.
    pub tracker: Tracker,
    /// The caller.
    pub viewer: Viewer,
    /// The server's address.
    pub base: BaseUrl,
}

impl FromRequestParts<Arc<AppState>> for Caller {
    type Rejection = ApiError;

    async fn from_request_parts(parts: &mut Parts, _: &Arc<AppState>) -> ApiResult<Self> {
        let base = BaseUrl::from_parts(parts);
        let tracker = parts.extensions.get::<Tracker>();
        Ok(Self {
            tracker: tracker.ok_or_else(ApiError::not_found)?.with_base(&base),
            viewer: parts.extensions.get().cloned().unwrap_or(Viewer::Anonymous),
            base,
        })
    }
}

/// A request about a repository on whose issues or pull requests the viewer has permission `N`.
#[derive(Debug)]
pub struct Context<N, S = ()> {
    /// The use cases.
    pub tracker: Tracker,
    /// The caller.
    pub viewer: Viewer,
    /// The server's address.
    pub base: BaseUrl,
    /// The repository.
    pub repo: Repository,
    subject: S,
    need: PhantomData<N>,
}

/// A request about the issue `{index}` or the comment `{comment_id}`.
pub type Target<N> = Context<N, (Issue, Option<Comment>)>;

#[derive(Deserialize)]
struct Names {
    owner: String,
    repo: String,
    #[serde(alias = "issue_number")]
    index: Option<String>,
    comment_id: Option<String>,
}

impl<N: Need> FromRequestParts<Arc<AppState>> for Context<N> {
    type Rejection = ApiError;

    // `Repo` takes one unit and its token scope; these routes accept either of two.
    async fn from_request_parts(parts: &mut Parts, state: &Arc<AppState>) -> ApiResult<Self> {
        let Caller {
            tracker,
            viewer,
            base,
        } = Caller::from_request_parts(parts, state).await?;
        let names: Names = path_parameters(parts).await?;
        let found = state
            .forge
            .repositories
            .find_as(&viewer, &names.owner, &names.repo);
        let repo = found.await?.ok_or_else(ApiError::not_found)?;
        match Kind::ALL.map(|kind| N::check(&viewer, &repo, kind)) {
            [Ok(()), _] | [_, Ok(())] => {}
            [Err(TrackerError::NotFound), Err(error)] | [Err(error), _] => return Err(error.into()),
        }
        if !repo.is_at(&names.owner, &names.repo) {
            // Its rejection is the redirect to the present address.
            if repo.allows(&viewer, Action::Read, Kind::Issue.unit()) {
                Repo::<Read, Issues>::from_request_parts(parts, state).await?;
            }
            Repo::<Read, AnyUnit>::from_request_parts(parts, state).await?;
        }
        let (subject, need) = ((), PhantomData);
        Ok(Self {
            tracker,
            viewer,
            base,
            repo,
            subject,
            need,
        })
    }
}

impl<N: Need> FromRequestParts<Arc<AppState>> for Target<N> {
    type Rejection = ApiError;

    async fn from_request_parts(parts: &mut Parts, state: &Arc<AppState>) -> ApiResult<Self> {
        let names: Names = path_parameters(parts).await?;
        let is_remote_write = !parts.method.is_safe() && state.reads.is_remote();
        let caller = is_remote_write.then_some(Caller::from_request_parts(parts, state).await?);
        let (context, prefetched) = join(
            Context::<N>::from_request_parts(parts, state),
            prefetch_issue(caller, &names),
        )
        .await;
        let Context {
            tracker,
            viewer,
            base,
            repo,
            need,
            ..
        } = context?;
        // Like Gitea, the deprecated routes that name both ignore the issue's number.
        let (issue, comment) = if let Some(id) = names.comment_id {
            let id = EntryId(id.parse().map_err(|_| ApiError::not_found())?);
            let (issue, comment) = tracker.comment(&viewer, &repo, id).await?;
            (issue, Some(comment))
        } else if let Some((_, issue)) = prefetched.filter(|(key, _)| *key == repo.key) {
            issue.authorize(&viewer, &repo, Action::Read)?;
            (issue, None)
        } else {
            let number = names.index.and_then(|index| index.parse().ok());
            let number = number.ok_or_else(ApiError::not_found)?;
            (tracker.issue(&viewer, &repo, number).await?, None)
        };
        let subject = (issue, comment);
        let target = Self {
            tracker,
            viewer,
            base,
            repo,
            subject,
            need,
        };
        N::check_post(&target.viewer, &target.repo, target.post())?;
        Ok(target)
    }
}

/// Reads an issue at the same time as its repository, whose id comes from the nearest replica.
#[boxed::future]
async fn prefetch_issue(caller: Option<Caller>, names: &Names) -> Option<(RepositoryKey, Issue)> {
    let Caller {
        tracker, viewer, ..
    } = caller?;
    let number = names.index.as_ref()?.parse().ok()?;
    let repositories = &tracker.state.stale_forge.repositories;
    let guess = repositories
        .find_as(&viewer, &names.owner, &names.repo)
        .await
        .ok()??;
    Some((
        guess.key,
        tracker.issue(&viewer, &guess, number).await.ok()?,
    ))
}

impl<N, S> Context<N, S> {
    pub(crate) async fn issue_model(&self, issue: Issue) -> ApiResult<Json<models::Issue>> {
        let details = self.tracker.detail(&self.repo, issue).await?;
        Ok(Json(models::Issue::new(&details, &self.base)))
    }
}

impl<N> Target<N> {
    /// Returns the issue or pull request.
    pub fn issue(&self) -> &Issue {
        &self.subject.0
    }

    /// Returns the comment, if the path names one.
    pub fn comment(&self) -> ApiResult<&Comment> {
        self.subject.1.as_ref().ok_or_else(ApiError::not_found)
    }

    /// Returns the comment, or else the body.
    pub fn post(&self) -> Post<'_> {
        let (issue, comment) = (self.issue(), self.subject.1.as_ref());
        Post { issue, comment }
    }

    pub(crate) async fn edit(&self, edit: IssueEdit) -> ApiResult<Issue> {
        let edited = self
            .tracker
            .edit_issue(&self.viewer, &self.repo, self.issue(), edit);
        Ok(Box::pin(edited).await?)
    }
}

struct Issues;

impl frontend_core::permission::RepoUnit for Issues {
    const UNIT: Option<domain::Unit> = Some(domain::Unit::Issues);
}
