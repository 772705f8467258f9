//! The conversion of fields and query parameters that several routes share.

use domain::{AccountId, Repository, Viewer};
use frontend_core::api::ApiError;
use frontend_core::time::parse_rfc3339;
use runtime::Timestamp;
use serde::{Deserialize, Serialize};
use tracker_core::{LabelId, Period, State, Tracker};
use utoipa::ToSchema;

use crate::context::{ApiResult, Context};
use crate::limits::NAMES;

const DAY_SECONDS: i64 = 24 * 3600;

/// Creates the error for a field or query parameter.
pub(crate) fn invalid(name: &str, rule: impl std::fmt::Display) -> ApiError {
    ApiError::invalid(format!("invalid `{name}`: {rule}"))
}

/// Parses RFC 3339, or a date alone, into seconds and the offset in minutes.
fn parse_time(name: &str, text: &str) -> ApiResult<(i64, i32)> {
    // An unescaped plus sign in a query arrives as a space.
    let time = parse_rfc3339(text).or_else(|| parse_rfc3339(&text.replace(' ', "+")));
    time.or_else(|| parse_rfc3339(&format!("{text}T00:00:00Z")))
        .ok_or_else(|| invalid(name, "expected a time such as 2030-01-31T12:00:00Z"))
}

fn timestamp(seconds: i64) -> Timestamp {
    Timestamp(seconds.max(0).unsigned_abs() * 1000)
}

/// Parses a due date into the last second, in UTC, of the day that it names. An empty text and Go's
/// zero time mean none.
pub(crate) fn due_date(name: &str, text: &str) -> ApiResult<Option<Timestamp>> {
    if text.is_empty() || text.starts_with("0001-01-01") {
        return Ok(None);
    }
    let (seconds, offset) = parse_time(name, text)?;
    match (seconds + i64::from(offset) * 60).div_euclid(DAY_SECONDS) {
        ..0 => Err(invalid(name, "the date must not be before 1970")),
        day => Ok(Some(timestamp((day + 1) * DAY_SECONDS - 1))),
    }
}

/// Parses the field `state`. An empty one changes nothing.
pub(crate) fn state(text: &str) -> ApiResult<Option<State>> {
    match text.to_ascii_lowercase().as_str() {
        "" => Ok(None),
        "open" => Ok(Some(State::Open)),
        "closed" => Ok(Some(State::Closed)),
        _ => Err(invalid("state", "expected open or closed")),
    }
}

/// The query parameter `state`.
#[derive(Clone, Copy, Debug, Default, Deserialize, ToSchema)]
#[serde(rename_all = "lowercase")]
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

/// The query parameters `since` and `before`.
#[derive(Debug, Deserialize, utoipa::IntoParams)]
#[into_params(parameter_in = Query)]
pub struct PeriodQuery {
    /// Only what was updated at this time or later, in RFC 3339.
    since: Option<String>,
    /// Only what was updated at this time or earlier, in RFC 3339.
    before: Option<String>,
}

impl PeriodQuery {
    /// Parses the parameters.
    pub fn period(&self) -> ApiResult<Period> {
        let parse = |name, text: &Option<String>| {
            let time = text.as_deref().map(|text| parse_time(name, text));
            Ok::<_, ApiError>(time.transpose()?.map(|(seconds, _)| timestamp(seconds)))
        };
        Ok(Period {
            since: parse("since", &self.since)?,
            // Responses show whole seconds, so the limit includes all of its second.
            before: parse("before", &self.before)?.map(|time| Timestamp(time.millis() + 999)),
        })
    }
}

/// The id or the name of a label.
#[derive(Debug, Deserialize, Serialize, ToSchema)]
#[serde(untagged, expecting = "expected the id or the name of a label")]
pub(crate) enum LabelKey {
    Id(i64),
    Name(String),
}

/// Refuses a list of more than [`NAMES`] items.
pub(crate) fn check_length<T>(name: &str, items: &[T]) -> ApiResult<()> {
    match items.len() > NAMES {
        true => Err(invalid(name, format!("at most {NAMES} can be given"))),
        false => Ok(()),
    }
}

/// Converts labels for the use cases, which resolve them.
pub(crate) fn label_keys(keys: Vec<LabelKey>) -> Vec<tracker_core::LabelKey> {
    Vec::from_iter(keys.into_iter().map(|key| match key {
        LabelKey::Id(id) => tracker_core::LabelKey::Id(LabelId(id)),
        LabelKey::Name(name) => tracker_core::LabelKey::Name(name),
    }))
}

impl<N, S> Context<N, S> {
    /// Resolves the names of assignees. A hidden account is reported like a missing one.
    pub(crate) async fn assignee_ids(&self, names: &[String]) -> ApiResult<Vec<AccountId>> {
        check_length("assignees", names)?;
        let mut ids = Vec::new();
        for name in names.iter().filter(|name| !name.is_empty()) {
            let missing = || invalid("assignees", format!("the user {name:?} does not exist"));
            let found = find_user(&self.tracker, &self.viewer, Some(&self.repo), name);
            ids.push(found.await?.ok_or_else(missing)?);
        }
        Ok(ids)
    }
}

/// Finds a user whom the viewer may see, or for an insider one who can be assigned in the repository.
#[boxed::future]
pub async fn find_user(
    tracker: &Tracker,
    viewer: &Viewer,
    repo: Option<&Repository>,
    name: &str,
) -> ApiResult<Option<AccountId>> {
    Ok(tracker.find_user(viewer, repo, name).await?)
}
