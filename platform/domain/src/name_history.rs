//! Who has had a name, and since when, for files that name accounts and teams.
//!
//! Unlike a redirect, a row stays when its name is taken again or its holder is deleted. `scope_id`
//! is a team's organisation, or 0 for accounts. A holder without a row has always had its name.

use std::collections::HashMap;

use platform_db::{Db, DbError, SqlBuilder, Statement, sql};
use storage_node_api::Timestamp;

use crate::{AccountId, TeamId};

/// The most names in one query.
const NAMES_PER_QUERY: usize = 200;

const INSERT: &str = "INSERT INTO name_history (scope_id, name_key, holder_id, since)";

/// The tables of names, as `n` with the columns of the history.
const ACCOUNTS: &str = "(SELECT CAST(0 AS BIGINT) AS scope_id, name_key, id AS holder_id, \
    created AS since FROM users) n";
const REDIRECTS: &str = "(SELECT CAST(0 AS BIGINT) AS scope_id, name_key, user_id AS holder_id, \
    CAST(0 AS BIGINT) AS since FROM user_redirects) n";
const TEAMS: &str = "(SELECT organization_id AS scope_id, name_key, id AS holder_id, \
    CAST(0 AS BIGINT) AS since FROM teams) n";

const IS_UNRECORDED: &str = "NOT EXISTS (SELECT 1 FROM name_history h WHERE h.scope_id = n.scope_id \
    AND h.name_key = n.name_key AND h.holder_id = n.holder_id)";

/// The ids of the accounts or teams that have had one name, each with the time at which it got it.
#[derive(Clone, Debug, Default)]
pub struct Holders(Vec<(Timestamp, i64)>);

impl Holders {
    /// Returns whether the name has passed from one holder to another.
    pub fn is_reused(&self) -> bool {
        self.0.windows(2).any(|pair| pair[0].1 != pair[1].1)
    }

    /// Returns whether this is or was a holder.
    pub fn includes(&self, id: i64) -> bool {
        self.0.iter().any(|(_, holder)| *holder == id)
    }

    /// Returns the holder that a text written at this Unix time means: the last one to get the name
    /// before, or else the first one.
    pub fn at(&self, seconds: u64) -> Option<i64> {
        let before = self.0.iter().filter(|(since, _)| since.seconds() < seconds);
        before.max().or(self.0.iter().min()).map(|(_, id)| *id)
    }
}

/// Finds the holders of lower-case names: the teams of an organisation, or with `None` accounts.
#[boxed::future]
pub async fn holders(
    db: &Db,
    organization: Option<AccountId>,
    names: &[String],
) -> Result<HashMap<String, Holders>, DbError> {
    const SELECT: &str = "SELECT n.name_key, n.holder_id, n.since FROM";
    let (scope, sources) = match organization {
        Some(id) => (id.0, vec![TEAMS]),
        None => (0, vec![ACCOUNTS, REDIRECTS]),
    };
    let mut found: HashMap<String, Holders> = HashMap::new();
    for names in names.chunks(NAMES_PER_QUERY) {
        let recorded = format!("{SELECT} name_history n WHERE n.scope_id = $1");
        let mut select = SqlBuilder::new(sql!(recorded, scope));
        select.push_in("AND n.name_key", names);
        for source in &sources {
            let others =
                format!("UNION ALL {SELECT} {source} WHERE n.scope_id = $1 AND {IS_UNRECORDED}");
            select
                .push(sql!(others, scope))
                .push_in("AND n.name_key", names);
        }
        let rows: Vec<(String, i64, Timestamp)> = db.fetch_all(select.build()).await?;
        for (name, id, since) in rows {
            found.entry(name).or_default().0.push((since, id));
        }
    }
    Ok(found)
}

fn keep(source: &str, column: &str) -> String {
    format!(
        "{INSERT} SELECT n.scope_id, n.name_key, n.holder_id, n.since FROM {source} \
         WHERE n.{column} = $1 AND {IS_UNRECORDED}"
    )
}

/// Returns the statements that keep an account's names. They precede its rename or deletion.
pub(crate) fn keep_account(id: AccountId) -> [Statement; 2] {
    [ACCOUNTS, REDIRECTS].map(|source| sql!(keep(source, "holder_id"), id))
}

/// Returns a statement that keeps the holder of a redirect. It precedes the redirect's removal.
pub(crate) fn keep_redirect(key: &str) -> Statement {
    sql!(keep(REDIRECTS, "name_key"), key)
}

/// Returns a statement that keeps a team's name. It precedes its rename or deletion.
pub(crate) fn keep_team(id: TeamId) -> Statement {
    sql!(keep(TEAMS, "holder_id"), id)
}

/// Returns a statement that records that an organisation's team, or an account, gets a name now.
pub(crate) fn record(
    db: &Db,
    organization: Option<AccountId>,
    holder: i64,
    name: &str,
) -> Statement {
    sql!(
        format!("{INSERT} VALUES ($1, $2, $3, $4) ON CONFLICT DO NOTHING"),
        organization.map_or(0, |id| id.0),
        name.to_ascii_lowercase(),
        holder,
        db.now()
    )
}
