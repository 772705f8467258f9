//! The days that a report covers, and their division into intervals.

use frontend_core::api::ApiError;
use frontend_core::time::day;
use platform_db::Db;
use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};

use crate::limits::MAX_DAYS;

pub(crate) const DAY_SECONDS: u64 = 24 * 60 * 60;
pub(crate) const DAY_MILLIS: u64 = DAY_SECONDS * 1000;

const DEFAULT_DAYS: u64 = 30;
/// The longest period that is divided into days by default.
const LONGEST_DAILY_PERIOD: u64 = 45;

/// Returns the current day, counted from the Unix epoch in UTC.
pub(crate) fn today(db: &Db) -> u64 {
    db.now().seconds() / DAY_SECONDS
}

/// Formats a day as `2025-01-31`.
pub(crate) fn date(number: u64) -> String {
    day((number * DAY_SECONDS).cast_signed())
}

/// The time that one value of a series covers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "lowercase")]
#[schema(as = InsightsInterval)]
pub(crate) enum Interval {
    Day,
    Week,
}

#[derive(Debug, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(crate) struct PeriodQuery {
    /// The number of days up to and including today in UTC, from 1 to 366. The default is 30.
    days: Option<u64>,
    /// `day` or `week`. The default is `day` for up to 45 days. Weeks start on the period's first day.
    #[param(value_type = Option<String>)]
    interval: Option<Interval>,
}

impl PeriodQuery {
    pub(crate) fn resolve(&self, db: &Db) -> Result<Period, ApiError> {
        let days = self.days.unwrap_or(DEFAULT_DAYS);
        if !(1..=MAX_DAYS).contains(&days) {
            return Err(ApiError::invalid(format!(
                "`days` must be from 1 to {MAX_DAYS}"
            )));
        }
        let default = match days {
            ..=LONGEST_DAILY_PERIOD => Interval::Day,
            _ => Interval::Week,
        };
        let end = today(db) + 1;
        Ok(Period {
            first: end.saturating_sub(days),
            end,
            interval: self.interval.unwrap_or(default),
        })
    }
}

/// The days from `first` to before `end`.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Period {
    pub(crate) first: u64,
    pub(crate) end: u64,
    pub(crate) interval: Interval,
}

impl Period {
    /// Returns the days of one interval.
    pub(crate) fn step(self) -> u64 {
        match self.interval {
            Interval::Day => 1,
            Interval::Week => 7,
        }
    }

    /// Returns the number of intervals. The last may be shorter than the others.
    pub(crate) fn intervals(self) -> usize {
        (self.end - self.first).div_ceil(self.step()) as usize
    }

    /// Returns the first date of each interval.
    pub(crate) fn dates(self) -> Vec<String> {
        let starts = (self.first..self.end).step_by(self.step() as usize);
        starts.map(date).collect()
    }

    /// Returns the SQL expression for the interval of a time, and the condition that the time is in the period.
    pub(crate) fn locate(self, time: Time) -> (String, String) {
        let (column, per_day) = match time {
            Time::Millis(column) => (column, DAY_MILLIS),
            Time::Day(column) => (column, 1),
        };
        let [start, end, step] = [self.first, self.end, self.step()].map(|days| days * per_day);
        (
            format!("({column} - {start}) / {step}"),
            format!("{column} >= {start} AND {column} < {end}"),
        )
    }
}

/// A column with a time, by its unit.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Time {
    Millis(&'static str),
    Day(&'static str),
}
