//! Device codes (RFC 8628). Approving one replaces it by an authorization, which the device redeems.

use domain::User;
use domain::audit::Event;
use frontend_core::request::Peer;
use http::StatusCode;
use platform_db::{DbError, Guard, SqlBuilder, Statement, sql};
use runtime::{Random, Timestamp};
use serde::Deserialize;

use crate::client::Client;
use crate::error::ProtocolError;
use crate::limits::{DEVICE_CODE_LIFE, PENDING_DEVICE_CODES};
use crate::parameters::Parameters;
use crate::rate_limit::Attempt;
use crate::scope::Scope;
use crate::{OauthModule, secret};

pub(crate) const GRANT_TYPE: &str = "urn:ietf:params:oauth:grant-type:device_code";

/// The letters of a user code. Without vowels, they form no words.
const ALPHABET: &[u8; 20] = b"BCDFGHJKLMNPQRSTVWXZ";

/// A device's request that nobody has approved.
#[derive(Debug, Deserialize)]
pub(crate) struct DeviceRequest {
    pub(crate) id: i64,
    pub(crate) client_id: String,
    pub(crate) scope: Scope,
    code_hash: String,
    /// The IP address of the device.
    pub(crate) address: String,
    pub(crate) is_denied: bool,
    pub(crate) created: Timestamp,
    pub(crate) expires: Timestamp,
}

pub(crate) struct DeviceCodes {
    pub(crate) device_code: String,
    pub(crate) user_code: String,
}

/// Returns what is stored of a device code. The prefix keeps it apart from authorization codes.
pub(crate) fn code_hash(device_code: &str) -> String {
    format!("device:{}", secret::hash(device_code))
}

/// Returns what is stored of a user code, ignoring case and punctuation.
fn user_code_hash(typed: &str) -> String {
    let letters: String = typed.chars().filter(char::is_ascii_alphanumeric).collect();
    secret::hash(&letters.to_ascii_uppercase())
}

fn new_user_code(random: &dyn Random) -> String {
    let letter = || {
        let index = usize::try_from(random.below(ALPHABET.len() as u64));
        char::from(ALPHABET[index.unwrap_or_default()])
    };
    let half = || String::from_iter(std::iter::repeat_with(letter).take(4));
    format!("{}-{}", half(), half())
}

impl OauthModule {
    pub(crate) async fn new_device_request(
        &self,
        client: &Client,
        scope: &Scope,
        peer: Peer,
    ) -> Result<DeviceCodes, ProtocolError> {
        let too_many = || ProtocolError {
            status: StatusCode::TOO_MANY_REQUESTS,
            ..ProtocolError::new(
                "slow_down",
                "too many device codes were requested; try again later",
            )
        };
        if !self.allows(Attempt::NewCode(peer.network())) {
            return Err(too_many());
        }
        let (now, random) = (self.db.now(), &*self.state.runtime.random);
        let (device_code, user_code) = (secret::generate(random), new_user_code(random));
        let is_full = "SELECT expires FROM oauth_device_codes WHERE expires > $1 ORDER BY expires LIMIT 1 OFFSET $2";
        let insert = sql!(
            "INSERT INTO oauth_device_codes (id, client_id, scope, code_hash, user_code_hash, address, \
             is_denied, created, expires) VALUES ($1, $2, $3, $4, $5, $6, 0, $7, $8) ON CONFLICT DO NOTHING",
            self.db.new_id(),
            client.id,
            scope.to_string(),
            code_hash(&device_code),
            user_code_hash(&user_code),
            peer.0.to_canonical().to_string(),
            now,
            now.plus(DEVICE_CODE_LIFE),
        );
        let batch = vec![
            sql!(is_full, now, PENDING_DEVICE_CODES - 1).guarded(Guard::Rows(0)),
            insert.guarded(Guard::Rows(1)),
        ];
        match self.db.execute(batch).await {
            Ok(_) => Ok(DeviceCodes {
                device_code,
                user_code,
            }),
            Err(error) if error.failed_guard().is_some() => Err(too_many()),
            Err(error) => Err(error.into()),
        }
    }

    /// Returns the request of a device code, even an expired or denied one.
    pub(crate) async fn device_request(
        &self,
        client: &Client,
        device_code: &str,
    ) -> Result<Option<DeviceRequest>, DbError> {
        let condition = "code_hash = $1 AND client_id = $2";
        self.find_device_request(sql!(condition, code_hash(device_code), client.id))
            .await
    }

    pub(crate) async fn pending_device_request(
        &self,
        user_code: &str,
    ) -> Result<Option<DeviceRequest>, DbError> {
        let condition = "user_code_hash = $1 AND is_denied = 0 AND expires > $2";
        self.find_device_request(sql!(condition, user_code_hash(user_code), self.db.now()))
            .await
    }

    async fn find_device_request(
        &self,
        condition: Statement,
    ) -> Result<Option<DeviceRequest>, DbError> {
        let mut query = SqlBuilder::new(sql!(
            "SELECT id, client_id, scope, code_hash, address, is_denied, created, expires \
             FROM oauth_device_codes WHERE"
        ));
        self.db.fetch_optional(query.push(condition).build()).await
    }

    /// Returns the statements that approve a request. They fail if it was decided meanwhile.
    pub(crate) fn approve_device(
        &self,
        user: &User,
        signed_in: Timestamp,
        client: &Client,
        request: &DeviceRequest,
    ) -> Vec<Statement> {
        let (scope, none) = (&request.scope, Parameters::default());
        let mut batch =
            self.new_authorization(user, signed_in, client, &none, scope, &request.code_hash);
        let delete = "DELETE FROM oauth_device_codes WHERE id = $1 AND is_denied = 0";
        batch.insert(0, sql!(delete, request.id).guarded(Guard::Rows(1)));
        batch.extend(self.new_grant(user, client, scope));
        batch.push(
            request
                .event("oauth_device.approve", user, client)
                .statement(&self.db),
        );
        batch
    }

    /// Returns the statements that deny a request. They fail if it was decided meanwhile.
    pub(crate) fn deny_device(
        &self,
        user: &User,
        client: &Client,
        request: &DeviceRequest,
    ) -> Vec<Statement> {
        let update = "UPDATE oauth_device_codes SET is_denied = 1 WHERE id = $1 AND is_denied = 0";
        vec![
            sql!(update, request.id).guarded(Guard::Rows(1)),
            request
                .event("oauth_device.deny", user, client)
                .statement(&self.db),
        ]
    }
}

impl DeviceRequest {
    fn event(&self, action: &'static str, user: &User, client: &Client) -> Event {
        Event::new(action, &client.name)
            .owner(user.id)
            .detail("client_id", &client.id)
            .detail("device_address", &self.address)
    }
}
