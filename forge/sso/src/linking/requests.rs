//! Refused links, and administrators' decisions about them.

use std::time::Duration;

use domain::AccountId;
use domain::audit::Event;
use frontend_core::api::ApiError;
use platform_db::{Db, DbError, Guard, Page, Slice, Statement, sql, text_enum};
use serde::{Deserialize, Serialize};
use serde_json::json;
use utoipa::ToSchema;

use super::{Claimant, LinkSource};
use crate::identity::printable;
use crate::limits::IDENTIFIER_BYTES;

/// How long a request waits, and how long a decision holds.
const LIFETIME: Duration = Duration::from_secs(30 * 24 * 60 * 60);

/// The most pending requests of one provider and source. The oldest ones give way.
const PENDING_REQUESTS: u32 = 1000;

const SELECT: &str = "SELECT r.id, r.provider, r.source, r.subject, r.login, r.email, r.reason, r.state, \
     r.account_id, u.name AS account, u.email AS account_email \
     FROM sso_link_requests r JOIN users u ON u.id = r.account_id WHERE r.expires > $1";

text_enum! {
    /// The state of a request.
    pub(crate) enum LinkState {
        /// Nobody has decided.
        Pending = "pending",
        /// The account is the person's.
        Approved = "approved",
        /// The account is somebody else's.
        Rejected = "rejected",
    }
}

/// A refused link between a provider's user and an account.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
pub(crate) struct SsoLinkRequest {
    pub(crate) id: i64,
    pub(crate) provider: String,
    /// `sign_in` or `scim`.
    #[schema(value_type = String)]
    pub(crate) source: LinkSource,
    /// The user's id at the provider.
    pub(crate) subject: String,
    pub(crate) login: String,
    /// The address that the provider sent, which may be unverified.
    pub(crate) email: String,
    /// Why the link was refused.
    pub(crate) reason: String,
    /// `pending`, `approved` or `rejected`.
    #[schema(value_type = String)]
    pub(crate) state: LinkState,
    pub(crate) account_id: i64,
    /// The account's name.
    pub(crate) account: String,
    pub(crate) account_email: String,
}

impl Claimant<'_> {
    /// A decision holds only for exactly the person whom the administrator saw.
    fn fingerprint(&self) -> String {
        let parts = json!([
            self.provider,
            self.source,
            self.issuer,
            self.id,
            self.login,
            self.email
        ]);
        blake3::hash(parts.to_string().as_bytes()).to_string()
    }

    pub(super) async fn state(
        &self,
        db: &Db,
        account: AccountId,
    ) -> Result<Option<LinkState>, DbError> {
        let query = "SELECT state, id FROM sso_link_requests WHERE fingerprint = $1 AND account_id = $2 AND expires > $3";
        let found: Option<(LinkState, i64)> = db
            .fetch_optional(sql!(query, self.fingerprint(), account, db.now()))
            .await?;
        Ok(found.map(|(state, _)| state))
    }

    /// Lists a refused link for administrators, unless it is listed already.
    #[boxed::future]
    pub async fn request_link(
        &self,
        db: &Db,
        account: AccountId,
        reason: &str,
    ) -> Result<(), DbError> {
        if self.state(db, account).await?.is_some() {
            return Ok(());
        }
        let expired = sql!(
            "DELETE FROM sso_link_requests WHERE expires <= $1",
            db.now()
        );
        let oldest = sql!(
            "DELETE FROM sso_link_requests WHERE id IN (SELECT id FROM sso_link_requests \
             WHERE provider = $1 AND source = $2 AND state = 'pending' ORDER BY expires DESC, id LIMIT $3 OFFSET $3)",
            self.provider,
            self.source,
            PENDING_REQUESTS,
        );
        let [id, login, email] =
            [self.id, self.login, self.email].map(|text| printable(text, IDENTIFIER_BYTES));
        let insert = sql!(
            "INSERT INTO sso_link_requests (id, fingerprint, account_id, provider, source, subject, login, email, \
             reason, state, expires) VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9, 'pending', $10) ON CONFLICT DO NOTHING",
            db.new_id(),
            self.fingerprint(),
            account,
            self.provider,
            self.source,
            id,
            login,
            email,
            reason,
            db.now().plus(LIFETIME),
        );
        db.execute(vec![expired, insert, oldest]).await.map(drop)
    }

    /// Returns the statement that removes the claimant's requests. It belongs in the batch that gives them an
    /// account, so that an approval is used once.
    pub fn close_requests(&self) -> Statement {
        sql!(
            "DELETE FROM sso_link_requests WHERE fingerprint = $1",
            self.fingerprint()
        )
    }
}

/// Lists the requests, the pending ones first.
pub(crate) async fn list(db: &Db, slice: Slice) -> Result<Page<SsoLinkRequest>, DbError> {
    let query = format!(
        "{SELECT} ORDER BY CASE r.state WHEN 'pending' THEN 0 ELSE 1 END, r.expires DESC, r.id"
    );
    db.fetch_page(sql!(query, db.now()), slice).await
}

/// Stores an administrator's decision, `approved` or `rejected`.
pub(crate) async fn decide(db: &Db, id: i64, state: &str) -> Result<SsoLinkRequest, ApiError> {
    let (state, action) = match state.trim().to_ascii_lowercase().as_str() {
        "approved" => (LinkState::Approved, "identity.approve_link"),
        "rejected" => (LinkState::Rejected, "identity.reject_link"),
        _ => {
            return Err(ApiError::invalid(
                "invalid field `state`: use approved or rejected",
            ));
        }
    };
    let query = sql!(format!("{SELECT} AND r.id = $2"), db.now(), id);
    let request: SsoLinkRequest = db
        .fetch_optional(query)
        .await?
        .ok_or_else(ApiError::not_found)?;
    let update = "UPDATE sso_link_requests SET state = $2, expires = $3 WHERE id = $1";
    let update = sql!(update, id, state, db.now().plus(LIFETIME)).guarded(Guard::Rows(1));
    let event = Event::new(action, &request.account)
        .owner(AccountId(request.account_id))
        .detail("provider", &request.provider)
        .detail("subject", &request.subject)
        .detail("login", &request.login)
        .detail("reason", &request.reason);
    match db.execute(vec![update, event.statement(db)]).await {
        Ok(_) => Ok(SsoLinkRequest { state, ..request }),
        Err(error) if error.failed_guard().is_some() => Err(ApiError::not_found()),
        Err(error) => Err(error.into()),
    }
}
