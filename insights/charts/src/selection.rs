//! The rows that a report may count, and their aggregation by interval.

use domain::permissions::{authorize_browsing, readable_repositories, visible_repositories};
use domain::{Access, AccountId, Action, DbError, Repository, Unit, Viewer};
use platform_db::{Db, SqlBuilder, Statement, sql};
use serde::Serialize;
use utoipa::ToSchema;

use crate::InsightsModule;
use crate::limits::{MAX_REPOSITORIES, MEDIAN_SAMPLE};
use crate::period::{Period, Time};

/// The subject of a report.
#[derive(Clone, Copy)]
pub(crate) enum Target<'a> {
    Repository(&'a Repository),
    Organization(AccountId),
}

/// A target and a period, as far as a viewer may read them.
pub(crate) struct Selection<'a> {
    pub(crate) module: &'a InsightsModule,
    pub(crate) target: Target<'a>,
    /// Without a viewer, everything of a repository counts.
    pub(crate) viewer: Option<&'a Viewer>,
    pub(crate) period: Period,
}

/// Rows `x` that each have a time.
pub(crate) struct Rows {
    /// The `FROM` clause without its keyword.
    pub(crate) from: &'static str,
    pub(crate) time: Time,
    /// The condition on the rows, including that the viewer may read them.
    pub(crate) condition: Statement,
}

/// A count for each interval.
#[derive(Clone, Debug, Serialize, ToSchema)]
#[schema(as = InsightsCounts)]
pub(crate) struct Counts {
    pub(crate) total: u64,
    pub(crate) values: Vec<u64>,
}

/// Median durations in seconds, null where there is nothing to measure.
#[derive(Clone, Debug, Serialize, ToSchema)]
#[schema(as = InsightsMedians)]
pub(crate) struct Medians {
    /// The median of the whole period.
    pub(crate) median: Option<u64>,
    pub(crate) values: Vec<Option<u64>>,
}

impl Selection<'_> {
    pub(crate) fn db(&self) -> &Db {
        &self.module.state.forge.db
    }

    /// Returns whether the viewer may read a unit of the repository, or has the token scope for it in an organisation.
    pub(crate) fn may_read(&self, unit: Unit) -> bool {
        self.viewer.is_none_or(|viewer| match self.target {
            Target::Repository(repository) => repository.allows(viewer, Action::Read, unit),
            Target::Organization(_) => {
                authorize_browsing(viewer, unit.category()) == Access::Granted
            }
        })
    }

    /// Returns a query for the ids of the repositories whose unit counts, or `None` if the viewer may not read it.
    pub(crate) fn repositories(&self, unit: Unit) -> Option<Statement> {
        self.may_read(unit).then(|| match self.target {
            Target::Repository(repository) => {
                sql!("SELECT id FROM repositories WHERE id = $1", repository.key)
            }
            Target::Organization(owner) => {
                let viewer = self.viewer.unwrap_or(&Viewer::Anonymous);
                let order = "ORDER BY coalesce(r.pushed, r.updated) DESC, r.id LIMIT $1";
                owned_repositories("r.id", owner)
                    .push(readable_repositories(viewer, unit))
                    .push(sql!(order, MAX_REPOSITORIES))
                    .build()
            }
        })
    }

    /// Returns whether the viewer sees more repositories of the organisation than count.
    pub(crate) async fn has_too_many_repositories(&self) -> Result<bool, DbError> {
        let (Target::Organization(owner), Some(viewer)) = (self.target, self.viewer) else {
            return Ok(false);
        };
        let mut query = owned_repositories("count(*) AS total", owner);
        let query = query.push(visible_repositories(viewer)).build();
        Ok(self.db().fetch_one::<u64>(query).await? > MAX_REPOSITORIES)
    }

    /// Selects the rows that meet a condition and whose `x.repository_id` has a readable unit.
    pub(crate) fn rows(
        &self,
        unit: Unit,
        from: &'static str,
        time: Time,
        condition: &str,
    ) -> Option<Rows> {
        let condition = SqlBuilder::new(sql!(format!("{condition} AND x.repository_id IN (")))
            .push(self.repositories(unit)?)
            .push(sql!(")"))
            .build();
        Some(Rows {
            from,
            time,
            condition,
        })
    }

    /// Starts a query for columns of the rows in the period.
    pub(crate) fn select(&self, columns: &str, rows: &Rows) -> SqlBuilder {
        let (from, (_, in_period)) = (rows.from, self.period.locate(rows.time));
        let mut query = SqlBuilder::new(sql!(format!(
            "SELECT {columns} FROM {from} WHERE {in_period} AND"
        )));
        query.push(rows.condition.clone());
        query
    }

    /// Counts rows by interval.
    pub(crate) async fn count(&self, rows: Option<&Rows>) -> Result<Option<Counts>, DbError> {
        self.aggregate("count(*)", rows).await
    }

    /// Evaluates an SQL aggregate for each interval.
    pub(crate) async fn aggregate(
        &self,
        aggregate: &str,
        rows: Option<&Rows>,
    ) -> Result<Option<Counts>, DbError> {
        let Some(rows) = rows else { return Ok(None) };
        let (index, _) = self.period.locate(rows.time);
        let columns = format!("{index} AS slot, CAST({aggregate} AS BIGINT) AS amount");
        let query = self.select(&columns, rows).push(sql!("GROUP BY 1")).build();
        let mut values = vec![0; self.period.intervals()];
        for (index, amount) in self.db().fetch_all::<(usize, u64)>(query).await? {
            values[index] = amount;
        }
        let total = values.iter().sum();
        Ok(Some(Counts { total, values }))
    }

    /// Computes the medians of an SQL expression in milliseconds.
    pub(crate) async fn medians(
        &self,
        millis: &str,
        rows: Option<&Rows>,
    ) -> Result<Option<Medians>, DbError> {
        let Some(rows) = rows else { return Ok(None) };
        let (index, _) = self.period.locate(rows.time);
        let columns = format!("{index} AS slot, ({millis}) / 1000 AS seconds");
        // The remainder spreads the sample over the period, whether ids are random or sequential.
        let sample = sql!("ORDER BY x.id % 1009, x.id LIMIT $1", MEDIAN_SAMPLE);
        let query = self.select(&columns, rows).push(sample).build();
        let mut intervals = vec![Vec::new(); self.period.intervals()];
        for (index, seconds) in self.db().fetch_all::<(usize, i64)>(query).await? {
            intervals[index].push(u64::try_from(seconds).unwrap_or(0));
        }
        Ok(Some(Medians {
            median: median(intervals.concat()),
            values: intervals.into_iter().map(median).collect(),
        }))
    }
}

/// Starts a query of an owner's repositories. A condition must follow.
fn owned_repositories(columns: &str, owner: AccountId) -> SqlBuilder {
    // The concatenation keeps the planner off the index of `state`.
    let query = format!(
        "SELECT {columns} FROM repositories r JOIN users u ON u.id = r.owner_id \
         WHERE r.owner_id = $1 AND r.state || '' = 'active' AND"
    );
    SqlBuilder::new(sql!(query, owner))
}

fn median(mut values: Vec<u64>) -> Option<u64> {
    values.sort_unstable();
    let upper = *values.get(values.len() / 2)?;
    Some(upper.midpoint(values[(values.len() - 1) / 2]))
}
