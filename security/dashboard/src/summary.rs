//! Counts of findings and their trend.

use std::collections::BTreeMap;

use frontend_core::time::day;
use platform_db::sql;
use review_findings::{JOINED, STATE};
use scan_core::{Category, Severity};
use serde::Serialize;
use utoipa::ToSchema;

use crate::context::{Result, Selection};
use crate::unchecked::NotChecked;

/// The days of the trend, including today.
pub(crate) const TREND_DAYS: u64 = 90;
const DAY_MILLIS: u64 = 86_400_000;

/// The time at which a finding stopped being open. Its dismissal in a pull request can precede it.
const CLOSED_AT: &str = "CASE WHEN d.id IS NULL OR f.resolved_at < d.created_at THEN f.resolved_at \
    WHEN d.created_at < f.created_at THEN f.created_at ELSE d.created_at END";

/// The open findings, and the trend of the last 90 days.
#[derive(Default, Serialize, ToSchema)]
pub(crate) struct SecuritySummary {
    pub(crate) open: u64,
    pub(crate) open_by_severity: BTreeMap<String, u64>,
    pub(crate) open_by_category: BTreeMap<String, u64>,
    pub(crate) not_checked: NotChecked,
    /// The median time from report to fix, of the findings that were fixed in those days.
    pub(crate) median_seconds_to_fix: Option<u64>,
    pub(crate) trend: Vec<SecurityTrendDay>,
}

/// The changes of one day in UTC, and the findings that were open at its end.
#[derive(Serialize, ToSchema)]
pub(crate) struct SecurityTrendDay {
    pub(crate) date: String,
    pub(crate) open: u64,
    pub(crate) new: u64,
    pub(crate) fixed: u64,
    pub(crate) dismissed: u64,
}

impl Selection {
    pub(crate) async fn summary(&self) -> Result<SecuritySummary> {
        let (db, mut summary) = (&self.context.findings.db, SecuritySummary::default());
        let select = format!("SELECT f.severity, f.category, count(*) AS total FROM {JOINED}");
        let rest = format!("AND {STATE} = 'open' GROUP BY f.severity, f.category");
        let query = self.restrict(sql!(select)).push(sql!(rest)).build();
        summary.not_checked = self.not_checked().await?;
        summary.open_by_severity = Severity::ALL.iter().map(|it| (it.to_string(), 0)).collect();
        for (severity, category, count) in db.fetch_all::<(Severity, Category, u64)>(query).await? {
            let add = |map: &mut BTreeMap<String, u64>, key| *map.entry(key).or_default() += count;
            add(&mut summary.open_by_severity, severity.to_string());
            add(&mut summary.open_by_category, category.to_string());
            summary.open += count;
        }

        let start = (db.now().millis() / DAY_MILLIS + 1).saturating_sub(TREND_DAYS) * DAY_MILLIS;
        let mut counts = self.count_by_day("f.created_at", "'new'", start).await?;
        counts.extend(self.count_by_day(CLOSED_AT, STATE, start).await?);
        let (mut open, mut all_fixed) = (summary.open, 0);
        for index in (0..TREND_DAYS).rev() {
            let count = |kind: &str| counts.iter().find(|it| it.0 == index && it.1 == kind);
            let [new, fixed, dismissed] =
                ["new", "fixed", "dismissed"].map(|kind| count(kind).map_or(0, |it| it.2));
            summary.trend.push(SecurityTrendDay {
                date: day(((start + index * DAY_MILLIS) / 1000).cast_signed()),
                open,
                new,
                fixed,
                dismissed,
            });
            open = (open + fixed + dismissed).saturating_sub(new);
            all_fixed += fixed;
        }
        summary.trend.reverse();

        if all_fixed > 0 {
            let select = format!("SELECT f.resolved_at - f.created_at AS millis FROM {JOINED}");
            let rest =
                "AND d.id IS NULL AND f.resolved_at >= $1 ORDER BY millis LIMIT $2 OFFSET $3";
            let rest = sql!(rest, start, 2 - all_fixed % 2, (all_fixed - 1) / 2);
            let query = self.restrict(sql!(select)).push(rest).build();
            let middle: Vec<i64> = db.fetch_all(query).await?;
            let sum = middle.iter().sum::<i64>().max(0).cast_unsigned();
            summary.median_seconds_to_fix = sum.checked_div(1000 * middle.len() as u64);
        }
        Ok(summary)
    }

    /// Counts findings by the day of the expression `time`, from `start`, and by the expression `kind`.
    async fn count_by_day(&self, time: &str, kind: &str, start: u64) -> Result<Vec<DayCount>> {
        let select = format!(
            "SELECT (millis - {start}) / {DAY_MILLIS} AS day_index, kind, count(*) AS total \
             FROM (SELECT {time} AS millis, {kind} AS kind FROM {JOINED}"
        );
        let rest = sql!(") AS events WHERE millis >= $1 GROUP BY 1, 2", start);
        let query = self.restrict(sql!(select)).push(rest).build();
        Ok(self.context.findings.db.fetch_all(query).await?)
    }
}

/// The index of a day, a kind of change, and the number of findings.
type DayCount = (u64, String, u64);
