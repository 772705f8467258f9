//! Runners and registration tokens as automations, since a runner receives code and secrets.
//!
//! A runner registers without a user. Each token is shown to one user, who is responsible for the
//! runners that register with it. The site's runners belong to its operator and depend on nobody.

use domain::AccountId;
use domain::automations::{Kind, NewAutomation, Origin, Place, Source};
use platform_db::Statement;

use super::{RunnerScope, Runners};

/// The name of every token in lists.
pub(super) const TOKEN_NAME: &str = "Registration token";

const RUNNERS: Source = Source {
    kind: Kind::Runner,
    rows: "SELECT id, CASE kind WHEN 'repository' THEN holder_id ELSE 0 END AS repository_id, \
           holder_id AS owner_id, created, name, '' AS detail FROM ci_runners WHERE holder_id > 0",
    exists: "SELECT 1 FROM ci_runners r WHERE r.id = au.id",
    describe: |row| (row.name.clone(), Origin::Stored(None)),
    on_take_over: None,
};

/// A token has no date of its own, so it takes that of its holder.
const TOKENS: Source = Source {
    kind: Kind::RunnerToken,
    rows: "SELECT t.id, CASE t.kind WHEN 'repository' THEN t.holder_id ELSE 0 END AS repository_id, \
           t.holder_id AS owner_id, COALESCE(r.created, u.created, 0) AS created, '' AS name, \
           '' AS detail FROM ci_runner_tokens t LEFT JOIN repositories r ON r.id = t.holder_id \
           LEFT JOIN users u ON u.id = t.holder_id WHERE t.holder_id > 0",
    exists: "SELECT 1 FROM ci_runner_tokens t WHERE t.id = au.id",
    describe: |_| (TOKEN_NAME.to_owned(), Origin::Stored(None)),
    on_take_over: None,
};

pub(crate) const AUTOMATIONS: [Source; 2] = [RUNNERS, TOKENS];

impl Runners {
    /// Returns the statement that makes a user responsible for a runner or a token, unless it is the
    /// site's.
    pub(super) fn record(
        &self,
        scope: RunnerScope,
        (kind, id): (Kind, i64),
        name: &str,
        by: Option<AccountId>,
    ) -> Option<Statement> {
        let place = match scope {
            RunnerScope::Instance => return None,
            RunnerScope::Owner(owner) => Place::Owner(owner),
            RunnerScope::Repository(key) => Place::Repository(key),
        };
        Some(self.automations.record(NewAutomation {
            id,
            kind,
            place,
            name,
            by,
        }))
    }
}
