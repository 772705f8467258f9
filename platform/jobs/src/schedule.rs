use std::fmt;
use std::str::FromStr;
use std::time::Duration;

use croner::Cron;
use jiff::tz::Offset;
use runtime::Timestamp;
use serde::{Deserialize, Serialize};

/// The prefix of a fixed interval in text form.
const EVERY: &str = "@every ";

/// The times at which a cron job runs. Its text form is a cron expression in UTC, such as `0 3 * * *`,
/// or an interval such as `@every 10m`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct Schedule(Ticks);

#[derive(Clone, Debug, PartialEq)]
enum Ticks {
    EverySeconds(u64),
    Cron(Box<Cron>),
}

/// An invalid [`Schedule`].
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("invalid schedule {text:?}: {reason}")]
pub struct ScheduleError {
    text: String,
    reason: String,
}

impl Schedule {
    /// Ticks at each multiple of `interval` since the Unix epoch, in whole seconds.
    pub fn every(interval: Duration) -> Self {
        Self(Ticks::EverySeconds(interval.as_secs().max(1)))
    }

    /// Returns the first tick after `time`, if there is one.
    pub fn next_after(&self, time: Timestamp) -> Option<Timestamp> {
        let seconds = match &self.0 {
            Ticks::EverySeconds(step) => (time.seconds() / step + 1).checked_mul(*step)?,
            Ticks::Cron(cron) => {
                let time = jiff::Timestamp::from_second(time.seconds().try_into().ok()?).ok()?;
                let time = Offset::UTC.to_datetime(time);
                let next = cron.find_next_occurrence(&time, false).ok()?;
                let next = Offset::UTC.to_timestamp(next).ok()?;
                next.as_second().try_into().ok()?
            }
        };
        seconds.checked_mul(1000).map(Timestamp)
    }
}

impl FromStr for Schedule {
    type Err = ScheduleError;

    fn from_str(text: &str) -> Result<Self, ScheduleError> {
        let invalid = |reason: &dyn fmt::Display| ScheduleError {
            text: text.to_owned(),
            reason: reason.to_string(),
        };
        if let Some(interval) = text.strip_prefix(EVERY) {
            let interval = humantime_serde::re::humantime::parse_duration(interval)
                .map_err(|error| invalid(&error))?;
            if interval.is_zero() || interval.subsec_nanos() != 0 {
                return Err(invalid(&"the interval must be whole seconds, at least one"));
            }
            return Ok(Self::every(interval));
        }
        let cron = text.parse().map_err(|error| invalid(&error))?;
        let schedule = Self(Ticks::Cron(Box::new(cron)));
        match schedule.next_after(Timestamp(0)) {
            Some(_) => Ok(schedule),
            None => Err(invalid(&"no date matches it")),
        }
    }
}

impl fmt::Display for Schedule {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.0 {
            Ticks::EverySeconds(seconds) => write!(f, "{EVERY}{seconds}s"),
            Ticks::Cron(cron) => f.write_str(cron.as_str()),
        }
    }
}

impl TryFrom<String> for Schedule {
    type Error = ScheduleError;

    fn try_from(text: String) -> Result<Self, ScheduleError> {
        text.parse()
    }
}

impl From<Schedule> for String {
    fn from(schedule: Schedule) -> Self {
        schedule.to_string()
    }
}
