//! The query parameters of the Activity page and of its REST route.

use frontend_core::api::ApiError;
use frontend_core::time::parse_period;
use serde::Deserialize;
use utoipa::IntoParams;

use crate::entry::{Kind, Via};
use crate::list::{Cursor, Filter, Window};

/// The filters and the position of a list.
#[derive(Debug, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(crate) struct ListQuery {
    /// The name of a branch, or a full name such as `refs/tags/v1`.
    #[serde(rename = "ref")]
    ref_name: Option<String>,
    /// The name of an account.
    actor: Option<String>,
    /// `push`, `force_push`, `creation`, `deletion` or `merge`.
    #[param(value_type = Option<String>)]
    kind: Option<Kind>,
    /// `edit`, `mirror` or `restore`.
    #[param(value_type = Option<String>)]
    via: Option<Via>,
    /// The id of a push.
    push: Option<i64>,
    /// The first day in UTC, or the first second in RFC 3339.
    since: Option<String>,
    /// The last day in UTC, or the last second in RFC 3339.
    until: Option<String>,
    /// Only the entries that are listed before the one with this id, which are newer.
    before: Option<i64>,
    /// Only the entries that are listed after the one with this id, which are older.
    after: Option<i64>,
}

impl ListQuery {
    /// Returns the filter, and the page of at most `limit` entries with the newest first.
    pub(crate) fn parse(&self, limit: u32) -> Result<(Filter, Window), ApiError> {
        let text = |name: &str, value: &Option<String>| match value.as_deref().map(str::trim) {
            Some(text) if text.contains('\0') => {
                Err(ApiError::invalid(format!("{name} must not contain NUL")))
            }
            text => Ok(text.filter(|it| !it.is_empty()).map(str::to_owned)),
        };
        let period = |name: &str, value: &Option<String>| {
            let rule = "a date such as 2025-01-31 or a time such as 2025-01-31T08:00:00Z";
            let invalid = || ApiError::invalid(format!("{name} must be {rule}"));
            let parsed = value.as_deref().map(parse_period);
            parsed.map(|it| it.ok_or_else(invalid)).transpose()
        };
        let filter = Filter {
            push: self.push,
            ref_name: text("ref", &self.ref_name)?,
            only_branches: false,
            actor: text("actor", &self.actor)?,
            kind: self.kind,
            via: self.via,
            since: period("since", &self.since)?.map(|it| it.start),
            until: period("until", &self.until)?.map(|it| it.end),
        };
        if self.before.is_some() && self.after.is_some() {
            return Err(ApiError::invalid("give only one of before and after"));
        }
        let window = Window {
            is_oldest_first: false,
            cursor: (self.before.map(Cursor::Before)).or(self.after.map(Cursor::After)),
            limit,
        };
        Ok((filter, window))
    }
}
