//! A package's downloads per day, and their chart.

use frontend_core::time::day;
use frontend_ui::components::Chart;
use maud::{Markup, Render};
use platform_db::sql;

use crate::{Authorized, Registry, RegistryError};

const DAYS: u64 = 30;
const SECONDS_PER_DAY: u64 = 24 * 60 * 60;

/// The downloads of the last 30 days in UTC, today included. It renders as a chart.
#[derive(Debug)]
pub struct RecentDownloads {
    /// Each date as `2025-01-31` with its count, oldest first.
    pub days: Vec<(String, u64)>,
}

impl RecentDownloads {
    /// Reads a package's counts.
    pub async fn read<P>(
        registry: &Registry,
        access: &Authorized<P>,
    ) -> Result<Self, RegistryError> {
        let today = registry.db.now().seconds() / SECONDS_PER_DAY;
        let first = today.saturating_sub(DAYS - 1);
        let query =
            "SELECT day, downloads FROM registry_downloads WHERE package_id = $1 AND day >= $2";
        let query = sql!(query, access.package()?.id, first);
        let counts: Vec<(u64, u64)> = registry.db.fetch_all(query).await?;
        let days = (first..=today).map(|number| {
            let found = counts.iter().find(|(counted, _)| *counted == number);
            let date = day((number * SECONDS_PER_DAY).cast_signed());
            (date, found.map_or(0, |(_, count)| *count))
        });
        Ok(Self {
            days: days.collect(),
        })
    }

    /// Returns the sum.
    pub fn total(&self) -> u64 {
        self.days.iter().map(|(_, count)| count).sum()
    }
}

impl Render for RecentDownloads {
    fn render(&self) -> Markup {
        let labels = self.days.iter().map(|(date, _)| &date["YYYY-".len()..]);
        Chart::bars(format!("Last {DAYS} days"), labels)
            .series("Downloads", self.days.iter().map(|(_, count)| *count))
            .render()
    }
}
