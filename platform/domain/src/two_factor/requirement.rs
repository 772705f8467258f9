//! Requiring two-factor authentication for an organisation or the site.
//!
//! A requirement is one row and changes no membership. The queries that load an account and its
//! grants evaluate it: see [`ACCESS_IN_EFFECT`](crate::permissions::ACCESS_IN_EFFECT) and
//! [`User::must_enroll_two_factor`].

use platform_db::{Columns, DbError, sql};

use crate::accounts::{Owner, USER_COLUMNS, read_user};
use crate::audit::Event;
use crate::limits::TWO_FACTOR_NOTICE_NAMES;
use crate::organizations::{Change, OrganizationError, Role, page_of_accounts};
use crate::two_factor::TwoFactor;
use crate::{AccountId, Page, Slice, User};

/// The people to whom a requirement applies.
#[derive(Clone, Copy, Debug)]
pub enum RequirementScope<'a> {
    /// Every user.
    Site,
    /// The members of an organisation and the collaborators of its repositories.
    Organization(&'a Owner),
}

impl RequirementScope<'_> {
    fn owner_id(self) -> AccountId {
        match self {
            Self::Site => AccountId(0),
            Self::Organization(owner) => owner.id,
        }
    }
}

/// An active user without two-factor authentication.
#[derive(Clone, Debug)]
pub struct Unenrolled {
    /// The user.
    pub user: User,
    /// The role in the organisation; `None` for an outside collaborator, and for the site.
    pub role: Option<Role>,
}

fn read_unenrolled(row: &mut Columns) -> Result<Unenrolled, DbError> {
    Ok(Unenrolled {
        user: read_user(row)?,
        role: row.optional_text()?.as_deref().and_then(Role::parse),
    })
}

impl TwoFactor {
    /// Returns whether the scope itself has the requirement.
    #[boxed::future]
    pub async fn is_required(&self, scope: RequirementScope<'_>) -> Result<bool, DbError> {
        let query = "SELECT owner_id FROM two_factor_requirements WHERE owner_id = $1";
        let found: Option<AccountId> = self
            .db
            .fetch_optional(sql!(query, scope.owner_id()))
            .await?;
        Ok(found.is_some())
    }

    /// Switches the requirement on or off. To switch it on, `actor` must comply, and others must be
    /// able to.
    #[boxed::future]
    pub async fn set_required(
        &self,
        scope: RequirementScope<'_>,
        actor: &User,
        is_required: bool,
    ) -> Result<(), OrganizationError> {
        if self.is_required(scope).await? == is_required {
            return Ok(());
        }
        let mut change = Change::new();
        let write = if is_required {
            if self.check_available().await.is_err() {
                let refusal = "nobody can set up two-factor authentication while the server's \
                     encryption key is unavailable; ask an administrator";
                return Err(OrganizationError::Refused(refusal));
            }
            let refusal = "set up two-factor authentication for your own account first";
            let complies = sql!(
                "SELECT user_id FROM two_factor WHERE user_id = $1",
                actor.id
            );
            change.require(complies, OrganizationError::Refused(refusal));
            "INSERT INTO two_factor_requirements (owner_id) VALUES ($1) ON CONFLICT DO NOTHING"
        } else {
            "DELETE FROM two_factor_requirements WHERE owner_id = $1"
        };
        change.batch.push(sql!(write, scope.owner_id()));
        let action = "two_factor.set_requirement";
        let event = match scope {
            RequirementScope::Site => Event::new(action, "site"),
            RequirementScope::Organization(owner) => {
                Event::new(action, &owner.name).owner(owner.id)
            }
        };
        change
            .commit(&self.db, event.detail("required", is_required))
            .await
    }

    /// Lists by name the people in a scope who have no second factor, whether or not one is required.
    #[boxed::future]
    pub async fn unenrolled(
        &self,
        scope: RequirementScope<'_>,
        slice: Slice,
    ) -> Result<Page<Unenrolled>, DbError> {
        let within = match scope {
            RequirementScope::Site => "",
            RequirementScope::Organization(_) => {
                "AND u.id IN (SELECT account_id FROM access WHERE owner_id = $1 AND source_id <= 0)"
            }
        };
        let from = format!(
            "FROM users u LEFT JOIN organization_members m \
             ON m.organization_id = $1 AND m.account_id = u.id \
             WHERE u.is_active = 1 AND COALESCE(u.service_of, 0) = 0 \
             AND NOT EXISTS (SELECT 1 FROM two_factor f WHERE f.user_id = u.id) {within}"
        );
        let (columns, from) = (
            format!("{USER_COLUMNS}, m.role"),
            sql!(from, scope.owner_id()),
        );
        page_of_accounts(&self.db, &columns, from, slice, read_unenrolled).await
    }

    /// Returns the first names of the organisations that require two-factor authentication of a user.
    #[boxed::future]
    pub async fn required_by(&self, user: &User) -> Result<Vec<String>, DbError> {
        if user.is_admin {
            return Ok(Vec::new());
        }
        let query = "SELECT o.name FROM users o WHERE o.id IN \
             (SELECT q.owner_id FROM two_factor_requirements q WHERE EXISTS \
             (SELECT 1 FROM access a WHERE a.account_id = $1 AND a.owner_id = q.owner_id)) \
             ORDER BY o.name_key LIMIT $2";
        self.db
            .fetch_all(sql!(query, user.id, TWO_FACTOR_NOTICE_NAMES))
            .await
    }
}
