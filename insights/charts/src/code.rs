//! The figures of commits, contributors and complexity, read from the index.

use std::cmp::Reverse;

use domain::{DbError, Unit, Viewer};
use platform_db::{SqlBuilder, sql};
use serde::Serialize;
use utoipa::ToSchema;

use crate::limits::{LISTED, MATCHED_AUTHORS};
use crate::period::Time;
use crate::selection::{Counts, Rows, Selection};

/// The default branch.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = InsightsCode)]
pub(crate) struct Code {
    /// Commits other than merges, by the committer's date.
    pub(crate) commits: Counts,
    /// The distinct authors of those commits. `values` counts their e-mail addresses.
    pub(crate) contributors: Counts,
    /// The 20 authors with the most commits.
    pub(crate) top_contributors: Vec<Contributor>,
    /// The complexity at the end of each interval; null while there is no function.
    pub(crate) complexity: Vec<Option<Complexity>>,
    /// Whether a background job has yet to count a repository's latest commits.
    pub(crate) pending: bool,
    /// Whether a repository has too many commits or source files to count all of them.
    pub(crate) partial: bool,
}

#[derive(Debug, Serialize, ToSchema)]
#[schema(as = InsightsContributor)]
pub(crate) struct Contributor {
    /// The name in the commits.
    pub(crate) name: String,
    /// The account that has the author's address.
    pub(crate) login: Option<String>,
    pub(crate) commits: u64,
}

/// The cyclomatic complexity of the functions outside tests.
#[derive(Clone, Copy, Debug, Serialize, ToSchema)]
#[schema(as = InsightsComplexity)]
pub(crate) struct Complexity {
    pub(crate) functions: u64,
    /// The functions whose complexity is above 10.
    pub(crate) complex_functions: u64,
    /// The sum over all functions.
    pub(crate) total: u64,
    /// The mean of a function, to two decimals.
    pub(crate) average: f64,
}

impl Selection<'_> {
    pub(crate) async fn code(&self) -> Result<Option<Code>, DbError> {
        let rows = self.rows(Unit::Code, "insight_commits x", Time::Day("x.day"), "1 = 1");
        let (Some(commits), Some(mut contributors), Some(rows), Some(repositories)) = (
            self.aggregate("sum(x.commits)", rows.as_ref()).await?,
            self.aggregate("count(DISTINCT x.email)", rows.as_ref())
                .await?,
            rows,
            self.repositories(Unit::Code),
        ) else {
            return Ok(None);
        };
        let top_contributors;
        (contributors.total, top_contributors) = self.contributors(&rows).await?;
        let state = format!(
            "SELECT count(CASE WHEN {} THEN 1 END) AS pending, count(CASE WHEN i.is_partial = 1 THEN 1 END) AS cut \
             FROM repositories r LEFT JOIN insight_indexes i ON i.repository_id = r.id WHERE r.id IN (",
            crate::index::IS_STALE
        );
        let state = SqlBuilder::new(sql!(state))
            .push(repositories)
            .push(sql!(")"))
            .build();
        let (pending, partial): (u64, u64) = self.db().fetch_one(state).await?;
        Ok(Some(Code {
            commits,
            contributors,
            top_contributors,
            complexity: self.complexity(rows).await?,
            pending: pending > 0,
            partial: partial > 0,
        }))
    }

    /// Returns the number of authors, and those with the most commits. The addresses of one account are one author.
    async fn contributors(&self, rows: &Rows) -> Result<(u64, Vec<Contributor>), DbError> {
        let addresses = self
            .select("count(DISTINCT x.email) AS total", rows)
            .build();
        let addresses: u64 = self.db().fetch_one(addresses).await?;
        let columns = "x.email, max(x.name) AS name, CAST(sum(x.commits) AS BIGINT) AS total";
        let order = sql!(
            "GROUP BY x.email ORDER BY total DESC, x.email LIMIT $1",
            MATCHED_AUTHORS
        );
        let query = self.select(columns, rows).push(order).build();
        let authors: Vec<(String, String, u64)> = self.db().fetch_all(query).await?;
        let emails = Vec::from_iter(authors.iter().map(|(email, ..)| email.as_str()));
        let (accounts, viewer) = (&self.module.state.forge.accounts, self.viewer);
        let accounts = accounts
            .by_emails(viewer.unwrap_or(&Viewer::Anonymous), emails)
            .await?;
        let (mut all, matched) = (Vec::<Contributor>::new(), authors.len());
        for (email, name, commits) in authors {
            let login = accounts.get(&email).map(|user| user.name.clone());
            match all
                .iter_mut()
                .find(|it| login.is_some() && it.login == login)
            {
                Some(same) => same.commits += commits,
                None => all.push(Contributor {
                    name,
                    login,
                    commits,
                }),
            }
        }
        let total = addresses.saturating_sub((matched - all.len()) as u64);
        all.sort_by_key(|it| Reverse(it.commits));
        all.truncate(LISTED);
        Ok((total, all))
    }

    /// Adds up each sample's difference from its repository's previous one, so that a sample holds until the next.
    async fn complexity(&self, rows: Rows) -> Result<Vec<Option<Complexity>>, DbError> {
        let (period, (index, _)) = (self.period, self.period.locate(rows.time));
        let change =
            |name| format!("CAST(sum(x.{name} - coalesce(p.{name}, 0)) AS BIGINT) AS {name}");
        let changes = ["functions", "complex_functions", "total"]
            .map(change)
            .join(", ");
        let query = format!(
            "SELECT CASE WHEN x.day < {} THEN 0 ELSE {index} END AS slot, {changes} FROM insight_complexity x \
             LEFT JOIN insight_complexity p ON p.repository_id = x.repository_id AND p.day = (SELECT max(e.day) \
             FROM insight_complexity e WHERE e.repository_id = x.repository_id AND e.day < x.day) WHERE x.day < {} AND",
            period.first, period.end,
        );
        let query = SqlBuilder::new(sql!(query))
            .push(rows.condition)
            .push(sql!("GROUP BY 1"))
            .build();
        let changes: Vec<(usize, i64, i64, i64)> = self.db().fetch_all(query).await?;
        let mut sums = [0_i64; 3];
        let values = (0..period.intervals()).map(|index| {
            if let Some((_, functions, complex, total)) = changes.iter().find(|it| it.0 == index) {
                sums = [sums[0] + functions, sums[1] + complex, sums[2] + total];
            }
            let [functions, complex_functions, total] = sums.map(i64::unsigned_abs);
            let average = (total * 100 + functions / 2).checked_div(functions)? as f64 / 100.0;
            Some(Complexity {
                functions,
                complex_functions,
                total,
                average,
            })
        });
        Ok(values.collect())
    }
}
