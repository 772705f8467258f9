//! Filtering and paging the entries of a repository.

use domain::{DbError, RepositoryKey};
use platform_db::{SqlBuilder, Statement, sql};
use runtime::Timestamp;

use crate::entry::{Entry, Kind, Via};
use crate::limits::SCANNED_ENTRIES;
use crate::store::RefHistory;

const SELECT: &str = "SELECT c.id, c.push_id, c.ref_name, c.old_sha, c.new_sha, c.actor_id, u.name AS actor_name, \
     c.created, c.kind, c.via, c.is_continued FROM ref_changes c \
     LEFT JOIN users u ON u.id = c.actor_id AND u.is_deleted = 0 WHERE c.repository_id = $1";

/// The conditions that entries must all meet.
#[derive(Clone, Debug, Default)]
pub struct Filter {
    /// The id of a push.
    pub push: Option<i64>,
    /// The name of a branch, or the full name of any ref.
    pub ref_name: Option<String>,
    /// Whether to leave out tags and other refs.
    pub only_branches: bool,
    /// The name of an account.
    pub actor: Option<String>,
    /// The effect.
    pub kind: Option<Kind>,
    /// The feature that made the change.
    pub via: Option<Via>,
    /// The earliest time.
    pub since: Option<Timestamp>,
    /// The first time that is too late.
    pub until: Option<Timestamp>,
}

/// A position in a list, by the id of an entry.
#[derive(Clone, Copy, Debug)]
pub enum Cursor {
    /// The page ends before this entry.
    Before(i64),
    /// The page starts after this entry.
    After(i64),
}

/// The order of a list, and the page to read.
#[derive(Clone, Copy, Debug)]
pub struct Window {
    /// The order.
    pub is_oldest_first: bool,
    /// `None` for the first page.
    pub cursor: Option<Cursor>,
    /// The most entries.
    pub limit: u32,
}

/// A page of entries.
#[derive(Debug)]
pub struct EntryPage {
    /// The entries.
    pub entries: Vec<Entry>,
    /// The id before which the previous page ends.
    pub previous: Option<i64>,
    /// The id after which the next page starts.
    pub next: Option<i64>,
}

impl Filter {
    /// Returns its conditions on single columns. Only the first, which usually leaves the fewest entries, can use an index.
    fn equalities(&self) -> Vec<Statement> {
        const ACCOUNT: &str = "(SELECT a.id FROM users a WHERE a.name_key = $1)";
        let ref_name = self
            .ref_name
            .as_ref()
            .map(|it| match it.starts_with("refs/") {
                true => it.clone(),
                false => format!("refs/heads/{it}"),
            });
        let actor = self.actor.as_ref().map(|it| it.to_ascii_lowercase());
        let conditions = [
            ref_name.map(|it| ("ref_name", "|| ''", sql!("$1", it))),
            self.push.map(|it| ("push_id", "+ 0", sql!("$1", it))),
            self.via.map(|it| ("via", "|| ''", sql!("$1", it))),
            actor.map(|it| ("actor_id", "+ 0", sql!(ACCOUNT, it))),
            self.kind.map(|it| ("kind", "|| ''", sql!("$1", it))),
        ];
        let conditions = conditions.into_iter().flatten().enumerate();
        Vec::from_iter(conditions.map(|(index, (column, unindexed, mut value))| {
            let suffix = if index == 0 { "" } else { unindexed };
            value.sql = format!("AND c.{column} {suffix} = {}", value.sql);
            value
        }))
    }
}

/// Starts the query of the entries that meet a filter's conditions other than its times.
fn select(repository: RepositoryKey, filter: &Filter) -> SqlBuilder {
    let mut query = SqlBuilder::new(sql!(SELECT, repository));
    for condition in filter.equalities() {
        query.push(condition);
    }
    if filter.only_branches {
        query.push(sql!("AND substr(c.ref_name, 1, 11) = 'refs/heads/'"));
    }
    query
}

impl RefHistory {
    /// Returns the least and the greatest id that the filter's times allow, if any entry has such a time. Times grow
    /// with ids, so each index serves a period too.
    async fn id_range(
        &self,
        repository: RepositoryKey,
        filter: &Filter,
    ) -> Result<Option<(i64, i64)>, DbError> {
        const IDS: &str = "SELECT id FROM ref_changes WHERE repository_id = $1 AND created >= $2 AND created < $3";
        let query = format!(
            "SELECT ({IDS} ORDER BY created, id LIMIT 1) AS first_id, \
             ({IDS} ORDER BY created DESC, id DESC LIMIT 1) AS last_id"
        );
        let since = filter.since.unwrap_or(Timestamp(0));
        let since = since.max(self.retention_start());
        let until = filter.until.unwrap_or(Timestamp(u64::MAX));
        let query = sql!(query, repository, since, until);
        let (first, last): (Option<i64>, Option<i64>) = self.db.fetch_one(query).await?;
        Ok(first.zip(last))
    }

    /// Returns a page of the entries that meet a filter.
    #[boxed::future]
    pub async fn list(
        &self,
        repository: RepositoryKey,
        filter: &Filter,
        window: Window,
    ) -> Result<EntryPage, DbError> {
        let is_backwards = matches!(window.cursor, Some(Cursor::Before(_)));
        let is_ascending = window.is_oldest_first != is_backwards;
        let mut entries: Vec<Entry> = Vec::new();
        if let Some((mut first, mut last)) = self.id_range(repository, filter).await? {
            if let Some(Cursor::Before(id) | Cursor::After(id)) = window.cursor {
                match is_ascending {
                    true => first = first.max(id.saturating_add(1)),
                    false => last = last.min(id.saturating_sub(1)),
                }
            }
            let order = if is_ascending { "ASC" } else { "DESC" };
            let page = format!("AND c.id >= $1 AND c.id <= $2 ORDER BY c.id {order} LIMIT $3");
            let page = sql!(page, first, last, window.limit + 1);
            let query = select(repository, filter).push(page).build();
            entries = self.db.fetch_all(query).await?;
        }
        let has_more = entries.len() > window.limit as usize;
        entries.truncate(window.limit as usize);
        let (has_previous, has_next) = match is_backwards {
            true => (has_more, true),
            false => (window.cursor.is_some(), has_more),
        };
        if is_backwards {
            entries.reverse();
        }
        Ok(EntryPage {
            previous: entries.first().filter(|_| has_previous).map(|it| it.id),
            next: entries.last().filter(|_| has_next).map(|it| it.id),
            entries,
        })
    }

    /// Returns an entry unless it has expired.
    pub(crate) async fn find(
        &self,
        repository: RepositoryKey,
        id: i64,
    ) -> Result<Option<Entry>, DbError> {
        let query = format!("{SELECT} AND c.id = $2 AND c.created + 0 >= $3");
        let query = sql!(query, repository, id, self.retention_start());
        self.db.fetch_optional(query).await
    }

    /// Visits all entries that meet a filter, oldest first.
    pub(crate) async fn scan(
        &self,
        repository: RepositoryKey,
        filter: &Filter,
        mut visit: impl FnMut(Entry) + Send,
    ) -> Result<(), DbError> {
        let mut window = Window {
            is_oldest_first: true,
            cursor: None,
            limit: SCANNED_ENTRIES,
        };
        loop {
            let page = self.list(repository, filter, window).await?;
            page.entries.into_iter().for_each(&mut visit);
            match page.next {
                Some(id) => window.cursor = Some(Cursor::After(id)),
                None => return Ok(()),
            }
        }
    }

    /// Counts the refs that a push changed.
    pub(crate) async fn count_refs(
        &self,
        repository: RepositoryKey,
        push: i64,
    ) -> Result<u64, DbError> {
        let query = "SELECT count(*) FROM ref_changes WHERE repository_id = $1 AND push_id = $2";
        self.db.fetch_one(sql!(query, repository, push)).await
    }
}
