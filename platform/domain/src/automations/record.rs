//! The statements by which a module keeps its automations' rows in step with its own.

use platform_db::{SqlBuilder, Statement, sql};
use runtime::Timestamp;

use crate::automations::{Automations, Kind, Place};
use crate::{AccountId, RepositoryKey};

/// An automation that a user sets up.
#[derive(Clone, Copy, Debug)]
pub struct NewAutomation<'a> {
    /// Its id in its module. Ids are random, so they are unique among all kinds.
    pub id: i64,
    /// Its kind.
    pub kind: Kind,
    /// Its owner.
    pub place: Place,
    /// Its destination or title, without secrets.
    pub name: &'a str,
    /// The user; `None` if unknown, or if the server does it.
    pub by: Option<AccountId>,
}

impl NewAutomation<'_> {
    /// Returns the statement that adds its row. `owner_id` and `repository_id` are 0 where the place
    /// has none.
    pub(crate) fn insert(self, created: Timestamp, on_conflict: &str) -> Statement {
        let (owner, repository) = match self.place {
            Place::Site => (0, 0),
            Place::Owner(id) => (id.0, 0),
            Place::Repository(key) => (0, key.0),
        };
        sql!(
            format!(
                "INSERT INTO automations (id, kind, name, owner_id, repository_id, needed_rights, \
                 sends_content, creator_id, responsible_id, created) VALUES ($1, $2, $3, \
                 COALESCE((SELECT owner_id FROM repositories WHERE id = $5), \
                 (SELECT owner_id FROM removed_repositories WHERE id = $5), $4), \
                 $5, $6, $7, $8, $8, $9) ON CONFLICT (id) {on_conflict}"
            ),
            self.id,
            self.kind,
            self.name,
            owner,
            repository,
            self.kind.needed_right(self.place),
            self.kind.sends_content(),
            self.by,
            created,
        )
    }
}

impl Automations {
    /// Returns the statement that makes a user responsible for a new automation, or for one whose
    /// destination that user has changed. That also ends the pause after a restore.
    pub fn record(&self, new: NewAutomation<'_>) -> Statement {
        let update = "DO UPDATE SET name = excluded.name, \
             owner_id = CASE WHEN excluded.responsible_id IS NULL \
             THEN automations.owner_id ELSE excluded.owner_id END, \
             is_restored = CASE WHEN excluded.responsible_id IS NULL \
             THEN automations.is_restored ELSE 0 END, \
             responsible_id = COALESCE(excluded.responsible_id, automations.responsible_id)";
        new.insert(self.db.now(), update)
    }

    /// Returns the statement that names the user of a repository's automations which were recorded
    /// since a time without one.
    pub fn attribute(
        kind: Kind,
        repository: RepositoryKey,
        since: Timestamp,
        to: AccountId,
    ) -> Statement {
        let update = "UPDATE automations SET creator_id = $4, responsible_id = $4 \
             WHERE repository_id = $2 AND kind || '' = $1 AND created >= $3 \
             AND COALESCE(creator_id, responsible_id) IS NULL";
        sql!(update, kind, repository, since, to)
    }

    /// Returns the statement that removes a deleted automation's row.
    pub fn forget(id: i64) -> Statement {
        sql!("DELETE FROM automations WHERE id = $1", id)
    }

    /// Like [`forget`](Self::forget), for the ids that a query selects.
    pub fn forget_selected(ids: Statement) -> Statement {
        SqlBuilder::new(sql!("DELETE FROM automations WHERE id IN"))
            .push_subquery(ids)
            .build()
    }
}
