//! Site-wide switches that are on for a new site and off for an upgraded one.
//!
//! They are stored in the database, because the configuration cannot tell the two apart. A switch is
//! on while it has a row.

use platform_db::{Db, DbError, Statement, sql, text_enum};

use crate::AccountId;
use crate::audit::Event;

text_enum! {
    /// A site-wide switch.
    pub enum SitePolicy {
        /// An owner who adds a user to an organisation only invites them.
        RequireInvitations = "require_invitations",
        /// The upstream is checked for an action of the same name before a local one is shared.
        CheckActionUpstream = "check_action_upstream",
        /// The REST API responds as Gitea does where earlier releases did not and its clients need it.
        GiteaResponses = "gitea_responses",
    }
}

impl SitePolicy {
    /// Returns whether the switch is on.
    #[boxed::future]
    pub async fn is_on(self, db: &Db) -> Result<bool, DbError> {
        let query = sql!("SELECT name FROM site_policies WHERE name = $1", self);
        Ok(db.fetch_optional::<String>(query).await?.is_some())
    }

    /// Turns the switch on or off.
    #[boxed::future]
    pub async fn set(self, db: &Db, is_on: bool) -> Result<(), DbError> {
        let change = match is_on {
            true => "INSERT INTO site_policies (name) VALUES ($1) ON CONFLICT (name) DO NOTHING",
            false => "DELETE FROM site_policies WHERE name = $1",
        };
        let event = Event::new("site_policy.update", self.as_str()).detail("enabled", is_on);
        db.execute(vec![sql!(change, self), event.statement(db)])
            .await
            .map(drop)
    }

    /// Returns the statements that turn the switches on if `account` is the site's only user.
    pub(crate) fn initialize(account: AccountId) -> [Statement; 3] {
        let insert = "INSERT INTO site_policies (name) SELECT $1 FROM users WHERE id = $2 \
             AND NOT EXISTS (SELECT 1 FROM users o WHERE o.id <> $2 AND o.is_active = 1) \
             ON CONFLICT (name) DO NOTHING";
        let all = [
            Self::RequireInvitations,
            Self::CheckActionUpstream,
            Self::GiteaResponses,
        ];
        all.map(|it| sql!(insert, it, account))
    }
}
