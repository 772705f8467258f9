//! RS256 signatures for OpenID Connect ID tokens.
//!
//! Each issuer has its own key, which the first frontend that needs it generates for all. It is
//! stored as an encrypted module secret, as PKCS #8 in base64.

use std::fmt::Display;
use std::sync::Arc;

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD as BASE64;
use domain::secrets::SecretError;
use domain::{DbError, Failure, Forge};
use platform_db::{Guard, sql};
use ring::digest::{SHA256, digest};
use ring::rand::SystemRandom;
use ring::rsa::{KeyPair, PublicKeyComponents};
use ring::signature::RSA_PKCS1_SHA256;
use rsa::pkcs8::EncodePrivateKey;
use serde_json::{Value, json};
use tokio::sync::Mutex;

use crate::error::ToFailure;

const KEY_BITS: usize = 2048;

/// Signs the ID tokens of one issuer. Cheap to clone.
#[derive(Clone, Debug)]
pub struct IdTokenSigner {
    /// The kind of the module secret that holds the key.
    kind: &'static str,
    /// Held while the key is generated.
    generation: Arc<Mutex<()>>,
}

/// An error from loading or using a signing key.
#[derive(Debug, thiserror::Error)]
pub enum IdTokenError {
    /// The key could not be stored or decrypted.
    #[error(transparent)]
    Secret(#[from] SecretError),
    /// The database could not be written.
    #[error(transparent)]
    Db(#[from] DbError),
    /// The key is damaged, or the operation failed.
    #[error("cannot use the key of ID tokens: {0}")]
    Key(String),
}

impl ToFailure for IdTokenError {
    fn failure(&self) -> Failure {
        match self {
            Self::Secret(error) => error.failure(),
            Self::Db(error) => error.failure(),
            Self::Key(_) => Failure::Internal,
        }
    }
}

impl IdTokenSigner {
    /// Creates the signer whose key is the module secret of this kind.
    pub fn new(kind: &'static str) -> Self {
        Self {
            kind,
            generation: Arc::default(),
        }
    }

    /// Returns the JSON Web Key Set that verifies the tokens.
    #[boxed::future]
    pub async fn key_set(&self, forge: &Forge) -> Result<Value, IdTokenError> {
        let key = self.key(forge).await?;
        Ok(json!({"keys": [public_key(&key)]}))
    }

    /// Returns a signed JSON Web Token.
    #[boxed::future]
    pub async fn sign(&self, forge: &Forge, claims: &Value) -> Result<String, IdTokenError> {
        let key = self.key(forge).await?;
        let head = json!({"alg": "RS256", "typ": "JWT", "kid": public_key(&key)["kid"]});
        let signed = [&head, claims].map(|part| BASE64.encode(part.to_string()));
        let signed = signed.join(".");
        let mut signature = vec![0; key.public().modulus_len()];
        let random = SystemRandom::new();
        key.sign(
            &RSA_PKCS1_SHA256,
            &random,
            signed.as_bytes(),
            &mut signature,
        )
        .map_err(key_error)?;
        Ok(format!("{signed}.{}", BASE64.encode(signature)))
    }

    async fn key(&self, forge: &Forge) -> Result<KeyPair, IdTokenError> {
        loop {
            if let Some(stored) = forge.secrets.load(self.kind, 0).await? {
                let encoded = BASE64.decode(stored).map_err(key_error)?;
                return KeyPair::from_pkcs8(&encoded).map_err(key_error);
            }
            Box::pin(self.generate(forge)).await?;
        }
    }

    /// Stores a new key, unless another request or frontend is first.
    async fn generate(&self, forge: &Forge) -> Result<(), IdTokenError> {
        let _generation = self.generation.lock().await;
        let (secrets, db) = (&forge.secrets, &forge.db);
        if secrets.load(self.kind, 0).await?.is_some() {
            return Ok(());
        }
        secrets.check().await?;
        let key = runtime::run_blocking(&*db.runtime().tasks, "generate a key", new_key).await;
        let key = key.map_err(key_error)??;
        let store = secrets.store(self.kind, 0, &key).await?;
        let is_first = "SELECT holder FROM module_secrets WHERE kind = $1";
        let is_first = sql!(is_first, self.kind).guarded(Guard::Rows(0));
        match db.execute(vec![is_first, store]).await {
            Err(error) if error.failed_guard().is_none() => Err(error.into()),
            _ => Ok(()),
        }
    }
}

fn new_key() -> Result<String, IdTokenError> {
    let key = rsa::PrivateKey::new(&mut rand::rng(), KEY_BITS).map_err(key_error)?;
    let encoded = key.to_pkcs8_der().map_err(key_error)?;
    Ok(BASE64.encode(encoded.as_bytes()))
}

/// Returns a JSON Web Key whose id is its thumbprint (RFC 7638).
fn public_key(key: &KeyPair) -> Value {
    let PublicKeyComponents::<Vec<u8>> { n, e } = key.public().into();
    let (n, e) = (BASE64.encode(n), BASE64.encode(e));
    let canonical = format!(r#"{{"e":"{e}","kty":"RSA","n":"{n}"}}"#);
    let id = BASE64.encode(digest(&SHA256, canonical.as_bytes()));
    json!({"kty": "RSA", "alg": "RS256", "use": "sig", "kid": id, "n": n, "e": e})
}

fn key_error(error: impl Display) -> IdTokenError {
    IdTokenError::Key(error.to_string())
}
