//! The evidence that a new or returning user is an account's holder, for the rule of single sign-on.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use domain::{AccountId, User};
use frontend_sso::{Claimant, Evidence, History, LinkSource, LinkVerdict};
use platform_db::sql;

use crate::error::{Result, ScimError};
use crate::resource::{Directory, Resource};
use crate::users::{Link, profile};

/// The most accounts that are compared with a user, among the former users and among the identities.
const CANDIDATES: u32 = 20;

impl Directory<'_> {
    pub(super) fn claimant<'a>(&'a self, user: &'a Resource) -> Result<Claimant<'a>> {
        Ok(Claimant {
            provider: self.provider,
            links_by_email: self.module.sso.links_by_email(self.provider),
            source: LinkSource::Scim,
            issuer: "",
            id: user.external_id().unwrap_or_default(),
            login: user.name(),
            email: profile::email(user)?.unwrap_or_default(),
        })
    }

    /// Returns the account that a new user gets, with its link if it had a user before.
    pub(super) async fn existing_account(
        &self,
        user: &Resource,
    ) -> Result<Option<(User, Option<Link>)>> {
        let holder = self.address_holder(user).await?;
        let mut candidates = Vec::new();
        for (id, mut evidence) in self.similar_accounts(user, holder).await? {
            let account = self.module.state.forge.accounts.person(id).await?;
            let account = account.ok_or_else(|| {
                ScimError::conflict("the address belongs to an account that is not a person's")
            })?;
            let link = self
                .link(sql!("account_id = $1 AND provider = $2", id, self.provider))
                .await?;
            match link.as_ref().filter(|link| link.resource_id.is_none()) {
                Some(former) if former.person_key == profile::person_key(user) => {
                    evidence = returning(former, user, &account, holder)?;
                    // Without an `externalId`, the login is the id and cannot confirm it too.
                    evidence.has_login &= user.external_id().is_some();
                }
                Some(_) if !account.is_active => evidence.history = History::OtherId,
                _ => {}
            }
            candidates.push((account, link, evidence));
        }
        candidates.sort_by_key(|(_, _, it)| Reverse((it.has_id, it.has_address, it.has_login)));
        for (account, link, evidence) in candidates {
            let name = &account.name;
            let problem = match link.as_ref().and_then(|link| link.resource_id) {
                Some(other) if evidence.has_id || holder == Some(account.id) => {
                    format!(
                        "the user {other} already has this address or identity, and the account {name}"
                    )
                }
                Some(_) => continue,
                None if !self.is_holder(user, &account, evidence).await? => continue,
                None if link.is_none() && !account.is_active && user.document["active"] == true => {
                    format!(
                        "the account {name} has this user's address or identity, but is disabled; an administrator \
                     must enable it for the same person, or change its address and unlink it for another"
                    )
                }
                None => return Ok(Some((account, link))),
            };
            return Err(ScimError::conflict(problem));
        }
        match holder {
            Some(_) => Err(ScimError::conflict(
                "another person's account has this address; an administrator must remove it there",
            )),
            None => Ok(None),
        }
    }

    /// Refuses to reactivate a user who has become somebody else. Providers reuse a user with the same login.
    pub(super) async fn check_reactivation(&self, link: &Link, user: &Resource) -> Result<()> {
        let account = self
            .module
            .state
            .forge
            .accounts
            .person(link.account_id)
            .await?;
        let account = account.ok_or_else(ScimError::race)?;
        let mut evidence = returning(link, user, &account, self.address_holder(user).await?)?;
        let ids = link.person_key.strip_prefix("id:").zip(user.external_id());
        // Without an `externalId` on both sides, another address outweighs the same login.
        evidence.has_login &= ids.is_some() || profile::email(user)?.is_none();
        if ids.is_some_and(|(former, present)| former != present) {
            evidence.history = History::OtherId;
        }
        match self.is_holder(user, &account, evidence).await? {
            true => Ok(()),
            false => Err(ScimError::conflict(format!(
                "the account {} is another person's; delete or rename its user, and provision a new one",
                account.name
            ))),
        }
    }

    /// Returns whether an account is the user's. It fails while an administrator has to decide that.
    async fn is_holder(&self, user: &Resource, account: &User, evidence: Evidence) -> Result<bool> {
        let claimant = self.claimant(user)?;
        match claimant.judge(self.db, account.id, evidence).await? {
            LinkVerdict::Link => Ok(true),
            LinkVerdict::Separate => Ok(false),
            LinkVerdict::Undecided(reason) => {
                claimant.request_link(self.db, account.id, reason).await?;
                let state = if account.is_active {
                    ""
                } else {
                    ", which is disabled,"
                };
                Err(ScimError::conflict(format!(
                    "the account {}{state} may be this user's, but {reason}; an administrator must decide at /-/admin/sso",
                    account.name
                )))
            }
        }
    }

    async fn address_holder(&self, user: &Resource) -> Result<Option<AccountId>> {
        match profile::email(user)? {
            Some(email) => Ok(self.module.state.forge.accounts.email_holder(email).await?),
            None => Ok(None),
        }
    }

    /// Returns the accounts that have the user's id, login or address.
    async fn similar_accounts(
        &self,
        user: &Resource,
        holder: Option<AccountId>,
    ) -> Result<BTreeMap<AccountId, Evidence>> {
        // In lower case, other scripts can turn into the letters of someone else's address.
        let email = profile::email(user)?.filter(|it| it.is_ascii());
        let mut found = BTreeMap::<AccountId, Evidence>::new();
        if let Some(holder) = holder {
            found.entry(holder).or_default().has_address = email.is_some();
        }
        let former = "SELECT account_id FROM scim_accounts \
             WHERE provider = $1 AND person_key = $2 AND resource_id IS NULL LIMIT $3";
        let former = sql!(former, self.provider, profile::person_key(user), CANDIDATES);
        for account in self.db.fetch_all::<AccountId>(former).await? {
            found.entry(account).or_default();
        }
        // The ids of a former issuer may be other people's now. The newest identity has the present one.
        let identities = sql!(
            "SELECT account_id, login, email_key, CASE WHEN (subject = $2 OR lower(subject) = $3) AND issuer = \
             (SELECT n.issuer FROM sso_identities n WHERE n.provider = $1 ORDER BY n.created DESC LIMIT 1) \
             THEN 1 ELSE 0 END AS has_id FROM sso_identities \
             WHERE provider = $1 AND (subject = $2 OR lower(subject) = $3 OR lower(login) = $3) \
             ORDER BY has_id DESC, created DESC LIMIT $4",
            self.provider,
            user.external_id().unwrap_or_default(),
            user.name().to_ascii_lowercase(),
            CANDIDATES,
        );
        let identities: Vec<(AccountId, String, String, bool)> =
            self.db.fetch_all(identities).await?;
        for (account, login, vouched, has_id) in identities {
            let has_login = login.eq_ignore_ascii_case(user.name());
            let evidence = found.entry(account).or_default();
            evidence.has_id |= has_id;
            evidence.has_login |= has_login;
            evidence.has_address |=
                has_login && email.is_some_and(|it| it.eq_ignore_ascii_case(&vouched));
        }
        Ok(found)
    }
}

/// Compares a user with the removed one who had the same id.
fn returning(
    former: &Link,
    user: &Resource,
    account: &User,
    holder: Option<AccountId>,
) -> Result<Evidence> {
    Ok(Evidence {
        has_id: true,
        has_login: former
            .login
            .as_ref()
            .is_some_and(|it| it.eq_ignore_ascii_case(user.name())),
        has_address: match profile::email(user)? {
            Some(email) => {
                holder == Some(account.id) && (email.is_ascii() || email == account.email)
            }
            // A provider that sends neither ids nor addresses has only the login to tell people apart.
            None => {
                account.email.ends_with(profile::NO_ADDRESS)
                    && former.person_key == profile::login_key(user)
            }
        },
        history: History::Removed,
    })
}
