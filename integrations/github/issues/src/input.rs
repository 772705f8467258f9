//! The fields and query parameters that several routes share.

use domain::{AccountId, Repository};
use github_core::{Direction, Error, Result, Time};
use github_models::issues::find_login;
use serde::Deserialize;
use tracker_core::limits::ASSIGNEES;
use tracker_core::{CommentOrder, LabelKey, MilestoneId, Period, State, TrackerError};

use crate::api::Api;

/// The query parameter `state`.
#[derive(Clone, Copy, Default, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum StateFilter {
    #[default]
    Open,
    Closed,
    All,
}

impl StateFilter {
    pub(crate) fn state(self) -> Option<State> {
        match self {
            Self::Open => Some(State::Open),
            Self::Closed => Some(State::Closed),
            Self::All => None,
        }
    }
}

/// Converts the query parameter `since`.
pub(crate) fn since(time: Option<Time>) -> Period {
    Period {
        since: time.map(Time::timestamp),
        before: None,
    }
}

#[derive(Clone, Copy, PartialEq, Deserialize)]
#[serde(rename_all = "snake_case")]
enum CommentSort {
    #[serde(alias = "created_at")]
    Created,
    Updated,
}

/// The query of a list of comments.
#[derive(Deserialize)]
pub(crate) struct CommentQuery {
    sort: Option<CommentSort>,
    direction: Option<Direction>,
    since: Option<Time>,
}

impl CommentQuery {
    pub(crate) fn period(&self) -> Period {
        since(self.since)
    }

    pub(crate) fn order(&self) -> CommentOrder {
        CommentOrder {
            by_update: self.sort == Some(CommentSort::Updated),
            is_descending: self.direction == Some(Direction::Desc),
        }
    }
}

/// The body of a request that sets a text.
#[derive(Deserialize)]
pub(crate) struct TextInput {
    pub(crate) body: String,
}

/// A text that clients also send as a number, or as the model that has it as its name.
#[derive(Deserialize)]
#[serde(
    untagged,
    expecting = "expected a text, a number or an object with a name"
)]
pub(crate) enum Name {
    Text(String),
    Number(i64),
    Model {
        #[serde(alias = "login")]
        name: String,
        #[serde(default)]
        suggest: bool,
    },
}

impl Name {
    pub(crate) fn text(&self) -> Result<String> {
        match self {
            Self::Model { suggest: true, .. } => Err(Error::unsupported("suggest")),
            Self::Text(name) | Self::Model { name, .. } => Ok(name.clone()),
            Self::Number(number) => Ok(number.to_string()),
        }
    }
}

fn texts(names: &[Name]) -> Result<Vec<String>> {
    let mut texts = names.iter().map(Name::text).collect::<Result<Vec<_>>>()?;
    texts.retain(|text| !text.is_empty());
    Ok(texts)
}

pub(crate) fn label_keys(names: &[Name]) -> Result<Vec<LabelKey>> {
    Ok(texts(names)?.into_iter().map(LabelKey::Name).collect())
}

/// Converts an error, naming the resource and field of invalid input.
pub(crate) fn refusal(resource: &str, error: TrackerError) -> Error {
    // An issue has no name, but a label that is created with it has.
    let is_of_label = resource == "Issue" && error.field() == Some("name");
    let resource = if is_of_label { "Label" } else { resource };
    match error {
        TrackerError::Invalid { field, message } if message.ends_with("already exists") => {
            Error::already_exists(resource, field)
        }
        TrackerError::Invalid { field, message } => Error::invalid(resource, field, message),
        TrackerError::HasOpenBlockers | TrackerError::Merged | TrackerError::DuplicatePull => {
            Error::custom(resource, error.to_string())
        }
        error => error.into(),
    }
}

impl Api {
    pub(crate) async fn assignee_ids(
        &self,
        repository: &Repository,
        names: &[Name],
    ) -> Result<Vec<AccountId>> {
        let invalid = |message: String| Error::invalid("Issue", "assignees", message);
        if names.len() > ASSIGNEES {
            return Err(invalid(format!("name at most {ASSIGNEES} assignees")));
        }
        let mut ids = Vec::new();
        for login in texts(names)? {
            let found = find_login(&self.cx, self.tracker(), Some(repository), &login).await?;
            ids.push(found.ok_or_else(|| invalid(format!("the user {login:?} does not exist")))?);
        }
        Ok(ids)
    }

    /// Resolves the number of a milestone. An empty text means none.
    pub(crate) async fn milestone_id(
        &self,
        repository: &Repository,
        number: &str,
    ) -> Result<Option<MilestoneId>> {
        if number.is_empty() {
            return Ok(None);
        }
        let unknown = || {
            Error::invalid(
                "Issue",
                "milestone",
                format!("no milestone has the number {number:?}"),
            )
        };
        let number = number.parse().map_err(|_| unknown())?;
        match self
            .tracker()
            .milestone_by_number(self.viewer(), repository, number)
            .await
        {
            Err(TrackerError::NotFound) => Err(unknown()),
            found => Ok(Some(found?.id)),
        }
    }
}
