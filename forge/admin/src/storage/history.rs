//! Reading samples for charts.

use domain::Forge;
use frontend_core::cluster::ClusterReport;
use frontend_core::time::rfc3339;
use frontend_ui::components::{Button, Chart};
use frontend_ui::visitor::Visitor;
use maud::{Markup, html};
use platform_db::{DbError, sql};
use runtime::Timestamp;
use serde::Deserialize;

use super::sample;

/// The ranges of the charts: label, days, and hours per point.
const RANGES: [(&str, u64, u64); 3] = [("2 days", 2, 1), ("2 weeks", 14, 6), ("90 days", 90, 24)];

/// The site's storage at one time.
#[derive(Clone, Copy, Debug, Default, Deserialize)]
pub(crate) struct Sample {
    pub(crate) taken: Timestamp,
    pub(crate) git_bytes: u64,
    pub(crate) lfs_bytes: u64,
    pub(crate) package_bytes: u64,
    pub(crate) stored_bytes: Option<u64>,
    pub(crate) nodes_up: Option<u64>,
}

impl Sample {
    pub(crate) fn logical_bytes(&self) -> u64 {
        self.git_bytes + self.lfs_bytes + self.package_bytes
    }
}

/// The samples of the range that the parameter `days` selects.
pub(crate) struct History {
    samples: Vec<Sample>,
    days: u64,
    hours_per_point: u64,
}

impl History {
    /// Reads the samples, and takes one if the range has none.
    pub(crate) async fn read(
        visitor: &Visitor,
        report: Option<&ClusterReport>,
    ) -> Result<Self, DbError> {
        let forge = &visitor.state().forge;
        let requested = visitor.query("days").and_then(|days| days.parse().ok());
        let range = RANGES.into_iter().find(|range| Some(range.1) == requested);
        let (_, days, hours_per_point) = range.unwrap_or(RANGES[0]);
        let mut samples = fetch(forge, days).await?;
        if samples.is_empty() {
            forge.quotas.refresh_old_sizes().await?;
            sample::take(forge, report).await?;
            samples = fetch(forge, days).await?;
        }
        Ok(Self {
            samples,
            days,
            hours_per_point,
        })
    }

    pub(crate) fn latest(&self) -> Sample {
        self.samples.last().copied().unwrap_or_default()
    }

    /// Draws series over time. A point is the last of its samples; samples that lack a value are skipped.
    pub(crate) fn chart(&self, title: &str, series: &[(&str, Series)]) -> Chart {
        let complete = |sample: &&Sample| series.iter().all(|(_, value)| value(sample).is_some());
        let samples: Vec<&Sample> = self.samples.iter().filter(complete).collect();
        let point = |sample: &Sample| sample.taken.seconds() / 3600 / self.hours_per_point;
        let points: Vec<&Sample> = (samples.chunk_by(|a, b| point(a) == point(b)))
            .filter_map(|samples| samples.last().copied())
            .collect();
        let end = if self.hours_per_point < 24 { 16 } else { 10 };
        let labels = points
            .iter()
            .map(|sample| rfc3339(sample.taken)[5..end].replace('T', " "));
        series
            .iter()
            .fold(Chart::line(title, labels), |chart, (name, value)| {
                chart.series(*name, points.iter().filter_map(|sample| value(sample)))
            })
    }

    /// Renders the buttons that select the range.
    pub(crate) fn range_switch(&self, visitor: &Visitor) -> Markup {
        html! {
            div.button-group {
                @for (label, days, _) in RANGES {
                    (Button::link(label, visitor.query_with("days", &days.to_string())).small().pressed(days == self.days))
                }
            }
        }
    }
}

/// A function that reads one value of a sample.
pub(crate) type Series = fn(&Sample) -> Option<u64>;

async fn fetch(forge: &Forge, days: u64) -> Result<Vec<Sample>, DbError> {
    let select = sql!(
        "SELECT taken, git_bytes, lfs_bytes, package_bytes, stored_bytes, nodes_up \
         FROM storage_samples WHERE taken >= $1 ORDER BY period",
        forge
            .db
            .now()
            .millis()
            .saturating_sub(days * 24 * 3600 * 1000)
    );
    forge.db.fetch_all(select).await
}
