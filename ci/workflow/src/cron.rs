//! Computes the times of a schedule.

use croner::parser::CronParser;
use jiff::Timestamp;
use jiff::tz::TimeZone;

use crate::Cron;
use crate::parse::quote;

/// The longest cron expression.
const MAX_CRON_BYTES: usize = 500;

impl Cron {
    /// Returns the first time after `time` that matches, if there is one.
    pub fn next_after(&self, time: Timestamp) -> Option<Timestamp> {
        let start = time.to_zoned_datetime(self.zone().ok()?);
        let next = self.pattern().ok()?.find_next_occurrence(&start, false);
        Some(next.ok()?.timestamp())
    }

    pub(crate) fn pattern(&self) -> Result<croner::Cron, String> {
        let invalid = |why: &str| format!("invalid cron {}: {why}", quote(&self.expression));
        if self.expression.len() > MAX_CRON_BYTES {
            return Err(invalid(&format!(
                "it is longer than {MAX_CRON_BYTES} characters"
            )));
        }
        if self.expression.split_whitespace().count() != 5 {
            return Err(invalid(
                "write five fields: minute, hour, day, month and weekday",
            ));
        }
        // Sloppy ranges are those like `5/15`, which GitHub documents.
        let parser = CronParser::builder().sloppy_ranges(true).build();
        parser
            .parse(&self.expression)
            .map_err(|error| invalid(&error.to_string()))
    }

    pub(crate) fn zone(&self) -> Result<TimeZone, String> {
        match self.timezone.as_deref() {
            None | Some("UTC" | "Etc/UTC") => Ok(TimeZone::UTC),
            Some(name) => TimeZone::get(name)
                .map_err(|_| format!("this server does not know the time zone {}", quote(name))),
        }
    }
}
