//! Keeps the figures of busy repositories and organisations for a few minutes.

use domain::{DbError, Unit};

use crate::activity::{Builds, Issues, Pulls};
use crate::limits::{CACHE_LIFE, CACHED_FROM};
use crate::selection::{Counts, Selection};

/// The sections of a report that count the rows of other features.
#[derive(Clone, Debug)]
pub(crate) struct Activity {
    pub(crate) issues: Option<Issues>,
    pub(crate) pulls: Option<Pulls>,
    pub(crate) builds: Option<Builds>,
    pub(crate) deployments: Option<Counts>,
}

/// The period's first day, end and step, and the readable repositories of each unit. An [`Activity`] depends on
/// nothing else of the viewer, so a change of access takes effect at once.
type Key = ([u64; 3], Vec<Option<Vec<i64>>>);

/// Figures with the time at which they expire, in milliseconds.
pub(crate) type Cache = quick_cache::sync::Cache<Key, (u64, Activity)>;

impl Activity {
    fn rows(&self) -> u64 {
        let counts = [
            self.issues.as_ref().map(|it| it.opened.total),
            self.pulls.as_ref().map(|it| it.opened.total),
            self.builds
                .as_ref()
                .map(|it| it.succeeded.total + it.failed.total),
        ];
        counts.into_iter().flatten().sum()
    }
}

impl Selection<'_> {
    pub(crate) async fn activity(&self) -> Result<Activity, DbError> {
        let (key, now) = (self.cache_key().await?, self.db().now());
        let cached = self.module.cache.get(&key);
        // Without a viewer the figures are exported, so they must be final.
        if let Some((_, activity)) =
            cached.filter(|it| it.0 > now.millis() && self.viewer.is_some())
        {
            return Ok(activity);
        }
        let activity = Activity {
            issues: Box::pin(self.issues()).await?,
            pulls: Box::pin(self.pulls()).await?,
            builds: Box::pin(self.builds()).await?,
            deployments: Box::pin(self.deployments()).await?,
        };
        if activity.rows() >= CACHED_FROM {
            let expires = now.plus(CACHE_LIFE).millis();
            self.module.cache.insert(key, (expires, activity.clone()));
        }
        Ok(activity)
    }

    async fn cache_key(&self) -> Result<Key, DbError> {
        let mut readable = Vec::new();
        for unit in [Unit::Issues, Unit::Pulls, Unit::Actions, Unit::Code] {
            readable.push(match self.repositories(unit) {
                Some(query) => {
                    let mut ids: Vec<i64> = self.db().fetch_all(query).await?;
                    ids.sort_unstable();
                    Some(ids)
                }
                None => None,
            });
        }
        let period = self.period;
        Ok(([period.first, period.end, period.step()], readable))
    }
}
