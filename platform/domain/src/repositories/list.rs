//! Listing and counting the repositories that a viewer may see.

use std::collections::HashMap;

use platform_db::{DbError, SqlBuilder, Statement, sql};

use super::repository::select_few_rows;
use crate::limits::SEARCH_ALTERNATIVES;
use crate::permissions::{
    Rights, granted_repositories, listed_owners, visible_accounts, visible_repositories,
};
use crate::repositories::repository::select_rows;
use crate::repositories::topics::normalize_topic;
use crate::repositories::{Criterion, Repositories, Repository};
use crate::search::contains;
use crate::{AccountId, Page, RepositoryKey, Slice, TeamId, Viewer};

const FROM: &str = "FROM repositories r JOIN users u ON u.id = r.owner_id";

const EXPOSED_FORKS: &str = "AND (r.is_private = 0 OR r.is_internal = 1) \
    AND u.visibility <> 'private' AND r.id IN (WITH RECURSIVE network (id) AS \
    (SELECT f.id FROM repositories f WHERE f.fork_of = $1 UNION \
    SELECT f.id FROM network n JOIN repositories f ON f.fork_of = n.id) SELECT id FROM network)";

/// A filter on repositories, and their order. The default matches all.
#[derive(Clone, Debug, Default)]
pub struct Filter<'a> {
    /// Only this account's.
    pub owner: Option<AccountId>,
    /// Only those that this account owns, or reaches as a member or a collaborator.
    pub granted_to: Option<AccountId>,
    /// Only those of this team, without the ones that it inherits.
    pub team: Option<TeamId>,
    /// Text in the name, in any case, a whole topic, or `owner/name`. Commas separate alternatives.
    pub text: Option<&'a str>,
    /// Whether the text may also be in the description.
    pub in_description: bool,
    /// Only forks of this repository.
    pub fork_of: Option<RepositoryKey>,
    /// Only public and internal forks of this repository and of its forks.
    pub exposed_forks_of: Option<RepositoryKey>,
    /// Only private or only public ones.
    pub is_private: Option<bool>,
    /// Only forks or only other repositories.
    pub is_fork: Option<bool>,
    /// Only pull mirrors or only other repositories.
    pub is_mirror: Option<bool>,
    /// Only archived or only writable ones.
    pub is_archived: Option<bool>,
    /// Only templates or only other repositories.
    pub is_template: Option<bool>,
    /// Only those with this topic, or with any of several that commas separate.
    pub topic: Option<&'a str>,
    /// Only those that this account does not own.
    pub excluded_owner: Option<AccountId>,
    /// Only those that this account has starred, if the viewer may see the account.
    pub starred_by: Option<AccountId>,
    /// Only those that meet all of these.
    pub criteria: &'a [Criterion],
    /// The sort key.
    pub sort: Sort,
    /// Whether to reverse the order.
    pub descending: bool,
}

/// The sort key of a listing.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Sort {
    /// The name.
    #[default]
    Name,
    /// The time of creation.
    Created,
    /// The time at which the settings last changed.
    Updated,
    /// The time of the last push, or else of the last change of settings.
    Pushed,
    /// The number of stars.
    Stars,
    /// The id.
    Id,
    /// The owner's name, then the repository's.
    FullName,
    /// The number of watchers.
    Watchers,
    /// The time at which [`Filter::starred_by`] starred it.
    Starred,
}

impl Sort {
    fn column(self) -> &'static str {
        match self {
            Self::Name => "r.name_key",
            Self::Created => "r.created",
            Self::Updated => "r.updated",
            Self::Pushed => "coalesce(r.pushed, r.updated)",
            Self::Stars => "r.star_count",
            Self::Id | Self::Starred => "r.id",
            Self::FullName => "u.name_key || '/' || r.name_key",
            Self::Watchers => "r.watcher_count",
        }
    }
}

impl Repositories {
    /// Lists the matching repositories that the viewer may see.
    #[boxed::future]
    pub async fn list(
        &self,
        viewer: &Viewer,
        filter: &Filter<'_>,
        slice: Slice,
    ) -> Result<Page<Repository>, DbError> {
        let items = self.list_uncounted(viewer, filter, slice).await?;
        let count = SqlBuilder::new(sql!(format!("SELECT count(*) {FROM}")));
        let total = match slice.total_if_last(items.len()) {
            Some(total) => total,
            None => {
                self.db
                    .fetch_one(select(count, viewer, filter).build())
                    .await?
            }
        };
        Ok(Page { items, total })
    }

    /// Like [`list`](Self::list) without the total, for which every match must be read.
    #[boxed::future]
    pub async fn list_uncounted(
        &self,
        viewer: &Viewer,
        filter: &Filter<'_>,
        slice: Slice,
    ) -> Result<Vec<Repository>, DbError> {
        let direction = if filter.descending { "DESC" } else { "ASC" };
        let key = match (filter.sort, filter.starred_by) {
            (Sort::Starred, Some(account)) => sql!(
                "ORDER BY (SELECT created FROM stars WHERE account_id = $1 AND repository_id = r.id)",
                account
            ),
            (sort, _) => sql!(format!("ORDER BY {}", sort.column())),
        };
        let rows = if filter.granted_to.is_some() {
            select_few_rows
        } else {
            select_rows
        };
        let query = select(rows(viewer.into()), viewer, filter)
            .push(key)
            .push(sql!(format!("{direction}, r.id")))
            .push(sql!("LIMIT $1 OFFSET $2", slice.limit, slice.offset))
            .build();
        self.fetch(viewer, query).await
    }

    /// Returns those of the given repositories that the viewer may see.
    #[boxed::future]
    pub async fn visible(
        &self,
        viewer: &Viewer,
        keys: &[RepositoryKey],
    ) -> Result<Vec<Repository>, DbError> {
        if keys.is_empty() {
            return Ok(Vec::new());
        }
        let query = select(select_few_rows(viewer.into()), viewer, &Filter::default())
            .push_in("AND r.id", keys)
            .build();
        self.fetch(viewer, query).await
    }

    /// Counts the forks that the viewer may see. Repositories without any are left out.
    #[boxed::future]
    pub async fn count_forks(
        &self,
        viewer: &Viewer,
        keys: &[RepositoryKey],
    ) -> Result<HashMap<RepositoryKey, u64>, DbError> {
        let columns = format!("SELECT r.fork_of, count(*) AS forks {FROM}");
        let query = select(SqlBuilder::new(sql!(columns)), viewer, &Filter::default())
            .push_in("AND r.fork_of", keys)
            .push(sql!("GROUP BY r.fork_of"))
            .build();
        let counts: Vec<(RepositoryKey, u64)> = self.db.fetch_all(query).await?;
        Ok(counts.into_iter().collect())
    }

    /// Counts the public repositories of some owners that the viewer may see. Owners without any are left out.
    #[boxed::future]
    pub async fn count_public(
        &self,
        viewer: &Viewer,
        owners: &[AccountId],
    ) -> Result<HashMap<AccountId, u64>, DbError> {
        let filter = Filter {
            is_private: Some(false),
            ..Filter::default()
        };
        let columns = format!("SELECT r.owner_id, count(*) AS repositories {FROM}");
        let query = select(SqlBuilder::new(sql!(columns)), viewer, &filter)
            .push_in("AND r.owner_id", owners)
            .push(sql!("GROUP BY r.owner_id"))
            .build();
        let counts: Vec<(AccountId, u64)> = self.db.fetch_all(query).await?;
        Ok(counts.into_iter().collect())
    }

    async fn fetch(&self, viewer: &Viewer, query: Statement) -> Result<Vec<Repository>, DbError> {
        let rows = self
            .rows(query)
            .await?
            .into_iter()
            .map(|row| row.repository);
        // The query's condition should agree; if it ever does not, this decides.
        Ok(rows.filter(|row| row.is_visible_to(viewer)).collect())
    }
}

fn select(mut query: SqlBuilder, viewer: &Viewer, filter: &Filter<'_>) -> SqlBuilder {
    // Nearly all rows are active. The concatenation keeps the planner off that column's index.
    query.push(sql!(format!(
        "WHERE r.state || '' = 'active' AND {} AND",
        listed_owners(viewer)
    )));
    query.push(visible_repositories(viewer));
    if let Some(owner) = filter.owner {
        query.push(sql!("AND r.owner_id = $1", owner));
    }
    if let Some(account) = filter.granted_to {
        query
            .push(sql!("AND"))
            .push(granted_repositories(account, Rights::READ));
    }
    if let Some(team) = filter.team {
        query.push(sql!(
            "AND (r.id IN (SELECT repository_id FROM team_repositories WHERE team_id = $1) \
             OR r.owner_id = (SELECT organization_id FROM teams WHERE id = $1 AND all_repositories = 1))",
            team
        ));
    }
    if let Some(fork_of) = filter.fork_of {
        query.push(sql!("AND r.fork_of = $1", fork_of));
    }
    if let Some(origin) = filter.exposed_forks_of {
        query.push(sql!(EXPOSED_FORKS, origin));
    }
    if let Some(is_private) = filter.is_private {
        query.push(sql!("AND r.is_private = $1", is_private));
    }
    if let Some(is_template) = filter.is_template {
        query.push(sql!("AND r.is_template = $1", is_template));
    }
    if let Some(is_mirror) = filter.is_mirror {
        let not = if is_mirror { "NOT" } else { "" };
        query.push(sql!(format!("AND r.mirror_interval IS {not} NULL")));
    }
    if let Some(owner) = filter.excluded_owner {
        query.push(sql!("AND r.owner_id <> $1", owner));
    }
    if let Some(account) = filter.starred_by {
        let starred = "AND r.id IN (SELECT s.repository_id FROM stars s \
                       JOIN users u ON u.id = s.account_id WHERE s.account_id = $1 AND";
        query
            .push(sql!(starred, account))
            .push(visible_accounts(viewer))
            .push(sql!(")"));
    }
    if let Some(topics) = filter.topic {
        query.push(sql!("AND")).push(has_topic(topics));
    }
    for (column, is_set) in [
        ("fork_of", filter.is_fork),
        ("archived", filter.is_archived),
    ] {
        if let Some(is_set) = is_set {
            let not = if is_set { "NOT" } else { "" };
            query.push(sql!(format!("AND r.{column} IS {not} NULL")));
        }
    }
    if let Some(text) = filter.text.filter(|text| !text.is_empty()) {
        push_search(&mut query, text, filter.in_description);
    }
    for criterion in filter.criteria {
        query.push(sql!("AND")).push(criterion.condition());
    }
    query
}

fn push_search(query: &mut SqlBuilder, text: &str, in_description: bool) {
    query.push(sql!("AND (")).push(has_topic(text));
    let words = text.splitn(SEARCH_ALTERNATIVES, ',').map(str::trim);
    for word in words.filter(|word| !word.is_empty()) {
        let name = match word.contains('/') {
            true => "u.name_key || '/' || r.name_key",
            false => "r.name_key",
        };
        query.push(sql!("OR")).push(contains(name, word));
        if in_description {
            query.push(sql!("OR")).push(contains("r.description", word));
        }
    }
    query.push(sql!(")"));
}

/// Returns the condition that a repository has one of these comma-separated topics.
fn has_topic(text: &str) -> Statement {
    let names = text.splitn(SEARCH_ALTERNATIVES, ',');
    SqlBuilder::new(sql!("r.id IN (SELECT repository_id FROM repository_topics"))
        .push_in(
            "WHERE topic",
            names.filter_map(|name| normalize_topic(name).ok()),
        )
        .push(sql!(")"))
        .build()
}
