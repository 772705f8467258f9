//! The rule that pauses an automation.

use std::collections::BTreeMap;
use std::fmt::{self, Display};

use platform_db::{DbError, SqlBuilder, sql, text_enum};

use crate::automations::Automations;
use crate::permissions::{ACCESS_IN_EFFECT, fork_lock};

text_enum! {
    /// Why an automation is paused. The first reason that applies is reported.
    pub enum Pause {
        /// It belongs to a disabled user, or to a repository of one.
        OwnerDisabled = "owner_disabled",
        /// Its repository is a fork that is locked.
        ForkLocked = "fork_locked",
        /// The responsible user was deleted.
        UserDeleted = "user_deleted",
        /// The responsible user is disabled.
        UserDisabled = "user_disabled",
        /// Its repository has a new owner, who has not confirmed it.
        Transferred = "transferred",
        /// The responsible user could no longer set it up.
        AccessLost = "access_lost",
        /// There is no record of the user who set it up.
        UserUnknown = "user_unknown",
        /// The site was restored from a backup, and nobody has resumed it since.
        Restored = "restored",
    }
}

/// Completes the sentence "It is paused because".
impl Display for Pause {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::OwnerDisabled => "its owner's account is disabled",
            Self::UserDeleted => "the user responsible for it was deleted",
            Self::UserDisabled => "the user responsible for it is disabled",
            Self::Transferred => "the repository was transferred to a new owner",
            Self::ForkLocked => "the fork is locked while its owner cannot read the original",
            Self::AccessLost => {
                "the user responsible for it no longer has the access that it needs"
            }
            Self::UserUnknown => "nobody is responsible for it",
            Self::Restored => "the site was restored from a backup",
        })
    }
}

impl Pause {
    /// Returns the error message for a refused use of something, such as a "webhook".
    pub fn refusal(self, noun: &str) -> String {
        let advice = match self {
            Self::OwnerDisabled | Self::ForkLocked => "",
            Self::Restored => "; an administrator can resume it in the settings, under Automations",
            _ => "; an administrator can take it over in the settings, under Automations",
        };
        format!("the {noun} is paused because {self}{advice}")
    }
}

/// The column of the user on whom an automation depends.
pub(super) const RESPONSIBLE: &str = "au.responsible_id";

/// Returns the join of an automation `au` with its repository, its present owner and a user.
pub(super) fn tables(user: &str) -> String {
    format!(
        "automations au \
         LEFT JOIN repositories au_repo ON au_repo.id = au.repository_id \
         LEFT JOIN removed_repositories au_removed ON au_removed.id = au.repository_id \
         LEFT JOIN users au_owner \
         ON au_owner.id = COALESCE(au_repo.owner_id, au_removed.owner_id, au.owner_id) \
         LEFT JOIN users au_user ON au_user.id = {user}"
    )
}

/// Returns the expression over [`tables`] that is a [`Pause`] or NULL. A schedule that an import, a mirror
/// or a job brought has no user by design.
pub(super) fn reason() -> String {
    format!(
        "CASE WHEN au.kind <> 'service_token' THEN COALESCE({}, \
         CASE WHEN au.is_unattributed = 1 AND au.responsible_id IS NULL AND au.kind <> 'schedule' \
         THEN 'user_unknown' WHEN au.is_restored = 1 THEN 'restored' END) END",
        lost_authority()
    )
}

/// Like [`reason`], also for the kinds that keep working.
///
/// Collaborators and site administrators keep their rights in a transfer, but they do not speak for
/// the new owner. What sends content therefore continues only for that owner's own people.
pub(super) fn lost_authority() -> String {
    let is_locked = fork_lock::is_locked("au_repo");
    format!(
        "CASE WHEN au_owner.is_active = 0 AND au_owner.is_organization = 0 THEN 'owner_disabled' \
         WHEN {is_locked} = 1 THEN 'fork_locked' \
         WHEN au_user.is_deleted = 1 THEN 'user_deleted' \
         WHEN au_user.is_active = 0 THEN 'user_disabled' \
         WHEN au_user.id = au_owner.id THEN NULL \
         WHEN au_owner.id <> au.owner_id AND (au.sends_content = 1 OR au_user.id IS NULL) \
         AND NOT EXISTS (SELECT 1 FROM organization_members om \
         WHERE om.organization_id = au_owner.id AND om.account_id = au_user.id \
         AND om.role = 'owner') THEN 'transferred' \
         WHEN au.responsible_id IS NULL OR au_user.is_admin = 1 \
         OR EXISTS (SELECT 1 FROM access a WHERE a.account_id = au_user.id \
         AND a.owner_id = au_owner.id AND a.repository_id IN (0, au.repository_id) \
         AND (a.rights & au.needed_rights) <> 0 AND {ACCESS_IN_EFFECT}) THEN NULL \
         ELSE 'access_lost' END"
    )
}

/// Returns an SQL expression that is the [`Pause`] of an automation, or NULL while it may work. `id`
/// is a parameter or a qualified column, such as `h.id`.
pub fn pause_of(id: &str) -> String {
    pause_for(id, RESPONSIBLE)
}

/// Like [`pause_of`], for another user on whom the automation depends, such as one who knows its secret.
pub fn pause_for(id: &str, user: &str) -> String {
    format!(
        "(SELECT {} FROM {} WHERE au.id = {id})",
        reason(),
        tables(user)
    )
}

impl Automations {
    /// Returns those of a page of automations that are paused.
    #[boxed::future]
    pub async fn pauses(&self, ids: &[i64]) -> Result<BTreeMap<i64, Pause>, DbError> {
        let select = format!(
            "SELECT au.id, {} AS pause FROM {}",
            reason(),
            tables(RESPONSIBLE)
        );
        let query = SqlBuilder::new(sql!(select))
            .push_in("WHERE au.id", ids)
            .build();
        let rows: Vec<(i64, Option<Pause>)> = self.db.fetch_all(query).await?;
        Ok(rows
            .into_iter()
            .filter_map(|(id, pause)| Some((id, pause?)))
            .collect())
    }

    /// Returns why an automation is paused, if it is.
    #[boxed::future]
    pub async fn pause(&self, id: i64) -> Result<Option<Pause>, DbError> {
        Ok(self.pauses(&[id]).await?.remove(&id))
    }
}
