//! Finding, creating, linking and unlinking the account of an identity.

use domain::accounts::{CreateUserError, NewUser, check_email};
use domain::audit::Event;
use domain::limits::{FULL_NAME, USER_NAME};
use domain::{AccountId, User};
use frontend_core::AppState;
use platform_db::{DbError, Guard, ReadPoint, Statement, sql};

use crate::error::SsoError;
use crate::identity::{Denial, Identity, printable};
use crate::limits::NAME_SUFFIXES;
use crate::linking::History;
use crate::linking::sign_in::{self, Match, claimant};
use crate::provider::Provider;
use crate::{grants, leavers, reports};

const HAS_OTHER_IDENTITY: &str =
    "the account is linked to another identity of this provider; ask an administrator";

/// Returns the account that an identity signs in to, with the rights of its groups applied.
pub(crate) async fn resolve(
    state: &AppState,
    provider: &Provider,
    identity: &Identity,
) -> Result<User, SsoError> {
    let result = Box::pin(admit(state, provider, identity)).await;
    let signed_in = |user: &User| format!("Signed in to the account {}.", user.name);
    let outcome = result.as_ref().map(signed_in);
    Box::pin(reports::record_sign_in(state, provider, identity, outcome)).await;
    if let Err(SsoError::Refused(reason)) = &result {
        let event = Event::new("user.sign_in_failed", identity.display_name());
        let event = event.detail("provider", &provider.name);
        let event = event.detail("reason", reason);
        event.record(&state.forge.db).await?;
    }
    result
}

/// Returns what a sign-in would do, and changes nothing.
pub(crate) async fn preview(
    state: &AppState,
    provider: &Provider,
    identity: &Identity,
) -> Result<String, SsoError> {
    let candidate = Candidate::find(state, provider, identity).await?;
    if let Some(denial) = candidate.denial(state, provider).await? {
        return Err(denial.into());
    }
    if let Some(user) = candidate.linked {
        return Ok(format!("Would sign in to the account {}.", user.name));
    }
    if let Some(user) = candidate.matching {
        return Ok(format!("Would be linked to the account {}.", user.name));
    }
    if let Some(reason) = candidate.closest.and_then(Match::refusal) {
        return Err(SsoError::Refused(reason));
    }
    let email = new_address(provider, identity)?;
    check_email(email).map_err(|error| SsoError::Refused(error.to_string()))?;
    if state
        .forge
        .accounts
        .by_verified_email(email)
        .await?
        .is_some()
    {
        return Err(SsoError::Refused(address_taken(provider, email)));
    }
    let name = name_stem(&identity.display_name());
    Ok(format!(
        "Would get a new account, named {name} if that is free."
    ))
}

/// An identity with its provisioned groups, and the account that it leads to.
struct Candidate {
    identity: Identity,
    linked: Option<User>,
    /// The account that a first sign-in links to.
    matching: Option<User>,
    /// The evidence for that account, or else for one that an administrator could link.
    closest: Option<Match>,
}

impl Candidate {
    async fn find(
        state: &AppState,
        provider: &Provider,
        identity: &Identity,
    ) -> Result<Self, SsoError> {
        identity.validate()?;
        let linked = match linked_account(state, provider, identity).await? {
            Some(account) => Some(active_user(state, account).await?),
            None => None,
        };
        let closest = match linked {
            Some(_) => None,
            None => Box::pin(sign_in::find(state, provider, identity)).await?,
        };
        let matching = match closest.filter(|it| it.doubt.is_none()) {
            Some(found) => Some(active_user(state, found.account).await?),
            None => None,
        };
        let account = linked.as_ref().or(matching.as_ref()).map(|user| user.id);
        Ok(Self {
            identity: provider.with_provisioned_groups(identity, account).await?,
            linked,
            matching,
            closest,
        })
    }

    /// Lets an administrator decide about the closest account of a refused identity.
    async fn request_link(&self, state: &AppState, provider: &Provider) -> Result<(), DbError> {
        let Some(Match {
            account,
            doubt: Some(reason),
            ..
        }) = self.closest
        else {
            return Ok(());
        };
        claimant(provider, &self.identity)
            .request_link(&state.forge.db, account, reason)
            .await
    }

    /// Checks the settings. Rights from groups are not used while those groups cannot be confirmed.
    async fn denial(
        &self,
        state: &AppState,
        provider: &Provider,
    ) -> Result<Option<Denial>, DbError> {
        let (config, identity) = (&provider.config, &self.identity);
        if let Err(denial) = identity.check_admission(config) {
            return Ok(Some(denial));
        }
        let user = self.linked.as_ref().or(self.matching.as_ref());
        let Some((reason, user)) = identity.missing_groups(config).zip(user) else {
            return Ok(None);
        };
        let has_rights = grants::has_any(state, &provider.name, user).await?;
        Ok(has_rights.then(|| Denial::undecided(reason)))
    }
}

async fn admit(
    state: &AppState,
    provider: &Provider,
    identity: &Identity,
) -> Result<User, SsoError> {
    Box::pin(leavers::restore_at_sign_in(state, provider, identity)).await?;
    let candidate = Candidate::find(state, provider, identity).await?;
    if let Some(denial) = candidate.denial(state, provider).await? {
        if let (Denial::Excluded(_), Some(user)) = (&denial, &candidate.linked) {
            Box::pin(leavers::exclude_at_sign_in(state, provider, user)).await?;
        }
        // The groups of a provisioned account may admit the user once it is linked.
        if candidate
            .closest
            .is_some_and(|it| it.evidence.has_id || it.evidence.has_login)
        {
            candidate.request_link(state, provider).await?;
        }
        return Err(denial.into());
    }
    let identity = &candidate.identity;
    let user = match candidate.linked.clone() {
        Some(user) => user,
        None => match first_sign_in(state, provider, &candidate).await {
            Ok(user) => user,
            // A concurrent sign-in of the same user may have won.
            Err(error) => match linked_account(state, provider, identity).await? {
                Some(account) => active_user(state, account).await?,
                None => {
                    candidate.request_link(state, provider).await?;
                    return Err(error);
                }
            },
        },
    };
    sign_in::remember_address(&state.forge.db, provider, identity).await?;
    grants::apply(state, provider, identity, &user).await?;
    if user.must_change_password {
        state
            .forge
            .accounts
            .remove_temporary_password(&user)
            .await?;
    }
    active_user(state, user.id).await
}

pub(crate) async fn linked_account(
    state: &AppState,
    provider: &Provider,
    identity: &Identity,
) -> Result<Option<AccountId>, DbError> {
    let query = sql!(
        "SELECT account_id FROM sso_identities WHERE provider = $1 AND issuer = $2 AND subject = $3",
        provider.name,
        identity.issuer,
        identity.subject,
    );
    state.forge.db.fetch_optional(query).await
}

pub(crate) async fn active_user(state: &AppState, account: AccountId) -> Result<User, SsoError> {
    let user = state.forge.accounts.by_id(account, ReadPoint::Linearizable);
    let disabled = || SsoError::Refused("your account is disabled; ask an administrator".into());
    user.await?.ok_or_else(disabled)
}

/// Links an identity to its matching account, or creates one.
async fn first_sign_in(
    state: &AppState,
    provider: &Provider,
    candidate: &Candidate,
) -> Result<User, SsoError> {
    let (identity, closest) = (&candidate.identity, candidate.closest);
    if let Some(reason) = closest.and_then(Match::refusal) {
        return Err(SsoError::Refused(reason));
    }
    let Some(user) = &candidate.matching else {
        return create(state, provider, identity).await;
    };
    if closest.is_some_and(|it| it.evidence.history == History::OtherId) {
        // An administrator has confirmed that the person has a new id.
        let former =
            "DELETE FROM sso_identities WHERE account_id = $1 AND provider = $2 AND issuer = $3";
        let mut batch = vec![sql!(former, user.id, provider.name, identity.issuer)];
        batch.extend(link_statements(state, provider, identity, user));
        state.forge.db.execute(batch).await?;
    } else {
        link(state, provider, identity, user).await?;
    }
    Ok(user.clone())
}

/// Returns the address of an identity's new account, if it may get one.
fn new_address<'a>(provider: &Provider, identity: &'a Identity) -> Result<&'a str, SsoError> {
    if !provider.config.creates_accounts() {
        return Err(SsoError::Refused(format!(
            "no account is linked to this identity. {}",
            link_advice(provider)
        )));
    }
    if identity.email.is_empty() && check_email(&identity.principal_name).is_err() {
        let reason = "the provider sent no email address, which a new account needs";
        return Err(SsoError::Refused(reason.to_owned()));
    }
    Ok(identity.address())
}

fn address_taken(provider: &Provider, email: &str) -> String {
    format!("another account uses {email}. {}", link_advice(provider))
}

fn link_advice(provider: &Provider) -> &'static str {
    match provider.directory() {
        Some(_) => "Ask an administrator",
        None => {
            "If you have an account here, sign in to it and link the identity in its settings, or ask an administrator"
        }
    }
}

async fn create(
    state: &AppState,
    provider: &Provider,
    identity: &Identity,
) -> Result<User, SsoError> {
    let email = new_address(provider, identity)?;
    let stem = name_stem(&identity.display_name());
    let full_name = printable(&identity.full_name, FULL_NAME);
    for name in account_names(&stem) {
        let new = NewUser {
            name: &name,
            email,
            full_name: &full_name,
            is_email_unverified: identity.verified_email(&provider.config).is_none(),
            ..NewUser::default()
        };
        let link = |user: &User| link_statements(state, provider, identity, user);
        let reason = match state.forge.accounts.create_external(new, link).await {
            Ok(user) => return Ok(user),
            Err(CreateUserError::Name(_) | CreateUserError::NameTaken(_)) => continue,
            Err(CreateUserError::Db(error)) => return Err(error.into()),
            Err(CreateUserError::EmailTaken(email)) => address_taken(provider, &email),
            Err(error) => error.to_string(),
        };
        return Err(SsoError::Refused(reason));
    }
    let reason = format!("no user name like {stem} is free; ask an administrator");
    Err(SsoError::Refused(reason))
}

/// Returns the names to try, in order, for the account of a login or an address.
pub fn account_names(login: &str) -> Vec<String> {
    let stem = name_stem(login);
    let numbered = (2..=NAME_SUFFIXES).map(|number| format!("{stem}-{number}"));
    std::iter::once(stem.clone()).chain(numbered).collect()
}

/// Turns a login, `DOMAIN\login` or an address into a valid user name that has room for a number.
fn name_stem(login: &str) -> String {
    let login = login.rsplit('\\').next().unwrap_or_default();
    let local = login.split('@').next().unwrap_or_default();
    let mut name = String::new();
    for c in local.chars().take(USER_NAME - 3) {
        if c.is_ascii_alphanumeric() {
            name.push(c);
        } else if name.ends_with(|last: char| last.is_ascii_alphanumeric()) {
            name.push(if "._".contains(c) { c } else { '-' });
        }
    }
    match name.trim_end_matches(['-', '_', '.']) {
        "" => "user".to_owned(),
        name => name.to_owned(),
    }
}

/// Links an identity to an account, unless either is linked to another.
pub(crate) async fn link(
    state: &AppState,
    provider: &Provider,
    identity: &Identity,
    user: &User,
) -> Result<(), SsoError> {
    let statements = link_statements(state, provider, identity, user);
    let Err(error) = state.forge.db.execute(statements).await else {
        return Ok(());
    };
    if error.failed_guard().is_none() {
        return Err(error.into());
    }
    let reason = match linked_account(state, provider, identity).await? {
        Some(account) if account == user.id => return Ok(()),
        Some(_) => "this identity is linked to another account",
        // Addresses are given to new people, who must not inherit the account.
        None => HAS_OTHER_IDENTITY,
    };
    Err(SsoError::Refused(reason.to_owned()))
}

fn link_statements(
    state: &AppState,
    provider: &Provider,
    identity: &Identity,
    user: &User,
) -> Vec<Statement> {
    let (db, login) = (&state.forge.db, identity.display_name());
    let insert = sql!(
        "INSERT INTO sso_identities (provider, issuer, subject, account_id, login, created) \
         VALUES ($1, $2, $3, $4, $5, $6) ON CONFLICT DO NOTHING",
        provider.name,
        identity.issuer,
        identity.subject,
        user.id,
        login,
        db.now(),
    );
    let event = Event::new("identity.link", &user.name).owner(user.id);
    let event = event.by(user).detail("provider", &provider.name);
    let event = event.detail("login", login).statement(db);
    vec![
        insert.guarded(Guard::Rows(1)),
        event,
        claimant(provider, identity).close_requests(),
    ]
}

/// Removes an account's identity at a provider, and the rights that its groups gave. Returns whether
/// there was one.
pub(crate) async fn unlink(state: &AppState, provider: &str, user: &User) -> Result<bool, DbError> {
    grants::revoke_all(state, provider, user).await?;
    let remember = "INSERT INTO sso_unlinked (account_id, provider, subject) \
         SELECT account_id, provider, subject FROM sso_identities \
         WHERE account_id = $1 AND provider = $2 ON CONFLICT DO NOTHING";
    let remember = sql!(remember, user.id, provider);
    let delete = "DELETE FROM sso_identities WHERE account_id = $1 AND provider = $2";
    let delete = sql!(delete, user.id, provider).guarded(Guard::AtLeast(1));
    let event = Event::new("identity.unlink", &user.name).owner(user.id);
    let event = event.detail("provider", provider);
    let db = &state.forge.db;
    match db
        .execute(vec![remember, delete, event.statement(db)])
        .await
    {
        Err(error) if error.failed_guard().is_some() => Ok(false),
        result => result.map(|_| true),
    }
}
