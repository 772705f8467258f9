//! The accounts that an identity resembles at its first sign-in.

use domain::AccountId;
use frontend_core::AppState;
use platform_db::{Db, DbError, sql};

use super::{Claimant, Evidence, History, LinkSource, LinkVerdict};
use crate::identity::Identity;
use crate::provider::Provider;

/// An account that is, or may be, an identity's.
#[derive(Clone, Copy)]
pub(crate) struct Match {
    pub(crate) account: AccountId,
    pub(crate) evidence: Evidence,
    /// Why an administrator must decide; `None` if the identity gets the account.
    pub(crate) doubt: Option<&'static str>,
}

impl Match {
    /// Returns the reason to refuse the sign-in, if a new account would probably be the person's second one.
    pub(crate) fn refusal(self) -> Option<String> {
        let Evidence {
            has_id,
            has_address,
            history,
            ..
        } = self.evidence;
        let doubt = self
            .doubt
            .filter(|_| history == History::OtherId && (has_id || has_address))?;
        Some(format!("{doubt}; ask an administrator"))
    }
}

pub(crate) fn claimant<'a>(provider: &'a Provider, identity: &'a Identity) -> Claimant<'a> {
    Claimant {
        provider: &provider.name,
        links_by_email: provider.config.links_by_email(),
        source: LinkSource::SignIn,
        issuer: &identity.issuer,
        id: &identity.subject,
        login: &identity.login,
        email: identity.address(),
    }
}

/// Returns the account that an identity gets, or else the closest one about which nobody has decided.
pub(crate) async fn find(
    state: &AppState,
    provider: &Provider,
    identity: &Identity,
) -> Result<Option<Match>, DbError> {
    let (db, config) = (&state.forge.db, &provider.config);
    let [by_id, by_login] = provider.provisioned_accounts(identity).await?;
    let holder = state
        .forge
        .accounts
        .by_verified_email(identity.address())
        .await?;
    let holder = holder.map(|user| user.id);
    let mut accounts = Vec::from_iter([by_id, holder, by_login].into_iter().flatten());
    accounts.dedup();
    let mut closest = None;
    for account in accounts {
        let (history, has_other_issuer) = history(db, provider, identity, account).await?;
        // The ids and logins that were provisioned while the provider was another server may be other people's now.
        let has_login = by_login == Some(account) && !has_other_issuer;
        let has_address = match identity.vouched_address(config).filter(|_| has_login) {
            Some(address) => {
                let emails = state.forge.accounts.emails(account).await?;
                emails
                    .iter()
                    .any(|it| it.is_verified && it.email.eq_ignore_ascii_case(address))
            }
            None => holder == Some(account) && identity.verified_email(config).is_some(),
        };
        let has_id = by_id == Some(account) && !has_other_issuer;
        let evidence = Evidence {
            has_id,
            has_login,
            has_address,
            history,
        };
        let found = |doubt| {
            Some(Match {
                account,
                evidence,
                doubt,
            })
        };
        match claimant(provider, identity)
            .judge(db, account, evidence)
            .await?
        {
            LinkVerdict::Link => return Ok(found(None)),
            LinkVerdict::Undecided(reason) => closest = closest.or(found(Some(reason))),
            LinkVerdict::Separate => {}
        }
    }
    Ok(closest)
}

/// Returns an account's past at the provider, and whether it has an identity of another issuer.
async fn history(
    db: &Db,
    provider: &Provider,
    identity: &Identity,
    account: AccountId,
) -> Result<(History, bool), DbError> {
    let linked =
        "SELECT issuer, subject FROM sso_identities WHERE account_id = $1 AND provider = $2";
    let linked: Vec<(String, String)> = db.fetch_all(sql!(linked, account, provider.name)).await?;
    let unlinked = "SELECT account_id FROM sso_unlinked WHERE account_id = $1 AND provider = $2 AND subject = $3";
    let unlinked: Option<AccountId> = db
        .fetch_optional(sql!(unlinked, account, provider.name, identity.subject))
        .await?;
    let has_other_id = linked
        .iter()
        .any(|(issuer, subject)| *issuer == identity.issuer && *subject != identity.subject);
    let history = match (has_other_id, unlinked) {
        (true, _) => History::OtherId,
        (false, Some(_)) => History::Unlinked,
        (false, None) => History::Clear,
    };
    Ok((
        history,
        linked.iter().any(|(issuer, _)| *issuer != identity.issuer),
    ))
}

/// Stores the address that the provider vouches for now, with which provisioning compares a new user's.
pub(crate) async fn remember_address(
    db: &Db,
    provider: &Provider,
    identity: &Identity,
) -> Result<(), DbError> {
    const OUTDATED: &str =
        "WHERE provider = $1 AND issuer = $2 AND subject = $3 AND email_key <> $4";
    let address = identity
        .vouched_address(&provider.config)
        .unwrap_or_default()
        .to_ascii_lowercase();
    let statement = |start: &str| {
        sql!(
            format!("{start} {OUTDATED}"),
            provider.name,
            identity.issuer,
            identity.subject,
            address
        )
    };
    let outdated = statement("SELECT account_id FROM sso_identities");
    if provider.directory().is_none() && db.fetch_optional::<AccountId>(outdated).await?.is_some() {
        db.execute(statement("UPDATE sso_identities SET email_key = $4"))
            .await?;
    }
    Ok(())
}
