//! Pull requests.

use std::collections::HashMap;

use domain::repositories::MergeMethod;
use domain::{Repository, RepositoryKey};
use git_id::ObjectId;
use github_core::models::{self, SimpleUser, Team};
use github_core::{Context, Error, Result, Time, Urls};
use review_merge::{MergeState, auto_merges};
use review_pulls::{Mergeability, Pull, Pulls};
use serde::Serialize;
use tracker_core::{Accounts, IssueDetails, IssueId, Reviewer};

use super::Link;
use super::issue::Common;

/// A pull request.
#[derive(Clone, Debug, Serialize)]
pub struct PullRequest {
    url: String,
    #[serde(flatten)]
    common: Common,
    diff_url: String,
    patch_url: String,
    issue_url: String,
    commits_url: String,
    review_comments_url: String,
    review_comment_url: String,
    statuses_url: String,
    merged_at: Option<Time>,
    /// The result of the merge, or before that the test merge.
    merge_commit_sha: Option<String>,
    requested_reviewers: Vec<SimpleUser>,
    requested_teams: Vec<Team>,
    head: Branch,
    base: Branch,
    #[serde(rename = "_links")]
    links: Links,
    auto_merge: Option<AutoMerge>,
    #[serde(flatten)]
    details: Option<Details>,
}

/// The fields that lists leave out.
#[derive(Clone, Debug, Serialize)]
struct Details {
    merged: bool,
    mergeable: Option<bool>,
    /// Null, because only a rebase finds out.
    rebaseable: (),
    mergeable_state: &'static str,
    merged_by: Option<SimpleUser>,
    comments: u64,
    review_comments: u64,
    maintainer_can_modify: bool,
    commits: usize,
    additions: u64,
    deletions: u64,
    changed_files: usize,
}

/// The head or the base. It has no owner and no repository if that is deleted or hidden.
#[derive(Clone, Debug, Serialize)]
struct Branch {
    label: String,
    r#ref: String,
    sha: String,
    user: Option<SimpleUser>,
    repo: Option<Box<models::Repository>>,
}

#[derive(Clone, Debug, Serialize)]
struct Links {
    #[serde(rename = "self")]
    own: Link,
    html: Link,
    issue: Link,
    comments: Link,
    review_comments: Link,
    review_comment: Link,
    commits: Link,
    statuses: Link,
}

impl Links {
    fn new(pull: &Pull, repository: &Repository, urls: &Urls) -> Self {
        let number = pull.number();
        let api = |path: String| Link {
            href: urls.repo_api(repository, path),
        };
        Self {
            own: api(format!("/pulls/{number}")),
            html: Link::new(&urls.pull_html(repository, number)),
            issue: api(format!("/issues/{number}")),
            comments: api(format!("/issues/{number}/comments")),
            review_comments: api(format!("/pulls/{number}/comments")),
            review_comment: api("/pulls/comments{/number}".to_owned()),
            commits: api(format!("/pulls/{number}/commits")),
            statuses: api(format!("/statuses/{}", pull.head())),
        }
    }
}

#[derive(Clone, Debug, Serialize)]
struct AutoMerge {
    enabled_by: SimpleUser,
    merge_method: &'static str,
    commit_title: String,
    commit_message: String,
}

impl AutoMerge {
    fn new(auto: &review_merge::AutoMerge, accounts: &Accounts, urls: &Urls) -> Self {
        Self {
            enabled_by: SimpleUser::new(&accounts.get(auto.actor), urls),
            merge_method: match auto.method {
                MergeMethod::Merge | MergeMethod::RebaseMerge => "merge",
                MergeMethod::Rebase | MergeMethod::FastForward => "rebase",
                MergeMethod::Squash => "squash",
            },
            commit_title: auto.title.clone().unwrap_or_default(),
            commit_message: auto.message.clone().unwrap_or_default(),
        }
    }
}

/// The users and teams whose review is awaited.
#[derive(Clone, Debug, Default, Serialize)]
pub struct ReviewRequests {
    users: Vec<SimpleUser>,
    teams: Vec<Team>,
}

impl ReviewRequests {
    /// Loads the requests of those of some pull requests that have any.
    #[boxed::future]
    pub async fn load(
        cx: &Context,
        pulls: &Pulls,
        repository: &Repository,
        ids: &[IssueId],
    ) -> Result<HashMap<IssueId, Self>> {
        let requests = pulls.tracker.review_requests(ids).await?;
        let (mut users, mut teams) = (Vec::new(), Vec::new());
        for (_, reviewer) in &requests {
            match *reviewer {
                Reviewer::User(id) => users.push(id),
                Reviewer::Team(id) => teams.push(id),
            }
        }
        let accounts = pulls.tracker.accounts(users).await?;
        let teams = pulls.visible_teams(&cx.viewer, repository, &teams).await?;
        let team_models = Team::load_all(cx, &repository.owner, &teams).await?;
        let mut found: HashMap<IssueId, Self> = HashMap::new();
        for (issue, reviewer) in requests {
            let own = found.entry(issue).or_default();
            match reviewer {
                Reviewer::User(id) => own.users.push(SimpleUser::new(&accounts.get(id), &cx.urls)),
                Reviewer::Team(id) => {
                    let team = teams.iter().zip(&team_models).find(|it| it.0.id == id);
                    own.teams.extend(team.map(|it| it.1.clone()));
                }
            }
        }
        Ok(found)
    }
}

impl PullRequest {
    /// Loads the full model. Its `mergeable_state` is `unknown` where rules or statuses decide.
    #[boxed::future]
    pub async fn load(
        cx: &Context,
        pulls: &Pulls,
        repository: &Repository,
        pull: &Pull,
    ) -> Result<Self> {
        let accounts = pulls.tracker.accounts(pull.merge.map(|it| it.by)).await?;
        let mut models = Self::load_all(cx, pulls, repository, std::slice::from_ref(pull)).await?;
        let (mut model, analysis) = (models.pop().ok_or_else(Error::not_found)?, &pull.analysis);
        let is_clean = pull.has_base_branch && analysis.mergeability == Mergeability::Clean;
        model.details = Some(Details {
            merged: pull.merge.is_some(),
            mergeable: pull.is_open().then_some(is_clean),
            rebaseable: (),
            mergeable_state: MergeState::of_row(pull)
                .unwrap_or(MergeState::Unknown)
                .as_str(),
            merged_by: pull
                .merge
                .map(|it| SimpleUser::new(&accounts.get(it.by), &cx.urls)),
            comments: pull.issue.comment_count,
            review_comments: pull.review_comments,
            maintainer_can_modify: pull.allow_maintainer_edit && pull.is_from_fork(),
            commits: analysis.commits,
            additions: analysis.additions,
            deletions: analysis.deletions,
            changed_files: analysis.changed_files,
        });
        Ok(model)
    }

    /// Sets `mergeable_state` of the full model.
    #[must_use]
    pub fn with_state(mut self, state: MergeState) -> Self {
        if let Some(details) = &mut self.details {
            details.mergeable_state = state.as_str();
        }
        self
    }

    /// Loads the short models of a page, in order.
    #[boxed::future]
    pub async fn load_all(
        cx: &Context,
        pulls: &Pulls,
        repository: &Repository,
        page: &[Pull],
    ) -> Result<Vec<Self>> {
        let (tracker, urls) = (&pulls.tracker, &cx.urls);
        let ids = Vec::from_iter(page.iter().map(|it| it.issue.id));
        let authors = Vec::from_iter(page.iter().map(|it| (repository, it.issue.author_id)));
        let issues = page.iter().map(|it| it.issue.clone()).collect();
        let details = tracker.details(repository, issues).await?;
        let associations = tracker.associations(&cx.viewer, &authors).await?;
        let mut requests = ReviewRequests::load(cx, pulls, repository, &ids).await?;
        let autos = auto_merges(&tracker.db, &ids).await?;
        let actors = Vec::from_iter(autos.values().map(|it| it.actor));
        let accounts = tracker.accounts(actors).await?;
        let rows = pulls
            .head_repositories(&cx.viewer, repository, page)
            .await?;
        let repositories = models::Repository::load_all(cx, &rows).await?;
        let branch = |key: RepositoryKey, name: &str, commit: ObjectId| {
            let owner = rows.iter().find(|it| it.key == key).map(|it| &it.owner);
            let model = repositories.iter().find(|it| it.id == key.0);
            Branch {
                label: owner.map_or_else(|| name.to_owned(), |it| format!("{}:{name}", it.name)),
                r#ref: name.to_owned(),
                sha: commit.to_string(),
                user: owner.map(|it| SimpleUser::new(it, urls)),
                repo: model.map(|it| Box::new(it.clone().without_permissions())),
            }
        };
        let model = |(pull, details): (&Pull, &IssueDetails)| {
            let links = Links::new(pull, repository, urls);
            let requested = requests.remove(&pull.issue.id).unwrap_or_default();
            let test_merge = pull.analysis.test_merge().filter(|_| pull.is_open());
            let merge_commit = pull.merge.map(|it| it.commit).or(test_merge);
            let auto = autos.get(&pull.issue.id).filter(|_| pull.is_open());
            Self {
                url: links.own.href.clone(),
                common: Common::new(details, &associations, urls),
                diff_url: format!("{}.diff", links.html.href),
                patch_url: format!("{}.patch", links.html.href),
                issue_url: links.issue.href.clone(),
                commits_url: links.commits.href.clone(),
                review_comments_url: links.review_comments.href.clone(),
                review_comment_url: links.review_comment.href.clone(),
                statuses_url: links.statuses.href.clone(),
                merged_at: pull.issue.merged.map(Time::from),
                merge_commit_sha: merge_commit.map(|it| it.to_string()),
                requested_reviewers: requested.users,
                requested_teams: requested.teams,
                head: branch(
                    pull.head_repository,
                    &pull.head_branch,
                    pull.recorded_head(),
                ),
                base: branch(repository.key, &pull.base_branch, pull.analysis.base),
                links,
                auto_merge: auto.map(|it| AutoMerge::new(it, &accounts, urls)),
                details: None,
            }
        };
        Ok(page.iter().zip(&details).map(model).collect())
    }
}
