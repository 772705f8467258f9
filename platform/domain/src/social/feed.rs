//! Reading activity.

use std::time::Duration;

use platform_db::{DbError, SqlBuilder, Statement, sql};
use runtime::Timestamp;
use serde::Deserialize;

use crate::accounts::{OWNER_COLUMNS, Owner, USER_IS_LISTED, read_owner};
use crate::limits::{ACTIVITY_RETENTION, FEED_WINDOW};
use crate::permissions::{
    Rights, authorize_browsing, granted_repositories, readable_repositories, visible_accounts,
};
use crate::social::{ActivityKind, Details, Social};
use crate::{Access, AccountId, Page, Repository, RepositoryKey, Slice, TeamId, Unit, Viewer};

const DAY: Duration = Duration::from_secs(24 * 3600);

/// A selection of activities.
#[derive(Clone, Copy, Debug)]
pub enum Feed {
    /// Those of a user, of the accounts that the user follows, and in the repositories that the
    /// user owns, was granted or watches. It reveals memberships, so it is only for that user.
    Dashboard(AccountId),
    /// Those of one user.
    Actor(AccountId),
    /// Those in the repositories of one owner.
    Owner(AccountId),
    /// Those in the repositories of one team.
    Team(TeamId),
    /// Those in one repository.
    Repository(RepositoryKey),
}

impl Feed {
    /// Returns the conditions of which an activity `e` meets one. Each has an index by time,
    /// which PostgreSQL uses only with `SELECT ALL`.
    fn sources(self) -> Vec<Statement> {
        const REPOSITORIES: &str = "e.repository_id IN (SELECT ALL r.id FROM repositories r WHERE";
        match self {
            Self::Dashboard(id) => {
                let rest = "UNION SELECT repository_id FROM watches WHERE account_id = $1 \
                     UNION SELECT fr.id FROM follows f JOIN repositories fr ON fr.owner_id = f.target_id \
                     WHERE f.account_id = $1)";
                let followed =
                    "e.actor_id IN (SELECT ALL target_id FROM follows WHERE account_id = $1)";
                let repositories = SqlBuilder::new(sql!(REPOSITORIES))
                    .push(granted_repositories(id, Rights::READ))
                    .push(sql!(rest, id))
                    .build();
                vec![
                    repositories,
                    sql!("e.actor_id = $1", id),
                    sql!(followed, id),
                ]
            }
            Self::Actor(id) => vec![sql!("e.actor_id = $1", id)],
            Self::Owner(id) => vec![sql!(format!("{REPOSITORIES} r.owner_id = $1)"), id)],
            Self::Team(id) => {
                let of_team = "r.owner_id = (SELECT organization_id FROM teams WHERE id = $1 \
                     AND all_repositories = 1) \
                     UNION SELECT repository_id FROM team_repositories WHERE team_id = $1";
                vec![sql!(format!("{REPOSITORIES} {of_team})"), id)]
            }
            Self::Repository(key) => vec![sql!("e.repository_id = $1", key)],
        }
    }

    fn condition(self) -> Statement {
        let mut condition = SqlBuilder::new(sql!("("));
        for (index, source) in self.sources().into_iter().enumerate() {
            if index > 0 {
                condition.push(sql!("OR"));
            }
            condition.push(source);
        }
        condition.push(sql!(")")).build()
    }

    /// Returns a query for the activities `e` that the viewer may see, with their repository and its owner.
    fn select(self, columns: &str, viewer: &Viewer) -> SqlBuilder {
        let mut query = SqlBuilder::new(sql!(format!(
            "SELECT {columns} FROM activities e CROSS JOIN repositories r ON r.id = e.repository_id \
             CROSS JOIN users u ON u.id = r.owner_id WHERE r.state || '' = 'active' AND {USER_IS_LISTED} AND"
        )));
        let release = ActivityKind::PublishRelease;
        // For `EXISTS`, PostgreSQL would read all accounts. Naming `r` keeps it from testing every activity first.
        let actor = "SELECT 1 FROM users u WHERE u.id = e.actor_id AND r.id = e.repository_id AND";
        query
            .push(self.condition())
            .push(sql!("AND CASE WHEN e.kind = $1 THEN", release))
            .push(readable_repositories(viewer, Unit::Releases))
            .push(sql!("WHEN e.kind LIKE '%issue' THEN"))
            .push(readable_repositories(viewer, Unit::Issues))
            .push(sql!("WHEN e.kind LIKE '%pull%' THEN"))
            .push(readable_repositories(viewer, Unit::Pulls))
            .push(sql!("ELSE"))
            .push(readable_repositories(viewer, Unit::Code))
            .push(sql!(format!("END AND 1 = ({actor} {USER_IS_LISTED} AND")))
            .push(visible_accounts(viewer))
            .push(sql!(")"));
        query
    }

    /// Returns a query for the [`Row`]s of a period, the latest first.
    fn select_rows(self, viewer: &Viewer, period: Statement) -> Statement {
        let columns = "e.id, e.kind, e.actor_id, e.repository_id, e.created, e.ref_name, e.details, \
            count(*) OVER () AS total";
        // Routes check the scope `repository`, which covers all other kinds.
        let in_scope = match authorize_browsing(viewer, Unit::Issues.category()) {
            Access::Granted => "",
            _ => "AND e.kind NOT LIKE '%issue'",
        };
        // `+ 0` keeps the planner from scanning everyone's activity in the order of time.
        self.select(columns, viewer)
            .push(sql!(in_scope))
            .push(period)
            .push(sql!("ORDER BY e.created + 0 DESC, e.id"))
            .build()
    }
}

/// Something that a user did in a repository.
#[derive(Clone, Debug)]
pub struct Activity {
    /// Its id.
    pub id: i64,
    /// Its kind.
    pub kind: ActivityKind,
    /// The user.
    pub actor: Owner,
    /// The repository.
    pub repository: Repository,
    /// When it happened.
    pub time: Timestamp,
    /// The short name of the branch or tag, or the number of the issue; may be empty.
    pub ref_name: String,
    /// Further details.
    pub details: Details,
}

#[derive(Deserialize)]
struct Row {
    id: i64,
    kind: ActivityKind,
    actor_id: AccountId,
    repository_id: RepositoryKey,
    created: u64,
    ref_name: String,
    details: String,
    /// The number of rows on all pages.
    total: u64,
}

impl Social {
    /// Lists activities, the latest first. `day` limits them to the 24 hours from that time.
    /// The total of a long feed is a lower bound that reaches past the page.
    #[boxed::future]
    pub async fn feed(
        &self,
        viewer: &Viewer,
        feed: Feed,
        day: Option<Timestamp>,
        slice: Slice,
    ) -> Result<Page<Activity>, DbError> {
        self.feed_counting(viewer, feed, day, slice, FEED_WINDOW)
            .await
    }

    /// Like [`Self::feed`], with a total that need only reach about `beyond` activities past the page.
    #[boxed::future]
    pub async fn feed_counting(
        &self,
        viewer: &Viewer,
        feed: Feed,
        day: Option<Timestamp>,
        slice: Slice,
        beyond: u64,
    ) -> Result<Page<Activity>, DbError> {
        let Page { items: rows, total } = match day {
            Some(start) => {
                let end = start.plus(DAY);
                let period = sql!("AND e.created >= $1 AND e.created < $2", start, end);
                let query = feed.select_rows(viewer, period);
                self.page(query, slice).await?
            }
            None => Box::pin(self.latest(viewer, feed, slice, beyond)).await?,
        };
        let keys: Vec<_> = rows.iter().map(|row| row.repository_id).collect();
        let (repositories, actors) =
            tokio::try_join!(self.repositories.visible(viewer, &keys), self.actors(&rows))?;
        let complete = |row: Row| {
            let repository = repositories.iter().find(|it| it.key == row.repository_id)?;
            Some(Activity {
                id: row.id,
                kind: row.kind,
                actor: actors.iter().find(|it| it.id == row.actor_id)?.clone(),
                repository: repository.clone(),
                time: Timestamp(row.created),
                ref_name: row.ref_name,
                details: serde_json::from_str(&row.details).unwrap_or_default(),
            })
        };
        let items = rows.into_iter().filter_map(complete).collect();
        Ok(Page { items, total })
    }

    /// Reads a page from the latest activities only, because checking the permissions of all is slow.
    /// The window widens while too few of them are visible.
    async fn latest(
        &self,
        viewer: &Viewer,
        feed: Feed,
        slice: Slice,
        beyond: u64,
    ) -> Result<Page<Row>, DbError> {
        let end = slice.offset.saturating_add(slice.limit.into());
        let mut window = end.saturating_add(beyond.max(1));
        loop {
            let start = self.window_start(feed, window).await?;
            let period = sql!("AND e.created >= $1", start.unwrap_or(0));
            let query = feed.select_rows(viewer, period);
            let page = self.page(query, slice).await?;
            if start.is_none() || page.total > end {
                return Ok(page);
            }
            window = window.saturating_mul(8);
        }
    }

    /// Reads a page and its total in one pass, unless the page is past the end.
    async fn page(&self, query: Statement, slice: Slice) -> Result<Page<Row>, DbError> {
        let page = SqlBuilder::new(query.clone())
            .push(sql!("LIMIT $1 OFFSET $2", slice.limit, slice.offset))
            .build();
        let items: Vec<Row> = self.db.fetch_all(page).await?;
        let total = items.first().map(|row| row.total);
        match total.or(slice.total_if_last(0)) {
            Some(total) => Ok(Page { items, total }),
            None => self.db.fetch_page(query, slice).await,
        }
    }

    /// Returns the latest time since which a source of the feed has more than `count` activities.
    async fn window_start(&self, feed: Feed, count: u64) -> Result<Option<i64>, DbError> {
        let mut starts = SqlBuilder::new(sql!(
            "SELECT max(created) FROM (SELECT CAST(NULL AS BIGINT) AS created"
        ));
        for source in feed.sources() {
            let query = SqlBuilder::new(sql!("SELECT e.created FROM activities e WHERE"))
                .push(source)
                .push(sql!("ORDER BY e.created DESC LIMIT 1 OFFSET $1", count))
                .build();
            starts.push(sql!("UNION ALL SELECT")).push_subquery(query);
        }
        self.db
            .fetch_one(starts.push(sql!(") AS starts")).build())
            .await
    }

    async fn actors(&self, rows: &[Row]) -> Result<Vec<Owner>, DbError> {
        if rows.is_empty() {
            return Ok(Vec::new());
        }
        let query = SqlBuilder::new(sql!(format!("SELECT {OWNER_COLUMNS} FROM users u")))
            .push_in("WHERE u.id", rows.iter().map(|row| row.actor_id))
            .build();
        let mut rows = self.db.query(&query.sql, query.params).await?;
        rows.iter_mut().map(read_owner).collect()
    }

    /// Counts the retained activities in each hour that has any. Returns the hours' starts in order.
    #[boxed::future]
    pub async fn heatmap(
        &self,
        viewer: &Viewer,
        feed: Feed,
    ) -> Result<Vec<(Timestamp, u64)>, DbError> {
        const HOUR: u64 = 3_600_000;
        let hour = format!("e.created / {HOUR}");
        let order = format!("AND e.created + 0 >= $1 GROUP BY {hour} ORDER BY {hour}");
        let query = feed
            .select(&format!("{hour} AS hour_number, count(*) AS total"), viewer)
            .push(sql!(order, self.retention_start()))
            .build();
        let hours: Vec<(u64, u64)> = self.db.fetch_all(query).await?;
        Ok(hours
            .into_iter()
            .map(|(hour, count)| (Timestamp(hour * HOUR), count))
            .collect())
    }

    pub(super) fn retention_start(&self) -> Timestamp {
        Timestamp(
            self.db
                .now()
                .millis()
                .saturating_sub(ACTIVITY_RETENTION.as_secs() * 1000),
        )
    }
}
