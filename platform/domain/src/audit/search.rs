//! Searching the audit log, newest first.
//!
//! A search is a union of index ranges, each ordered by time. Conditions that a range does not cover
//! are tested on at most [`AUDIT_SCAN_ROWS`] rows per page, so a page costs the same at any table size.
//! A page can therefore be short, or empty, and still have a successor.

use std::collections::BTreeMap;
use std::fmt;
use std::str::FromStr;

use futures_util::future::try_join_all;
use platform_db::{Db, DbError, SqlBuilder, Statement, sql};
use runtime::Timestamp;
use serde::{Deserialize, Deserializer};

use crate::audit::git::GIT_PREFIX;
use crate::limits::AUDIT_SCAN_ROWS;
use crate::search::contains;
use crate::{AccountId, RepositoryKey};

pub(super) const COLUMNS: &str = "id, created, action, actor_id, actor_name, sudo_by, address, owner_id, \
     repository_id, target, details";

const ORDER: &str = "ORDER BY created DESC, id DESC";

/// The most actions that are searched by one index range each.
const MAX_RANGES: usize = 32;

/// A recorded event.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
pub struct Entry {
    /// The event's id.
    pub id: i64,
    /// When it happened.
    pub created: Timestamp,
    /// The action, as `noun.verb`.
    pub action: String,
    /// The account that acted, if any.
    pub actor_id: Option<AccountId>,
    /// The actor's name at the time; empty for anonymous clients and the server.
    pub actor_name: String,
    /// The administrator who acted as that account; may be empty.
    pub sudo_by: String,
    /// The client's address; may be empty.
    pub address: String,
    /// The user or organisation in whose log the event appears.
    pub owner_id: Option<AccountId>,
    /// The affected repository.
    pub repository_id: Option<RepositoryKey>,
    /// The name of the affected object.
    pub target: String,
    /// Further values, by name.
    #[serde(deserialize_with = "parse_details")]
    pub details: BTreeMap<String, String>,
}

fn parse_details<'de, D: Deserializer<'de>>(
    column: D,
) -> Result<BTreeMap<String, String>, D::Error> {
    serde_json::from_str(&String::deserialize(column)?).map_err(serde::de::Error::custom)
}

impl Entry {
    fn cursor(&self) -> Cursor {
        Cursor(self.created.millis(), self.id)
    }
}

/// A position in the log. A page holds the events before it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Cursor(u64, i64);

impl fmt::Display for Cursor {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}-{}", self.0, self.1)
    }
}

/// The error for text that is not a [`Cursor`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("use the cursor from the link to the next page")]
pub struct InvalidCursor;

impl FromStr for Cursor {
    type Err = InvalidCursor;

    fn from_str(text: &str) -> Result<Self, InvalidCursor> {
        let (time, id) = text.split_once('-').ok_or(InvalidCursor)?;
        let parsed = time.parse().ok().zip(id.parse().ok());
        parsed.map(|(time, id)| Self(time, id)).ok_or(InvalidCursor)
    }
}

/// The part of the log that a viewer may search.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Scope {
    /// All events.
    Site,
    /// The events of an organisation. The addresses of all accounts are hidden.
    Organization(AccountId),
    /// The events of a user's account, and what the user did elsewhere. The addresses of other
    /// accounts are hidden.
    User(AccountId),
}

/// The conditions of a search. The default matches all events.
#[derive(Clone, Debug, Default)]
pub struct Filter {
    /// The beginning of the action. After a `-`, those actions are left out instead.
    pub action: Option<String>,
    /// The actor.
    pub actor: Option<ActorFilter>,
    /// The user or organisation whose log has the event.
    pub owner: Option<AccountId>,
    /// The repository.
    pub repository: Option<RepositoryKey>,
    /// The exact target.
    pub target: Option<String>,
    /// The earliest time.
    pub since: Option<Timestamp>,
    /// The time before which the events happened.
    pub before: Option<Timestamp>,
    /// Text in the action, actor, target, details or address, in any letter case.
    pub text: Option<String>,
}

/// A condition on the actor.
#[derive(Clone, Debug)]
pub enum ActorFilter {
    /// An account, under any of its names.
    Account(AccountId),
    /// A recorded name, such as that of a deleted account.
    Name(String),
}

/// One page of a search.
#[derive(Clone, Debug, Default)]
pub struct EntryPage {
    /// The events, newest first.
    pub entries: Vec<Entry>,
    /// The start of the next page, unless the search is complete.
    pub next: Option<Cursor>,
}

/// Read access to the audit log.
#[derive(Clone, Copy, Debug)]
pub struct AuditLog<'a>(pub &'a Db);

impl AuditLog<'_> {
    /// Returns up to `limit` matching events that precede `cursor`.
    #[boxed::future]
    pub async fn search(
        self,
        scope: Scope,
        filter: &Filter,
        cursor: Option<Cursor>,
        limit: usize,
    ) -> Result<EntryPage, DbError> {
        let before = filter.before.map(|time| Cursor(time.millis(), 0));
        let start = cursor.into_iter().chain(before).min();
        let conditions = conditions(scope, filter);
        let ranges = self.ranges(scope, filter).await?;
        let scans = ranges.into_iter().map(|key| {
            let mut range = SqlBuilder::new(sql!("FROM audit_events WHERE"));
            range.push(key);
            if let Some(Cursor(time, id)) = start {
                range.push(sql!("AND (created, id) < ($1, $2)", time, id));
            }
            if let Some(since) = filter.since {
                range.push(sql!("AND created >= $1", since));
            }
            self.scan(range.push(sql!(ORDER)).build(), &conditions, limit + 1)
        });
        let mut found = merge(try_join_all(scans).await?, limit);
        hide_addresses(scope, &mut found.entries);
        Ok(found)
    }

    /// Lists the distinct actions in the log, with one index lookup for each.
    #[boxed::future]
    pub async fn actions(self) -> Result<Vec<String>, DbError> {
        let select = sql!(
            "WITH RECURSIVE seen (name) AS (SELECT min(action) FROM audit_events UNION ALL \
             SELECT (SELECT min(action) FROM audit_events WHERE action > seen.name) \
             FROM seen WHERE seen.name IS NOT NULL) SELECT name FROM seen WHERE name IS NOT NULL"
        );
        self.0.fetch_all(select).await
    }

    /// Chooses index ranges that together contain every match.
    async fn ranges(self, scope: Scope, filter: &Filter) -> Result<Vec<Statement>, DbError> {
        let of_owner = |owner: AccountId| sql!("owner_id = $1", owner);
        if let Some(repository) = filter.repository {
            return Ok(vec![sql!("repository_id = $1", repository)]);
        }
        Ok(match (scope, filter.owner, &filter.actor, &filter.action) {
            (Scope::User(user), ..) => vec![of_owner(user), sql!("actor_id = $1", user)],
            (Scope::Organization(owner), ..) | (_, Some(owner), ..) => vec![of_owner(owner)],
            (_, _, Some(ActorFilter::Account(actor)), _) => vec![sql!("actor_id = $1", actor)],
            (.., Some(prefix)) if !prefix.starts_with('-') => {
                let mut actions = self.actions().await?;
                actions.retain(|action| action.starts_with(prefix));
                match actions.len() <= MAX_RANGES {
                    true => actions
                        .iter()
                        .map(|name| sql!("action = $1", name))
                        .collect(),
                    false => vec![sql!("1 = 1")],
                }
            }
            _ => vec![sql!("1 = 1")],
        })
    }

    /// Searches the beginning of one range. `next` is the last position examined.
    async fn scan(
        self,
        range: Statement,
        conditions: &Statement,
        limit: usize,
    ) -> Result<EntryPage, DbError> {
        let select = SqlBuilder::new(sql!(format!("SELECT {COLUMNS} FROM (SELECT {COLUMNS}")))
            .push(range.clone())
            .push(sql!(format!("LIMIT {AUDIT_SCAN_ROWS}) AS scanned WHERE")))
            .push(conditions.clone())
            .push(sql!(format!("{ORDER} LIMIT {limit}")))
            .build();
        let entries: Vec<Entry> = self.0.fetch_all(select).await?;
        if entries.len() == limit {
            let next = entries.last().map(Entry::cursor);
            return Ok(EntryPage { entries, next });
        }
        // Events recorded since the first query only move this position towards the present.
        let last = SqlBuilder::new(sql!("SELECT created, id"))
            .push(range)
            .push(sql!(format!("LIMIT 1 OFFSET {}", AUDIT_SCAN_ROWS - 1)))
            .build();
        let last: Option<(u64, i64)> = self.0.fetch_optional(last).await?;
        let next = last.map(|(time, id)| Cursor(time, id));
        Ok(EntryPage { entries, next })
    }
}

/// Clears the addresses that the readers of a scope may not see.
pub(super) fn hide_addresses(scope: Scope, entries: &mut [Entry]) {
    let (Scope::User(account) | Scope::Organization(account)) = scope else {
        return;
    };
    for entry in entries {
        let is_other =
            entry.actor_id.is_some_and(|actor| actor != account) || !entry.sudo_by.is_empty();
        // Publishing a repository must not reveal the addresses of its readers.
        if is_other || (entry.actor_name.is_empty() && entry.action.starts_with(GIT_PREFIX)) {
            entry.address.clear();
        }
    }
}

/// Merges scans as far as all of them have got.
fn merge(scans: Vec<EntryPage>, limit: usize) -> EntryPage {
    let mut next = scans.iter().filter_map(|scan| scan.next).max();
    let mut entries: Vec<_> = scans.into_iter().flat_map(|scan| scan.entries).collect();
    entries.retain(|entry| Some(entry.cursor()) >= next);
    entries.sort_by_key(|entry| std::cmp::Reverse(entry.cursor()));
    entries.dedup_by_key(|entry| entry.id);
    if entries.len() > limit {
        entries.truncate(limit);
        next = entries.last().map(Entry::cursor);
    }
    EntryPage { entries, next }
}

/// Returns the scope and the filter, except for its times, as one condition.
fn conditions(scope: Scope, filter: &Filter) -> Statement {
    let storable = |text: &str| text.replace('\0', "\u{fffd}");
    let mut all = SqlBuilder::new(match scope {
        Scope::Site => sql!("1 = 1"),
        Scope::Organization(owner) => sql!("owner_id = $1", owner),
        Scope::User(user) => sql!("(owner_id = $1 OR actor_id = $1)", user),
    });
    let parts = [
        filter.action.as_deref().map(|prefix| {
let (operator, prefix) = prefix.strip_prefix('-').map_or(("=", prefix), |rest| ("<>", rest));
            let length = prefix.chars().count();
            sql!(
                format!("substr(action, 1, {length}) {operator} $1"),
                storable(prefix)
            )
        }),
        filter.actor.as_ref().map(|actor| match actor {
            ActorFilter::Account(id) => sql!("actor_id = $1", id),
            ActorFilter::Name(name) => sql!("lower(actor_name) = lower($1)", storable(name)),
        }),
        filter.owner.map(|owner| sql!("owner_id = $1", owner)),
        filter.repository.map(|key| sql!("repository_id = $1", key)),
        (filter.target.as_deref()).map(|name| sql!("lower(target) = lower($1)", storable(name))),
        filter.text.as_deref().map(|text| {
            let fields = "action || ' ' || actor_name || ' ' || target || ' ' || details";
            // Matching a hidden address would reveal it.
            let address = match scope {
                Scope::User(account) | Scope::Organization(account) => format!(
                    "CASE WHEN coalesce(actor_id, {account}) = {account} AND sudo_by = '' \
                     AND (actor_name <> '' OR action NOT LIKE '{GIT_PREFIX}%') THEN address ELSE '' END"
                ),
                Scope::Site => "address".to_owned(),
            };
            contains(&format!("{fields} || ' ' || {address}"), text)
        }),
    ];
    for part in parts.into_iter().flatten() {
        all.push(sql!("AND")).push(part);
    }
    all.build()
}
