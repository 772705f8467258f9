//! Gitea's JSON model of a pull request.

use std::collections::HashMap;

use domain::accounts::Owner;
use domain::permissions::Rights;
use domain::{DbError, Repository, TeamId, Viewer};
use frontend_core::api::ApiError;
use frontend_core::api::repository::{self, describe_all};
use frontend_core::api::user::User;
use frontend_core::request::BaseUrl;
use frontend_core::time::rfc3339;
use platform_db::{SqlBuilder, sql};
use serde::Serialize;
use tracker_core::{IssueDetails, Reviewer, State, models};
use utoipa::ToSchema;

use crate::limits::CHUNK;
use crate::reviewers::sees_teams;
use crate::{Pull, Pulls};

/// A pull request.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct PullRequest {
    id: i64,
    url: String,
    number: u64,
    user: User,
    title: String,
    body: String,
    content_version: u64,
    labels: Vec<models::Label>,
    milestone: Option<models::Milestone>,
    assignee: Option<User>,
    assignees: Vec<User>,
    requested_reviewers: Vec<User>,
    /// Shown only to members of the organization.
    requested_reviewers_teams: Vec<ReviewerTeam>,
    /// `open` or `closed`.
    state: &'static str,
    draft: bool,
    is_locked: bool,
    comments: u64,
    review_comments: u64,
    /// The number of commits. Gitea has no such field.
    commits: usize,
    additions: u64,
    deletions: u64,
    changed_files: usize,
    html_url: String,
    diff_url: String,
    patch_url: String,
    /// Whether it is open, not a draft, and free of conflicts.
    mergeable: bool,
    /// The first 100 files with conflicts. Gitea has no such field.
    conflicted_files: Vec<String>,
    /// Why it does not follow its head branch or has lost its commits, or null. Gitea has no such field.
    head_error: Option<String>,
    merged: bool,
    merged_at: Option<String>,
    merge_commit_sha: Option<String>,
    merged_by: Option<User>,
    allow_maintainer_edit: bool,
    base: PRBranchInfo,
    head: PRBranchInfo,
    merge_base: String,
    due_date: Option<String>,
    created_at: String,
    updated_at: String,
    closed_at: Option<String>,
    pin_order: u64,
}

/// The base or the head of a pull request.
#[derive(Clone, Debug, Serialize, ToSchema)]
struct PRBranchInfo {
    /// The name of the branch.
    label: String,
    /// The name of the branch, or `refs/pull/N/head` for a head branch that was deleted.
    r#ref: String,
    sha: String,
    /// -1 if `repo` is null.
    repo_id: i64,
    /// Null if the repository was deleted or the caller may not read it.
    repo: Option<repository::Repository>,
}

/// A team whose review is requested.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct ReviewerTeam {
    id: i64,
    name: String,
    description: String,
    includes_all_repositories: bool,
    /// The highest level on any unit.
    permission: &'static str,
}

impl PRBranchInfo {
    fn new(branch: &str, sha: String, repo: Option<&repository::Repository>) -> Self {
        Self {
            label: branch.to_owned(),
            r#ref: branch.to_owned(),
            sha,
            repo_id: repo.map_or(-1, repository::Repository::id),
            repo: repo.cloned(),
        }
    }
}

impl PullRequest {
    /// Builds the model without its reviewers and its merger.
    fn new(
        pull: &Pull,
        details: &IssueDetails,
        repos: &HashMap<i64, repository::Repository>,
        base: &BaseUrl,
    ) -> Self {
        let (issue, analysis) = (&pull.issue, &pull.analysis);
        let url = format!("{}{}", base.as_str(), pull.path(&details.repository));
        let user = |owner: &Owner| User::owner(owner, base);
        let label = |label| models::Label::of(label, &details.repository, base);
        let mut head = PRBranchInfo::new(
            &pull.head_branch,
            pull.recorded_head().to_string(),
            repos.get(&pull.head_repository.0),
        );
        if !pull.has_head_branch {
            head.r#ref = format!("refs/pull/{}/head", issue.number);
        }
        let conflicts = analysis.conflicts.iter().filter(|_| pull.is_open());
        let refusal = pull.refusal.as_ref().map(|refusal| &refusal.reason);
        let head_error = pull.stop_reason.as_ref().or(refusal);
        Self {
            id: issue.id.0,
            number: issue.number,
            user: user(&details.author),
            title: issue.title.clone(),
            body: issue.body.clone(),
            content_version: issue.content_version,
            labels: details.labels.iter().map(label).collect(),
            milestone: details.milestone.as_ref().map(models::Milestone::new),
            assignee: details.assignees.first().map(user),
            assignees: details.assignees.iter().map(user).collect(),
            requested_reviewers: Vec::new(),
            requested_reviewers_teams: Vec::new(),
            state: State::of(!pull.is_open()).as_str(),
            draft: issue.is_draft,
            is_locked: issue.is_locked(),
            comments: issue.comment_count,
            review_comments: pull.review_comments,
            commits: analysis.commits,
            additions: analysis.additions,
            deletions: analysis.deletions,
            changed_files: analysis.changed_files,
            html_url: url.clone(),
            diff_url: format!("{url}.diff"),
            patch_url: format!("{url}.patch"),
            url,
            mergeable: pull.is_mergeable(),
            conflicted_files: conflicts.map(|conflict| conflict.path.clone()).collect(),
            head_error: match pull.is_purged() {
                true => Some(crate::PURGED_NOTICE.to_owned()),
                false => head_error.filter(|_| pull.is_open()).cloned(),
            },
            merged: pull.merge.is_some(),
            merged_at: pull.merge.map(|merge| rfc3339(merge.time)),
            merge_commit_sha: pull.merge.map(|merge| merge.commit.to_string()),
            merged_by: None,
            allow_maintainer_edit: pull.allow_maintainer_edit,
            base: PRBranchInfo::new(
                &pull.base_branch,
                analysis.base.to_string(),
                repos.get(&issue.repository_id.0),
            ),
            head,
            merge_base: analysis.merge_base.to_string(),
            due_date: issue.due.map(rfc3339),
            created_at: rfc3339(issue.created),
            updated_at: rfc3339(issue.updated),
            closed_at: issue.closed.map(rfc3339),
            pin_order: issue.pin_order,
        }
    }
}

impl Pulls {
    /// Builds the models of pull requests into one repository, with a fixed number of queries. The
    /// viewer decides only which forks and teams are named.
    #[boxed::future]
    pub async fn models(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        pulls: Vec<Pull>,
        base: &BaseUrl,
    ) -> Result<Vec<PullRequest>, ApiError> {
        let issues = pulls.iter().map(|pull| pull.issue.clone()).collect();
        let ids: Vec<_> = pulls.iter().map(|pull| pull.issue.id).collect();
        let (details, requests, repos) = tokio::join!(
            self.tracker.details(repository, issues),
            self.tracker.review_requests(&ids),
            Box::pin(self.repository_models(viewer, repository, &pulls, base))
        );
        let (details, requests, repos) = (details?, requests?, repos?);
        let (mut users, mut teams) = (Vec::new(), Vec::new());
        users.extend(
            pulls
                .iter()
                .filter_map(|pull| pull.merge)
                .map(|merge| merge.by),
        );
        for (_, reviewer) in &requests {
            match *reviewer {
                Reviewer::User(id) => users.push(id),
                Reviewer::Team(id) => teams.extend(sees_teams(viewer, repository).then_some(id)),
            }
        }
        let accounts = self.tracker.accounts(users).await?;
        let teams = self.team_models(repository, &teams).await?;
        let model = |(pull, details): (&Pull, &IssueDetails)| {
            let mut model = PullRequest::new(pull, details, &repos, base);
            let user = |id| User::owner(&accounts.get(id), base);
            model.merged_by = pull.merge.map(|merge| user(merge.by));
            for (_, reviewer) in requests.iter().filter(|(id, _)| *id == pull.issue.id) {
                match reviewer {
                    Reviewer::User(id) => model.requested_reviewers.push(user(*id)),
                    Reviewer::Team(id) => model
                        .requested_reviewers_teams
                        .extend(teams.get(id).cloned()),
                }
            }
            model
        };
        Ok(pulls.iter().zip(&details).map(model).collect())
    }

    /// Describes the base repository and the forks that the viewer may read, by id.
    async fn repository_models(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        pulls: &[Pull],
        base: &BaseUrl,
    ) -> Result<HashMap<i64, repository::Repository>, ApiError> {
        let all = self.head_repositories(viewer, repository, pulls).await?;
        let models = describe_all(self.state(), &all, viewer, base).await?;
        Ok(models
            .into_iter()
            .map(|model| (model.id(), model))
            .collect())
    }

    /// Builds the models of those of the teams that belong to the repository's organization.
    #[boxed::future]
    pub async fn team_models(
        &self,
        repository: &Repository,
        ids: &[TeamId],
    ) -> Result<HashMap<TeamId, ReviewerTeam>, DbError> {
        let rights = domain::organizations::team_rights("t");
        let select = &format!(
            "SELECT id, name, description, all_repositories, {rights} AS repository_rights FROM teams t WHERE organization_id = $1"
        );
        let mut found = HashMap::new();
        for ids in ids.chunks(CHUNK) {
            let select = SqlBuilder::new(sql!(select, repository.owner.id))
                .push_in("AND id", ids)
                .build();
            let rows: Vec<(TeamId, String, String, bool, Rights)> =
                self.db().fetch_all(select).await?;
            for (id, name, description, includes_all_repositories, rights) in rows {
                let permission = rights.level().as_str();
                found.insert(
                    id,
                    ReviewerTeam {
                        id: id.0,
                        name,
                        description,
                        includes_all_repositories,
                        permission,
                    },
                );
            }
        }
        Ok(found)
    }
}
