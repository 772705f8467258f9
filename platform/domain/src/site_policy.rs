//! Site-wide switches that are on unless an administrator has turned them off.
//!
//! A switch that was turned on has a row in `site_policies`. The record that one was turned off is the
//! audit event of that change, or a row `NAME:off` that replaces the event when it expires.

use platform_db::{Db, DbError, Statement, sql, text_enum};

use crate::audit::Event;

/// The action of the audit event of a change.
pub(crate) const UPDATE_ACTION: &str = "site_policy.update";

text_enum! {
    /// A site-wide switch.
    pub enum SitePolicy {
        /// An owner who adds a user to an organisation only invites them.
        RequireInvitations = "require_invitations",
        /// The upstream is checked for an action of the same name before a local one is shared.
        CheckActionUpstream = "check_action_upstream",
    }
}

impl SitePolicy {
    /// Returns whether the switch is on.
    #[boxed::future]
    pub async fn is_on(self, db: &Db) -> Result<bool, DbError> {
        let query = sql!(
            "SELECT name FROM site_policies WHERE name IN ($1, $2) \
             UNION SELECT CAST($2 AS TEXT) FROM audit_events WHERE action = $3 AND target = $1",
            self,
            format!("{}:off", self.as_str()),
            UPDATE_ACTION
        );
        let choices: Vec<String> = db.fetch_all(query).await?;
        Ok(choices.is_empty() || choices.iter().any(|it| it == self.as_str()))
    }

    /// Turns the switch on or off.
    #[boxed::future]
    pub async fn set(self, db: &Db, is_on: bool) -> Result<(), DbError> {
        let change = match is_on {
            true => "INSERT INTO site_policies (name) VALUES ($1) ON CONFLICT (name) DO NOTHING",
            false => "DELETE FROM site_policies WHERE name = $1",
        };
        let event = Event::new(UPDATE_ACTION, self.as_str()).detail("enabled", is_on);
        db.execute(vec![sql!(change, self), event.statement(db)])
            .await
            .map(drop)
    }

    /// Returns the statement that keeps the choices when their audit events are deleted.
    pub(crate) fn keep_choices() -> Statement {
        sql!(
            "INSERT INTO site_policies (name) SELECT DISTINCT target || ':off' FROM audit_events \
             WHERE action = $1 ON CONFLICT (name) DO NOTHING",
            UPDATE_ACTION
        )
    }
}

#[cfg(test)]
mod tests {
    use platform_db::sql;

    use super::SitePolicy::{self, CheckActionUpstream, RequireInvitations};
    use crate::testing::forge;

    #[tokio::test]
    async fn a_switch_is_off_only_by_a_choice_which_outlasts_its_audit_event() {
        let db = &forge().await.db;
        assert_eq!(RequireInvitations.is_on(db).await, Ok(true));
        RequireInvitations.set(db, false).await.unwrap();
        assert_eq!(RequireInvitations.is_on(db).await, Ok(false));
        let expire = vec![SitePolicy::keep_choices(), sql!("DELETE FROM audit_events")];
        db.execute(expire).await.unwrap();
        assert_eq!(RequireInvitations.is_on(db).await, Ok(false));
        assert_eq!(CheckActionUpstream.is_on(db).await, Ok(true));
        RequireInvitations.set(db, true).await.unwrap();
        assert_eq!(RequireInvitations.is_on(db).await, Ok(true));
    }
}
