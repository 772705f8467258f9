//! The organisations that no longer accept a personal token because of its age.

use std::sync::Arc;

use platform_db::{Columns, DbError};
use runtime::Timestamp;

use crate::{AccountId, User, Viewer};

/// A column with the limits on the token `t`, each as `ID:DAYS:GRANTS`. It does not depend on the time, so it can be cached.
pub(crate) const AGE_LIMITS: &str = "(SELECT COALESCE(string_agg(CAST(o.id AS TEXT) || ':' || CAST(o.max_token_days AS TEXT) || \
     CASE WHEN EXISTS (SELECT 1 FROM access a WHERE a.account_id = t.user_id AND a.owner_id = o.id) \
     THEN ':1' ELSE ':0' END, ','), '') FROM organizations o WHERE o.max_token_days > 0 AND t.kind = 'access')";

/// A token that is older than the limit of some organisations. There it reads only what is public.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct AgedToken {
    days: u64,
    organizations: Vec<AccountId>,
    /// Whether one of them has granted its account anything.
    pub withholds_grants: bool,
}

impl AgedToken {
    /// Reads [`AGE_LIMITS`].
    pub(crate) fn read(
        row: &mut Columns,
        created: Timestamp,
        now: Timestamp,
    ) -> Result<Option<Arc<Self>>, DbError> {
        let days = now.millis().saturating_sub(created.millis()) / 86_400_000;
        row.parsed(|limits| {
            let mut aged = Self {
                days,
                ..Self::default()
            };
            for limit in limits.split_terminator(',') {
                let mut fields = limit.split(':');
                let organization = AccountId(fields.next()?.parse().ok()?);
                if fields.next()?.parse::<u64>().ok()? <= days {
                    aged.organizations.push(organization);
                    aged.withholds_grants |= fields.next()? == "1";
                }
            }
            Some((!aged.organizations.is_empty()).then(|| Arc::new(aged)))
        })
    }
}

impl User {
    /// Returns whether the user acts with a token that is older than an owner allows.
    pub(crate) fn is_token_too_old_for(&self, owner: AccountId) -> bool {
        self.aged_token
            .as_ref()
            .is_some_and(|it| it.organizations.contains(&owner))
    }

    /// Returns whether the user's token does not reach some repositories in which the account has rights.
    pub fn has_confined_token(&self) -> bool {
        self.chosen_repositories.is_some()
            || self
                .aged_token
                .as_ref()
                .is_some_and(|it| it.withholds_grants || self.is_admin)
    }
}

/// Returns the condition that the owner with the id `column` accepts the age of the viewer's token, unless all do.
pub(crate) fn accepts_token_age(viewer: &Viewer, column: &str) -> Option<String> {
    let days = viewer.user()?.aged_token.as_ref()?.days;
    Some(format!(
        "{column} NOT IN (SELECT tl.id FROM organizations tl WHERE tl.max_token_days BETWEEN 1 AND {days})"
    ))
}
