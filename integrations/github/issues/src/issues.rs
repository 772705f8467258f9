//! Opening, reading, editing and locking an issue.

use domain::Repository;
use frontend_core::permission::{Read, Write};
use github_core::{Body, Error, Patch, Result, Routes, Unsupported, created, no_content, ok};
use github_models::issues::{self as models, LOCK_REASONS, known_lock_reason};
use serde::Deserialize;
use tracker_api::{Context, Edit, Participate, Target};
use tracker_core::{
    CloseReason, Issue, IssueEdit, Kind, MissingLabels, NewIssue, SetEdit, State,
    authorize_participant,
};

use crate::api::Api;
use crate::input::{Name, label_keys, refusal};
use crate::media::Json;

pub(crate) fn routes() -> Routes {
    Routes::new()
        .post("/repos/{owner}/{repo}/issues", create)
        .get("/repos/{owner}/{repo}/issues/{issue_number}", get)
        .patch("/repos/{owner}/{repo}/issues/{issue_number}", edit)
        .put("/repos/{owner}/{repo}/issues/{issue_number}/lock", lock)
        .delete("/repos/{owner}/{repo}/issues/{issue_number}/lock", unlock)
}

#[derive(Clone, Copy, PartialEq, Deserialize)]
#[serde(rename_all = "snake_case")]
enum StateReason {
    Completed,
    NotPlanned,
    Duplicate,
    Reopened,
}

impl StateReason {
    fn close_reason(self) -> Option<CloseReason> {
        match self {
            Self::Completed => Some(CloseReason::Completed),
            Self::NotPlanned => Some(CloseReason::NotPlanned),
            Self::Duplicate => Some(CloseReason::Duplicate),
            Self::Reopened => None,
        }
    }
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct IssueInput {
    title: Option<Name>,
    body: Option<String>,
    state: Option<State>,
    state_reason: Option<StateReason>,
    assignee: Option<Name>,
    assignees: Option<Vec<Name>>,
    milestone: Option<Name>,
    labels: Option<Vec<Name>>,
    #[serde(rename = "type")]
    _type: Unsupported,
    #[serde(rename = "issue_field_values")]
    _field_values: Unsupported,
    #[serde(rename = "duplicate_issue_id")]
    _duplicate_of: Unsupported,
}

impl IssueInput {
    fn assignees(&self) -> Option<&[Name]> {
        let single = self.assignee.as_ref().map(std::slice::from_ref);
        self.assignees.as_deref().or(single)
    }

    fn milestone(&self) -> Result<String> {
        self.milestone
            .as_ref()
            .map_or(Ok(String::new()), Name::text)
    }
}

#[derive(Deserialize)]
struct LockInput {
    lock_reason: Option<String>,
}

impl Api {
    pub(crate) async fn issue_json(&self, repository: &Repository, issue: Issue) -> Result<Json> {
        let model =
            Box::new(models::Issue::load(&self.cx, self.tracker(), repository, issue).await?);
        self.present(repository, &model).await
    }

    pub(crate) async fn edit_issue(
        &self,
        repository: &Repository,
        issue: &Issue,
        edit: IssueEdit,
    ) -> Result<Issue> {
        let edited = self
            .tracker()
            .edit_issue(self.viewer(), repository, issue, edit);
        edited.await.map_err(|error| refusal("Issue", error))
    }
}

async fn create(
    api: Api,
    Context { repo, .. }: Context<Participate>,
    Body(input): Body<IssueInput>,
) -> Result {
    authorize_participant(api.viewer(), &repo, Kind::Issue)?;
    let Some(title) = &input.title else {
        return Err(Error::missing_field("Issue", "title"));
    };
    let new = NewIssue {
        title: title.text()?,
        assignees: api
            .assignee_ids(&repo, input.assignees().unwrap_or_default())
            .await?,
        milestone: api.milestone_id(&repo, &input.milestone()?).await?,
        label_keys: label_keys(&input.labels.unwrap_or_default())?,
        missing_labels: MissingLabels::Create,
        body: input.body.unwrap_or_default(),
        ..NewIssue::default()
    };
    let issue = api.tracker().create_issue(api.viewer(), &repo, new).await;
    let issue = issue.map_err(|error| refusal("Issue", error))?;
    Ok(created(&api.issue_json(&repo, issue).await?))
}

async fn get(api: Api, target: Target<Read>) -> Result {
    Ok(ok(&api
        .issue_json(&target.repo, target.issue().clone())
        .await?))
}

async fn edit(
    api: Api,
    target: Target<Edit>,
    Patch(mut input, nulls): Patch<IssueInput>,
) -> Result {
    let repo = &target.repo;
    let mut edit = IssueEdit {
        title: input.title.as_ref().map(Name::text).transpose()?,
        body: input
            .body
            .take()
            .or(nulls.contains("body").then(String::new)),
        state: input.state,
        close_reason: input.state_reason.and_then(StateReason::close_reason),
        ..IssueEdit::default()
    };
    if input.assignees().is_some() || nulls.contains("assignee") {
        let names = input.assignees().unwrap_or_default();
        edit.assignees = Some(SetEdit::Replace(api.assignee_ids(repo, names).await?));
    }
    if input.milestone.is_some() || nulls.contains("milestone") {
        edit.milestone = Some(api.milestone_id(repo, &input.milestone()?).await?);
    }
    if let Some(names) = &input.labels {
        edit.label_keys = Some(SetEdit::Replace(label_keys(names)?));
        edit.missing_labels = MissingLabels::Create;
    }
    let issue = api.edit_issue(repo, target.issue(), edit).await?;
    Ok(ok(&api.issue_json(repo, issue).await?))
}

async fn set_lock(api: &Api, target: &Target<Write>, reason: Option<String>) -> Result {
    let edit = IssueEdit {
        lock: Some(reason),
        ..IssueEdit::default()
    };
    api.edit_issue(&target.repo, target.issue(), edit).await?;
    Ok(no_content())
}

async fn lock(api: Api, target: Target<Write>, Body(input): Body<LockInput>) -> Result {
    let reason = input.lock_reason.unwrap_or_default();
    if !reason.is_empty() && known_lock_reason(&reason).is_none() {
        let message = format!("expected one of {}", LOCK_REASONS.join(", "));
        return Err(Error::invalid("Issue", "lock_reason", message));
    }
    set_lock(&api, &target, Some(reason)).await
}

async fn unlock(api: Api, target: Target<Write>) -> Result {
    set_lock(&api, &target, None).await
}
