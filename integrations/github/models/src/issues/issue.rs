//! Issues, and the fields that pull requests share with them.

use domain::permissions::authorize_unit;
use domain::{Access, Action, Repository};
use github_core::models::{self, SimpleUser, non_empty};
use github_core::{Context, Error, NodeId, Result, Time, Urls};
use serde::Serialize;
use tracker_core::{Associations, IssueDetails, Tracker};

use super::reactions::Reactions;
use super::{Label, Milestone};

/// GitHub's reasons for locking a conversation.
pub const LOCK_REASONS: [&str; 4] = ["off-topic", "too heated", "resolved", "spam"];

/// Finds one of [`LOCK_REASONS`], in any case.
pub fn known_lock_reason(text: &str) -> Option<&'static str> {
    LOCK_REASONS
        .into_iter()
        .find(|it| it.eq_ignore_ascii_case(text))
}

/// Returns why an issue is locked, if GitHub knows the reason.
pub fn lock_reason(issue: &tracker_core::Issue) -> Option<&'static str> {
    known_lock_reason(issue.lock_reason.as_deref()?)
}

pub(super) fn page_url(urls: &Urls, repository: &Repository, is_pull: bool, number: u64) -> String {
    match is_pull {
        true => urls.pull_html(repository, number),
        false => urls.issue_html(repository, number),
    }
}

/// The fields of both an issue and a pull request.
#[derive(Clone, Debug, Serialize)]
pub(super) struct Common {
    id: i64,
    node_id: NodeId,
    number: u64,
    html_url: String,
    comments_url: String,
    state: &'static str,
    title: String,
    body: Option<String>,
    user: SimpleUser,
    author_association: &'static str,
    labels: Vec<Label>,
    assignee: Option<SimpleUser>,
    assignees: Vec<SimpleUser>,
    milestone: Option<Milestone>,
    locked: bool,
    active_lock_reason: Option<&'static str>,
    #[serde(skip_serializing_if = "Option::is_none")]
    draft: Option<bool>,
    created_at: Time,
    updated_at: Time,
    closed_at: Option<Time>,
}

impl Common {
    pub(super) fn new(details: &IssueDetails, associations: &Associations, urls: &Urls) -> Self {
        let (issue, repository) = (&details.issue, &*details.repository);
        let (key, number) = (repository.key, issue.number);
        let assignees =
            Vec::from_iter(details.assignees.iter().map(|it| SimpleUser::new(it, urls)));
        Self {
            id: issue.id.0,
            node_id: match issue.is_pull {
                true => NodeId::PullRequest(key, number),
                false => NodeId::Issue(key, number),
            },
            number,
            html_url: page_url(urls, repository, issue.is_pull, number),
            comments_url: urls.repo_api(repository, format!("/issues/{number}/comments")),
            state: issue.state().as_str(),
            title: issue.title.clone(),
            body: non_empty(&issue.body),
            user: SimpleUser::new(&details.author, urls),
            author_association: associations.get(key, issue.author_id).as_str(),
            labels: details
                .labels
                .iter()
                .map(|it| Label::new(it, repository, urls))
                .collect(),
            assignee: assignees.first().cloned(),
            assignees,
            milestone: details
                .milestone
                .as_ref()
                .map(|it| Milestone::new(it, repository, urls)),
            locked: issue.is_locked(),
            active_lock_reason: lock_reason(issue),
            draft: issue.is_pull.then_some(issue.is_draft),
            created_at: issue.created.into(),
            updated_at: issue.updated.into(),
            closed_at: issue.closed.map(Time::from),
        }
    }
}

/// The mark of an issue that is a pull request.
#[derive(Clone, Debug, Serialize)]
struct PullLinks {
    url: String,
    html_url: String,
    diff_url: String,
    patch_url: String,
    merged_at: Option<Time>,
}

impl PullLinks {
    fn new(issue: &tracker_core::Issue, repository: &Repository, urls: &Urls) -> Self {
        let html_url = urls.pull_html(repository, issue.number);
        Self {
            url: urls.repo_api(repository, format!("/pulls/{}", issue.number)),
            diff_url: format!("{html_url}.diff"),
            patch_url: format!("{html_url}.patch"),
            html_url,
            merged_at: issue.merged.map(Time::from),
        }
    }
}

/// An issue, or a pull request as an issue.
#[derive(Clone, Debug, Serialize)]
pub struct Issue {
    url: String,
    #[serde(flatten)]
    common: Common,
    repository_url: String,
    labels_url: String,
    events_url: String,
    timeline_url: String,
    state_reason: Option<&'static str>,
    closed_by: Option<SimpleUser>,
    comments: u64,
    reactions: Reactions,
    performed_via_github_app: (),
    #[serde(skip_serializing_if = "Option::is_none")]
    pull_request: Option<PullLinks>,
    #[serde(skip_serializing_if = "Option::is_none")]
    repository: Option<Box<models::Repository>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    score: Option<f32>,
}

impl Issue {
    /// Loads the model of one issue.
    #[boxed::future]
    pub async fn load(
        cx: &Context,
        tracker: &Tracker,
        repository: &Repository,
        issue: tracker_core::Issue,
    ) -> Result<Self> {
        let details = tracker.details(repository, vec![issue]).await?;
        let model = Self::load_all(cx, tracker, &details).await?.pop();
        model.ok_or_else(Error::not_found)
    }

    /// Loads the models of a page, in order.
    #[boxed::future]
    pub async fn load_all(
        cx: &Context,
        tracker: &Tracker,
        page: &[IssueDetails],
    ) -> Result<Vec<Self>> {
        let ids = Vec::from_iter(page.iter().map(|it| it.issue.id));
        let posts = Vec::from_iter(ids.iter().map(|id| (*id, None)));
        let authors = Vec::from_iter(page.iter().map(|it| (&*it.repository, it.issue.author_id)));
        let associations = tracker.associations(&cx.viewer, &authors).await?;
        let totals = tracker.reaction_totals(&cx.viewer, &posts).await?;
        let actors = tracker.last_state_actors(&ids).await?;
        let actor_ids = Vec::from_iter(actors.values().copied());
        let accounts = tracker.accounts(actor_ids).await?;
        let model = |details: &IssueDetails| {
            let (issue, repository, urls) = (&details.issue, &*details.repository, &cx.urls);
            let url = urls.repo_api(repository, format!("/issues/{}", issue.number));
            let actor = actors.get(&issue.id);
            let reason = match issue.is_closed {
                true => issue.close_reason.map(|it| it.as_str()),
                false => actor.map(|_| "reopened"),
            };
            Self {
                common: Common::new(details, &associations, urls),
                repository_url: urls.repo_api(repository, ""),
                labels_url: format!("{url}/labels{{/name}}"),
                events_url: format!("{url}/events"),
                timeline_url: format!("{url}/timeline"),
                state_reason: reason.filter(|_| !issue.is_pull),
                closed_by: actor
                    .filter(|_| issue.is_closed)
                    .map(|id| SimpleUser::new(&accounts.get(*id), urls)),
                comments: issue.comment_count,
                reactions: Reactions::new(&url, &totals, (issue.id, None)),
                performed_via_github_app: (),
                pull_request: issue
                    .is_pull
                    .then(|| PullLinks::new(issue, repository, urls)),
                repository: None,
                score: None,
                url,
            }
        };
        Ok(page.iter().map(model).collect())
    }

    /// Like [`Self::load_all`], with the field `repository` where the token covers its metadata.
    #[boxed::future]
    pub async fn load_with_repositories(
        cx: &Context,
        tracker: &Tracker,
        page: &[IssueDetails],
    ) -> Result<Vec<Self>> {
        let mut rows = Vec::from_iter(page.iter().map(|it| Repository::clone(&it.repository)));
        rows.sort_by_key(|it| it.key);
        rows.dedup_by_key(|it| it.key);
        rows.retain(|it| {
            authorize_unit(&cx.viewer, Action::Read, None, Some(it)) == Access::Granted
        });
        let repositories = models::Repository::load_all(cx, &rows).await?;
        let mut issues = Self::load_all(cx, tracker, page).await?;
        for (issue, details) in issues.iter_mut().zip(page) {
            let own = repositories
                .iter()
                .find(|it| it.id == details.repository.key.0);
            issue.repository = own.cloned().map(Box::new);
        }
        Ok(issues)
    }

    /// Returns its form in search results, which are not ranked and always have a body.
    #[must_use]
    pub fn into_search_result(mut self) -> Self {
        self.score = Some(1.0);
        self.common.body.get_or_insert_default();
        self
    }
}
