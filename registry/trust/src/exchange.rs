//! Exchanges an ID token for an access token, and revokes that.

use std::time::Duration;

use domain::tokens::{AuthenticateError, TokenSecret};
use domain::{TokenId, Tokens, User};
use platform_db::{Batch, Guard, Page, Slice, sql};
use platform_outbound::Url;
use registry_core::search_text;
use runtime::Timestamp;
use serde_json::Value;
use sha2::{Digest, Sha256};

use crate::TrustModule;
use crate::error::{Result, TrustError};
use crate::rule::{claim, scopes};
use crate::store::{Publisher, select};

const TOKEN_LIFETIME: Duration = Duration::from_secs(3600);
/// The age from which an ID token is refused. Its exchange is remembered for longer.
const MAX_AGE: Duration = Duration::from_secs(24 * 3600);
const CLOCK_SKEW: Duration = Duration::from_secs(60);
const RULES_PER_QUERY: u32 = 500;
/// One message for both causes, so that a forged token does not show which rules exist.
const UNTRUSTED: &str = "no trusted publisher matches its claims, or its issuer has not signed it";
const NOT_COVERED: &str =
    "the trusted publishers that accept it do not cover this package or owner";

/// The access that a client asks for.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Wanted<'a> {
    /// Publishing one npm package.
    Npm(&'a str),
    /// The packages of a named owner.
    Owner(&'a str),
    /// Any packages. PyPI's clients state nothing, so rules for that type come first.
    Any,
}

impl Wanted<'_> {
    /// Returns a rule's rank, the lowest being the best, or `None` if it is of no use.
    fn rank(self, Publisher { owner, rule, .. }: &Publisher) -> Option<(bool, bool)> {
        let is_preferred = match self {
            Self::Npm(name) => {
                let is_covered = rule.publish
                    && scopes(owner, &rule.packages, true)
                        .ok()?
                        .cover_package("npm", owner, name);
                is_covered.then(|| name.starts_with(&format!("@{}/", owner.to_lowercase())))?
            }
            Self::Owner(name) => owner.eq_ignore_ascii_case(name).then_some(true)?,
            Self::Any => rule.packages.iter().any(|it| it.starts_with("pypi")),
        };
        Some((!is_preferred, !rule.publish))
    }
}

fn refused(cause: impl Into<String>) -> TrustError {
    TrustError::Refused(cause.into())
}

impl TrustModule {
    /// Returns the audience of ID tokens for this site. It does not depend on the request, which a client controls.
    pub(crate) fn audience(&self) -> String {
        self.registry.state.base_url().as_str().to_owned()
    }

    fn check_validity(&self, claims: &Value) -> Result<()> {
        let own = self.audience();
        let of_npm = Url::parse(&own)
            .ok()
            .and_then(|it| Some(format!("npm:{}", it.host_str()?)));
        let audiences = claims["aud"]
            .as_array()
            .map_or(std::slice::from_ref(&claims["aud"]), Vec::as_slice);
        if !audiences
            .iter()
            .filter_map(Value::as_str)
            .any(|it| it == own || Some(it) == of_npm.as_deref())
        {
            return Err(refused(format!("its audience must be {own}")));
        }
        let (now, time) = (self.registry.db.now(), |name: &str| {
            claims[name]
                .as_f64()
                .map(|it| Timestamp((it * 1000.0) as u64))
        });
        let is_valid = time("exp") > Some(now)
            && time("nbf").max(time("iat")) <= Some(now.plus(CLOCK_SKEW))
            && time("iat").is_some_and(|it| now.since(it) < MAX_AGE);
        is_valid
            .then_some(())
            .ok_or_else(|| refused("it has expired, or is not valid yet"))
    }

    /// Returns the rules that accept verified claims, the best first. Without any, it fails with the cause.
    async fn candidates(
        &self,
        issuer: &str,
        claims: &Value,
        wanted: Wanted<'_>,
    ) -> Result<Vec<Publisher>> {
        let (mut found, mut cause) = (Vec::new(), None);
        for offset in (0..).step_by(RULES_PER_QUERY as usize) {
            let slice = Slice {
                offset,
                limit: RULES_PER_QUERY,
            };
            let query = select(sql!("p.issuer = $1", issuer));
            let page: Page<Publisher> = self.registry.db.fetch_page(query, slice).await?;
            for publisher in page.items {
                let mismatch = publisher.rule.mismatch(claims).map(str::to_owned);
                match (mismatch, wanted.rank(&publisher).is_some()) {
                    (None, true) => found.push(publisher),
                    (None, false) => cause = cause.or(Some((publisher.id, NOT_COVERED.to_owned()))),
                    (Some(name), true) if publisher.rule.concerns(claims) => {
                        let text =
                            format!("a trusted publisher does not accept its claim {name:?}");
                        cause = Some((publisher.id, text));
                    }
                    (Some(_), _) => {}
                }
            }
            if offset + u64::from(RULES_PER_QUERY) >= page.total {
                break;
            }
        }
        if found.is_empty() {
            let (rule, cause) = cause.unwrap_or((0, UNTRUSTED.to_owned()));
            let subject = claim(claims, "sub").unwrap_or_default();
            tracing::info!(issuer, ?subject, rule, %cause, "an ID token was refused");
            return Err(refused(cause));
        }
        // Anybody can name a repository in a rule, so the owner with the name of its account comes first.
        let account = claim(claims, "repository_owner")
            .or(claim(claims, "namespace_path"))
            .unwrap_or_default();
        let account = account.split('/').next().unwrap_or_default();
        found.sort_by_key(|it| (!it.owner.eq_ignore_ascii_case(account), wanted.rank(it)));
        Ok(found)
    }

    /// Revokes a token that an exchange has issued. Any other text has no effect.
    pub(crate) async fn burn(&self, token: &str) -> Result<()> {
        let Some(secret) = TokenSecret::parse(token) else {
            return Ok(());
        };
        let id = match self.registry.state.forge.tokens.authenticate(&secret).await {
            Ok(found) => found.token.id,
            Err(AuthenticateError::Db(error)) => return Err(error.into()),
            Err(_) => return Ok(()),
        };
        let exchanged = sql!("SELECT id FROM trusted_exchanges WHERE id = $1", id);
        let revoke = self
            .registry
            .db
            .execute(Tokens::revoke_delegated(exchanged));
        platform_db::read_only::exempt(revoke).await?;
        Ok(())
    }

    /// Returns an access token and its expiry.
    pub(crate) async fn exchange(
        &self,
        token: &str,
        wanted: Wanted<'_>,
    ) -> Result<(TokenSecret, Timestamp)> {
        let untrusted = || refused(UNTRUSTED);
        let claims = platform_jwt::unverified_claims(token).map_err(refused)?;
        self.check_validity(&claims)?;
        let issuer = search_text(
            claims["iss"]
                .as_str()
                .unwrap_or_default()
                .trim_end_matches('/'),
        );
        let known = sql!(
            "SELECT id FROM trusted_publishers WHERE issuer = $1 LIMIT 1",
            issuer
        );
        self.registry
            .db
            .fetch_optional::<i64>(known)
            .await?
            .ok_or_else(untrusted)?;
        let claims = platform_jwt::signed_claims(token, &*self.issuers.keys(&issuer).await?)
            .map_err(|_| untrusted())?;
        let (mut rules, mut account) = (Vec::<Publisher>::new(), Err(untrusted()));
        for publisher in self.candidates(&issuer, &claims, wanted).await? {
            // A token has one owner and one level.
            if rules.first().is_some_and(|it| {
                (it.owner_id, it.rule.publish) != (publisher.owner_id, publisher.rule.publish)
            }) {
                continue;
            }
            let creator = self.creator(&publisher).await?;
            rules.extend(creator.is_some().then_some(publisher));
            account = account.or(creator.ok_or_else(|| {
                refused("the user who added the rule no longer administers the packages")
            }));
        }
        self.issue(&account?, rules, (token, &claims), wanted).await
    }

    async fn issue(
        &self,
        creator: &User,
        mut rules: Vec<Publisher>,
        (token, claims): (&str, &Value),
        wanted: Wanted<'_>,
    ) -> Result<(TokenSecret, Timestamp)> {
        let (db, mut batch) = (&self.registry.db, Batch::new());
        let (id, now) = (TokenId(db.new_id()), db.now());
        // npm exchanges one ID token for each package of a workspace.
        let (packages, purpose) = match wanted {
            Wanted::Npm(name) => (vec![format!("npm/{name}")], name.to_lowercase()),
            _ => (
                rules
                    .iter()
                    .flat_map(|it| it.rule.packages.clone())
                    .collect(),
                String::new(),
            ),
        };
        // The signature is left out, because ECDSA has two valid ones for each message.
        let hash = hex::encode(Sha256::digest(format!(
            "{} {purpose}",
            token.rsplit_once('.').unwrap_or_default().0
        )));
        for publisher in &mut rules {
            publisher.rule.pin(claims);
            let update = "UPDATE trusted_publishers SET last_used = $2, rule = $3 WHERE id = $1";
            let insert = "INSERT INTO trusted_exchanges (id, rule_id, hash, expires) VALUES ($1, $2, $3, $4) ON CONFLICT DO NOTHING";
            batch.push(
                sql!(
                    update,
                    publisher.id,
                    now,
                    serde_json::json!(publisher.rule).to_string()
                )
                .guarded(Guard::Rows(1)),
            );
            batch.push(
                sql!(
                    insert,
                    id,
                    publisher.id,
                    hash,
                    now.plus(MAX_AGE + CLOCK_SKEW)
                )
                .guarded(Guard::Rows(1)),
            );
        }
        let (first, expires) = (&rules[0], now.plus(TOKEN_LIFETIME));
        let scopes = scopes(&first.owner, &packages, first.rule.publish)?;
        let (secret, insert) = self.registry.state.forge.tokens.create_delegated(
            id,
            creator.id,
            Some(scopes),
            expires,
        );
        let event = first
            .event("package.exchange_id_token")
            .by(creator)
            .detail("token", id)
            .detail("subject", claim(claims, "sub").unwrap_or_default());
        let sweep = "DELETE FROM trusted_exchanges WHERE expires IN (SELECT expires FROM trusted_exchanges WHERE expires < $1 LIMIT 100)";
        batch.extend([insert, event.statement(db), sql!(sweep, now)]);
        match platform_db::read_only::exempt(db.execute(batch)).await {
            Err(error) if error.failed_guard().is_some() => {
                Err(refused("it has been used before; request a new one"))
            }
            done => Ok(done.map(|_| (secret, expires))?),
        }
    }
}
