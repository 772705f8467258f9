//! The stored reports of recent sign-ins, which show administrators what a provider sent and how it
//! was mapped.
//!
//! There is one row for each identity, and one for each error that came before an identity was known.
//! Anonymous clients can cause the latter, so they have their own limit and a budget of writes.

use std::time::Duration;

use domain::AccountId;
use frontend_core::AppState;
use platform_db::{Db, DbError, sql};
use quick_cache::sync::Cache;
use runtime::Timestamp;
use serde::{Deserialize, Serialize};
use tokio::sync::Mutex;

use crate::accounts;
use crate::config::ProviderConfig;
use crate::error::SsoError;
use crate::identity::{Identity, printable};
use crate::limits::{
    BINDS, FAILURE_REPORTS, FAILURE_WINDOW, IDENTITY_REPORTS, MESSAGE_BYTES, REPORT_INTERVAL,
    REPORT_LIFE, REPORT_RULES, TRACE_TEXT_BYTES,
};
use crate::provider::Provider;
use crate::trace::{Field, Trace};

pub(crate) const ACCEPTED: &str = "accepted";
pub(crate) const REFUSED: &str = "refused";
const FAILED: &str = "failed";

pub(crate) const TEST: &str = "test";
const SIGN_IN: &str = "sign-in";
const FAILURE: &str = "failure";

/// A row of `sso_reports`, without its report.
#[derive(Debug, Deserialize)]
pub(crate) struct Summary {
    pub(crate) fingerprint: String,
    pub(crate) kind: String,
    pub(crate) login: String,
    pub(crate) outcome: String,
    pub(crate) message: String,
    pub(crate) created: Timestamp,
}

#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Report {
    pub(crate) trace: Trace,
    pub(crate) fields: Vec<(Field, String)>,
    /// The rules of the settings, with those that apply to the user first.
    pub(crate) rules: Vec<Rule>,
    pub(crate) omitted_rules: usize,
}

/// A group that the settings name.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Rule {
    pub(crate) group: String,
    pub(crate) effect: Effect,
    /// `None` if the user's groups are unknown.
    pub(crate) is_member: Option<bool>,
}

#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum Effect {
    SignIn,
    Administration,
    Team(String),
}

/// Limits how often a frontend writes one provider's reports.
#[derive(Debug)]
pub(crate) struct WriteLimiter {
    /// For each fingerprint, the hash of what was written and until when it is not written again.
    written: Cache<String, (blake3::Hash, Duration)>,
    /// The end of the current window, and the failures that were written in it.
    failures: Mutex<(Duration, u32)>,
}

impl WriteLimiter {
    pub(crate) fn new() -> Self {
        Self {
            written: Cache::new(BINDS),
            failures: Mutex::default(),
        }
    }

    /// Returns false for a repetition, such as git's use of a directory password every minute.
    fn is_new(&self, fingerprint: &str, content: &str, now: Duration) -> bool {
        let hash = blake3::hash(content.as_bytes());
        let last = self.written.get(fingerprint);
        let is_new = last.is_none_or(|(last, until)| last != hash || until <= now);
        if is_new {
            let entry = (hash, now + REPORT_INTERVAL);
            self.written.insert(fingerprint.to_owned(), entry);
        }
        is_new
    }

    async fn admits_failure(&self, now: Duration) -> bool {
        let mut window = self.failures.lock().await;
        if window.0 <= now {
            *window = (now + FAILURE_WINDOW, 0);
        }
        window.1 = window.1.saturating_add(1);
        window.1 <= FAILURE_REPORTS
    }
}

/// Reports a sign-in. A report that cannot be stored is logged, and does not fail the sign-in.
pub(crate) async fn record_sign_in(
    state: &AppState,
    provider: &Provider,
    identity: &Identity,
    result: Result<String, &SsoError>,
) {
    let summary = summarize(&state.forge.db, SIGN_IN, identity, result);
    let content = format!("{}{identity:?}", summary.message);
    let now = state.runtime.clock.monotonic();
    if provider.reports.is_new(&summary.fingerprint, &content, now) {
        let stored = Box::pin(store_identity(state, provider, identity, &summary)).await;
        log_error(provider, stored);
    }
}

/// Reports what a sign-in would do, and returns the report's fingerprint.
pub(crate) async fn record_test(
    state: &AppState,
    provider: &Provider,
    identity: &Identity,
) -> Result<String, DbError> {
    let summary = match Box::pin(accounts::preview(state, provider, identity)).await {
        Err(SsoError::Db(error)) => return Err(error),
        result => summarize(&state.forge.db, TEST, identity, result.as_ref().cloned()),
    };
    Box::pin(store_identity(state, provider, identity, &summary)).await?;
    Ok(summary.fingerprint)
}

/// Reports an exchange with a provider that gave no identity.
pub(crate) async fn record_failure(state: &AppState, provider: &Provider, error: &SsoError) {
    let (SsoError::Provider(reason) | SsoError::Concealed(reason)) = error else {
        return;
    };
    let (db, now) = (&state.forge.db, state.runtime.clock.monotonic());
    if !provider.reports.admits_failure(now).await {
        return;
    }
    let summary = Summary {
        fingerprint: fingerprint(&[FAILURE, reason]),
        kind: FAILURE.to_owned(),
        login: String::new(),
        outcome: FAILED.to_owned(),
        message: printable(reason, MESSAGE_BYTES),
        created: db.now(),
    };
    let stored = store(db, provider, &summary, None, &Report::default()).await;
    log_error(provider, stored);
}

fn log_error(provider: &Provider, result: Result<(), DbError>) {
    if let Err(error) = result {
        tracing::warn!(provider = provider.name, %error, "cannot store the report of a sign-in");
    }
}

fn fingerprint(parts: &[&str]) -> String {
    blake3::hash(parts.join("\0").as_bytes()).to_hex()[..32].to_owned()
}

fn summarize(
    db: &Db,
    kind: &str,
    identity: &Identity,
    result: Result<String, &SsoError>,
) -> Summary {
    let (outcome, message) = match result {
        Ok(message) => (ACCEPTED, message),
        Err(SsoError::Refused(reason)) => (REFUSED, reason.clone()),
        Err(error) => (FAILED, error.to_string()),
    };
    Summary {
        fingerprint: fingerprint(&[kind, &identity.issuer, &identity.subject]),
        kind: kind.to_owned(),
        login: identity.display_name(),
        outcome: outcome.to_owned(),
        message: printable(&message, MESSAGE_BYTES),
        created: db.now(),
    }
}

async fn store_identity(
    state: &AppState,
    provider: &Provider,
    identity: &Identity,
    summary: &Summary,
) -> Result<(), DbError> {
    let account = match identity.validate() {
        Ok(()) => accounts::linked_account(state, provider, identity).await?,
        Err(_) => None,
    };
    let identity = provider.with_provisioned_groups(identity, account).await?;
    let report = Report::new(&provider.config, &identity);
    store(&state.forge.db, provider, summary, account, &report).await
}

async fn store(
    db: &Db,
    provider: &Provider,
    summary: &Summary,
    account: Option<AccountId>,
    report: &Report,
) -> Result<(), DbError> {
    let limit = match summary.kind.as_str() {
        SIGN_IN => IDENTITY_REPORTS,
        _ => FAILURE_REPORTS,
    };
    let replace = sql!(
        "DELETE FROM sso_reports WHERE created < $1 OR (provider = $2 AND fingerprint = $3)",
        oldest(db),
        provider.name,
        summary.fingerprint,
    );
    let trim = sql!(
        "DELETE FROM sso_reports WHERE provider = $1 AND kind = $2 AND fingerprint NOT IN \
         (SELECT fingerprint FROM sso_reports WHERE provider = $1 AND kind = $2 \
         ORDER BY created DESC, fingerprint LIMIT $3)",
        provider.name,
        summary.kind,
        limit - 1,
    );
    let insert = sql!(
        "INSERT INTO sso_reports \
         (provider, fingerprint, kind, account_id, login, outcome, message, report, created) \
         VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9) ON CONFLICT DO NOTHING",
        provider.name,
        summary.fingerprint,
        summary.kind,
        account,
        summary.login,
        summary.outcome,
        summary.message,
        serde_json::to_string(report).unwrap_or_default(),
        summary.created,
    );
    db.execute(vec![replace, trim, insert]).await.map(drop)
}

/// Returns the time before which reports have expired.
fn oldest(db: &Db) -> Timestamp {
    let life = REPORT_LIFE.as_secs() * 1000;
    Timestamp(db.now().millis().saturating_sub(life))
}

/// Returns a provider's reports, newest first.
pub(crate) async fn list(db: &Db, provider: &Provider) -> Result<Vec<Summary>, DbError> {
    let query = "SELECT fingerprint, kind, login, outcome, message, created FROM sso_reports \
         WHERE provider = $1 AND created >= $2 ORDER BY created DESC, fingerprint LIMIT $3";
    let limit = IDENTITY_REPORTS + 2 * FAILURE_REPORTS;
    let query = sql!(query, provider.name, oldest(db), limit);
    db.fetch_all(query).await
}

pub(crate) async fn load(
    db: &Db,
    provider: &Provider,
    summary: &Summary,
) -> Result<Option<Report>, DbError> {
    let query = "SELECT report FROM sso_reports WHERE provider = $1 AND fingerprint = $2";
    let query = sql!(query, provider.name, summary.fingerprint);
    let text: Option<String> = db.fetch_optional(query).await?;
    Ok(text.and_then(|text| serde_json::from_str(&text).ok()))
}

impl Report {
    fn new(config: &ProviderConfig, identity: &Identity) -> Self {
        let email = match identity.verified_email(config) {
            _ if identity.email.is_empty() => String::new(),
            Some(email) if identity.is_email_verified => format!("{email} (verified)"),
            Some(email) => format!("{email} (verified by trust_email)"),
            None => format!("{} (not verified)", identity.email),
        };
        let groups = match identity.unknown_groups {
            Some(_) => "unknown".to_owned(),
            None => identity.groups.len().to_string(),
        };
        let fields = [
            (Field::Subject, &identity.subject),
            (Field::Login, &identity.login),
            (Field::FullName, &identity.full_name),
            (Field::Email, &email),
            (Field::PrincipalName, &identity.principal_name),
            (Field::Groups, &groups),
        ];
        let mut rules = rules(config, identity);
        rules.sort_by_key(|rule| rule.is_member != Some(true));
        let omitted_rules = rules.len().saturating_sub(REPORT_RULES);
        rules.truncate(REPORT_RULES);
        Self {
            trace: with_advice(config, identity),
            fields: Vec::from(fields.map(|(field, it)| (field, printable(it, TRACE_TEXT_BYTES)))),
            rules,
            omitted_rules,
        }
    }
}

fn rules(config: &ProviderConfig, identity: &Identity) -> Vec<Rule> {
    let required = config.required_groups.iter().map(|it| (it, Effect::SignIn));
    let admins = config.admin_groups.iter();
    let admins = admins.map(|group| (group, Effect::Administration));
    let teams = config.teams.iter().flat_map(|(group, teams)| {
        let teams = teams.iter();
        teams.map(move |team| (group, Effect::Team(team.clone())))
    });
    let is_known = identity.unknown_groups.is_none();
    let rule = |(group, effect): (&String, Effect)| Rule {
        is_member: is_known.then(|| identity.is_in(group)),
        group: group.clone(),
        effect,
    };
    required.chain(admins).chain(teams).map(rule).collect()
}

/// Returns the identity's trace, with notes on what its fields mean under these settings.
fn with_advice(config: &ProviderConfig, identity: &Identity) -> Trace {
    let mut trace = identity.trace.clone();
    if let Some(reason) = &identity.unknown_groups {
        trace.note(&format!("The groups are unknown: {reason}."));
    } else if config.uses_groups() && !trace.sources.contains_key(&Field::Groups) {
        trace.note(
            "The provider sent no groups, so the user is in none. If that is wrong, check \
             groups_attribute, and that the provider sends groups to this application.",
        );
    }
    if identity.is_guest {
        trace.note("The user is a guest, to whom trust_email does not apply.");
    }
    if identity.email.is_empty() {
        trace.note("There is no address. A new account gets the principal name, unverified.");
    } else if identity.verified_email(config).is_none() {
        trace.note(
            "An address that is not verified links to no account, and fails allowed_domains. \
             Let the provider send email_verified or xms_edov, or see trust_email.",
        );
    }
    trace
}
