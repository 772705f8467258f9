//! The JSON payloads of events, in Gitea's or GitHub's shapes. Nothing here knows of hooks or deliveries.

mod ci;
mod commits;
mod findings;
mod git;
mod github;
mod issue;
mod package;
mod repository;

use std::sync::Arc;

use domain::accounts::{OWNER_COLUMNS, Owner, Visibility, read_owner};
use domain::permissions::{Grant, Rights};
use domain::{AccountId, DbError, Repository, User, Viewer};
use frontend_core::AppState;
use frontend_core::api::repository::describe;
use frontend_core::api::user::User as UserModel;
use frontend_core::request::BaseUrl;
use github_core::Urls;
use github_core::models::{SimpleOrganization, SimpleUser};
use platform_db::text_enum;
use runtime::Timestamp;
use serde_json::{Map, Value, json};

pub use crate::error::HookError;
pub use git::ref_events;
pub use github::{Activities, Activity, github_actions, is_forced, release_actions, run_action};
pub use issue::issue_event;
pub use package::PackageEvent;
pub use repository::repository_deleted;

/// The forge whose names and shapes a payload has.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Dialect {
    /// Gitea, with the models of `/api/v1`.
    Gitea,
    /// GitHub, with the models of `/api/v3`.
    Github,
}

impl Dialect {
    fn account(self, account: &Owner, base: &BaseUrl) -> Value {
        match self {
            Self::Gitea => json!(UserModel::owner(account, base)),
            Self::Github => json!(SimpleUser::new(account, &Urls::new(base.clone()))),
        }
    }

    /// Returns the events of a ref's update. On GitHub a deletion is also a push.
    pub(crate) fn ref_events(self, update: &platform_jobs::RefUpdate) -> &'static [EventType] {
        match (self, ref_events(update)) {
            (Self::Github, [EventType::Delete]) => &[EventType::Delete, EventType::Push],
            (_, events) => events,
        }
    }
}

text_enum! {
    /// A kind of event, by the name in `X-Gitea-Event-Type` or, in GitHub's dialect, `X-GitHub-Event`.
    /// Only GitHub has those from `pull_request_review` on.
    #[expect(missing_docs, reason = "the names are Gitea's, and docs/webhooks.md explains them")]
    pub enum EventType {
        Ping = "ping",
        Push = "push",
        Create = "create",
        Delete = "delete",
        Fork = "fork",
        Repository = "repository",
        Release = "release",
        Package = "package",
        Wiki = "wiki",
        Status = "status",
        Issues = "issues",
        IssueAssign = "issue_assign",
        IssueLabel = "issue_label",
        IssueMilestone = "issue_milestone",
        IssueComment = "issue_comment",
        PullRequest = "pull_request",
        PullRequestSync = "pull_request_sync",
        PullRequestAssign = "pull_request_assign",
        PullRequestLabel = "pull_request_label",
        PullRequestMilestone = "pull_request_milestone",
        PullRequestComment = "pull_request_comment",
        PullRequestReviewRequest = "pull_request_review_request",
        PullRequestReviewApproved = "pull_request_review_approved",
        PullRequestReviewRejected = "pull_request_review_rejected",
        PullRequestReviewComment = "pull_request_review_comment",
        MergeGroup = "merge_group",
        SecurityFindings = "security_findings",
        WorkflowRun = "workflow_run",
        WorkflowJob = "workflow_job",
        PullRequestReview = "pull_request_review",
        Gollum = "gollum",
        Installation = "installation",
        InstallationRepositories = "installation_repositories",
        BranchProtectionRule = "branch_protection_rule",
        CheckRun = "check_run",
        CheckSuite = "check_suite",
        CodeScanningAlert = "code_scanning_alert",
        DependabotAlert = "dependabot_alert",
        SecretScanningAlert = "secret_scanning_alert",
        SecurityAndAnalysis = "security_and_analysis",
        DeployKey = "deploy_key",
        Deployment = "deployment",
        DeploymentStatus = "deployment_status",
        DeploymentReview = "deployment_review",
        InstallationTarget = "installation_target",
        Label = "label",
        Member = "member",
        Membership = "membership",
        Milestone = "milestone",
        Organization = "organization",
        Public = "public",
        PullRequestReviewThread = "pull_request_review_thread",
        RegistryPackage = "registry_package",
        RepositoryDispatch = "repository_dispatch",
        RepositoryRuleset = "repository_ruleset",
        Project = "projects_v2",
        ProjectItem = "projects_v2_item",
        Star = "star",
        Watch = "watch",
        Team = "team",
        TeamAdd = "team_add",
        User = "user",
        WorkflowDispatch = "workflow_dispatch",
    }
}

impl EventType {
    /// Returns the name in `X-Gitea-Event`, which kinds with the same payload share.
    pub fn family(self) -> &'static str {
        match self {
            Self::IssueAssign | Self::IssueLabel | Self::IssueMilestone => "issues",
            Self::PullRequestSync
            | Self::PullRequestAssign
            | Self::PullRequestLabel
            | Self::PullRequestMilestone
            | Self::PullRequestReviewRequest => "pull_request",
            Self::PullRequestComment => "issue_comment",
            Self::PullRequestReviewApproved => "pull_request_approved",
            Self::PullRequestReviewRejected => "pull_request_rejected",
            Self::PullRequestReviewComment => "pull_request_comment",
            _ => self.as_str(),
        }
    }
}

/// The description of one event.
#[derive(Clone, Debug)]
pub struct Payload {
    /// Its kind.
    pub event: EventType,
    /// The JSON object.
    pub body: Value,
}

impl Payload {
    /// Returns a `fork` event in Gitea's order, where `forkee` is the original.
    pub(crate) fn with_fork_swapped(&self) -> Self {
        let mut swapped = self.clone();
        swapped.body["forkee"] = self.body["repository"].clone();
        swapped.body["repository"] = self.body["forkee"].clone();
        swapped
    }

    /// Serializes the body. While it is over `limit` bytes, its longest texts and lists are cut, and
    /// it gets the field `truncated`.
    pub fn to_json(&self, limit: usize) -> String {
        let mut json = self.body.to_string();
        let mut length = limit;
        while json.len() > limit && length > 0 {
            length /= 2;
            let mut body = self.body.clone();
            shorten(&mut body, length);
            body["truncated"] = json!(true);
            json = body.to_string();
        }
        json
    }
}

/// Cuts each text to `length` bytes, and each list to a 16th as many items.
fn shorten(value: &mut Value, length: usize) {
    match value {
        Value::String(text) => text.truncate(text.floor_char_boundary(length)),
        Value::Array(items) => {
            items.truncate(length / 16);
            items.iter_mut().for_each(|item| shorten(item, length));
        }
        Value::Object(fields) => fields.values_mut().for_each(|it| shorten(it, length)),
        _ => {}
    }
}

/// Returns the placeholder for a deleted account and for the server itself.
fn ghost() -> User {
    User::new(AccountId(-1), "Ghost".to_owned(), Timestamp(0))
}

/// Loads an account, without its profile unless that is public.
pub(crate) async fn load_account(
    state: &AppState,
    id: Option<AccountId>,
) -> Result<Owner, DbError> {
    let query = format!("SELECT {OWNER_COLUMNS} FROM users u WHERE u.id = $1 AND u.is_deleted = 0");
    let id = id.unwrap_or(AccountId(-1));
    let Some(mut row) = state.forge.db.query(&query, [id.into()]).await?.pop() else {
        return Ok(Owner::from(&ghost()));
    };
    let account = read_owner(&mut row)?;
    Ok(match account.visibility {
        Visibility::Public => account,
        _ => Owner {
            full_name: String::new(),
            description: String::new(),
            website: String::new(),
            location: String::new(),
            social: Default::default(),
            ..account
        },
    })
}

/// The fields that all payloads share: `sender`, and `organization` and `repository` if they apply.
#[derive(Clone, Debug)]
pub struct Envelope(pub(crate) Map<String, Value>);

impl Envelope {
    /// Describes the actor, and the owner if that is an organisation.
    #[boxed::future]
    pub async fn new(
        state: &AppState,
        owner: Option<&Owner>,
        actor: Option<AccountId>,
        base: &BaseUrl,
        dialect: Dialect,
    ) -> Result<Self, DbError> {
        let sender = load_account(state, actor).await?;
        let mut fields = Map::from_iter([("sender".to_owned(), dialect.account(&sender, base))]);
        if let Some(owner) = owner.filter(|owner| owner.is_organization) {
            let model = match dialect {
                Dialect::Gitea => dialect.account(owner, base),
                Dialect::Github => json!(SimpleOrganization::new(owner, &Urls::new(base.clone()))),
            };
            fields.insert("organization".to_owned(), model);
        }
        Ok(Self(fields))
    }

    /// Adds the shared fields to those of an event, which must be a JSON object.
    pub fn wrap(&self, event: EventType, mut body: Value) -> Payload {
        for (name, value) in &self.0 {
            body[name] = value.clone();
        }
        Payload { event, body }
    }
}

/// The inputs of the payloads of an event in a repository. Its methods build them.
#[derive(Debug)]
pub struct Context {
    /// The shared fields.
    pub envelope: Envelope,
    /// The dialect of its payloads.
    pub dialect: Dialect,
    state: Arc<AppState>,
    pub(crate) repository: Repository,
    /// A viewer who may read all of this repository, and no other private one.
    viewer: Viewer,
    base: BaseUrl,
}

impl Context {
    /// Loads the shared fields.
    #[boxed::future]
    pub async fn new(
        state: &Arc<AppState>,
        mut repository: Repository,
        actor: Option<AccountId>,
        base: &BaseUrl,
        dialect: Dialect,
    ) -> Result<Self, HookError> {
        let reader = ghost();
        repository.grant = Grant::new(reader.id, Rights::ALL);
        let viewer = Viewer::with_password(reader);
        let mut context = Self {
            envelope: Envelope::new(state, Some(&repository.owner), actor, base, dialect).await?,
            dialect,
            state: Arc::clone(state),
            repository,
            viewer,
            base: base.clone(),
        };
        let model = match dialect {
            Dialect::Gitea => {
                let model = describe(state, &context.repository, &context.viewer, base).await;
                json!(model.map_err(HookError::Model)?)
            }
            Dialect::Github => context.github_repository().await?,
        };
        context.envelope.0.insert("repository".to_owned(), model);
        Ok(context)
    }

    /// Returns the address of one of the repository's pages.
    fn page_url(&self, path: &str) -> String {
        format!(
            "{}/{}/{path}",
            self.base.as_str(),
            self.repository.full_name()
        )
    }
}
