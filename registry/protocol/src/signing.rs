//! The OpenPGP key with which an owner's indexes are signed. It is created on first use.

use std::io::Read;
use std::sync::Arc;

use domain::Viewer;
use platform_db::{Batch, Failure, Guard, sql};
use platform_openpgp::SigningKey;
use registry_upstream::UpstreamError;
use runtime::Timestamp;

use crate::server::{Fingerprint, Weighed};
use crate::{Context, Error, Result};

/// The kind of the key in `module_secrets`. Deleting the account deletes it.
const SECRET_KIND: &str = "registry_signing_key";

/// The seconds by which a key is backdated, for clients whose clocks are behind.
const CLOCK_SKEW_SECONDS: u64 = 24 * 60 * 60;

/// An owner's signing key. The same input always gives the same signature.
#[derive(Debug)]
pub struct Signer(SigningKey);

impl Weighed for Signer {
    fn bytes(&self) -> usize {
        4096
    }
}

impl Signer {
    /// Returns the armored public key.
    pub fn public_key(&self) -> Result<String> {
        self.0.public_text().map_err(Error::internal)
    }

    /// Returns an armored, detached signature.
    pub fn sign(&self, data: &[u8], time: Timestamp) -> Result<String> {
        self.0.sign(data, time.seconds()).map_err(Error::internal)
    }

    /// Returns a binary, detached signature. It blocks while it reads `data`.
    pub fn sign_binary(&self, data: impl Read, time: Timestamp) -> Result<Vec<u8>> {
        (self.0.sign_binary(data, time.seconds())).map_err(Error::internal)
    }

    /// Returns the key's fingerprint in hexadecimal.
    pub fn fingerprint(&self) -> String {
        self.0.fingerprint()
    }

    /// Returns `text` with a cleartext signature around it.
    pub fn clearsign(&self, text: &str, time: Timestamp) -> Result<String> {
        self.0
            .clearsign(text, time.seconds())
            .map_err(Error::internal)
    }
}

impl Context {
    /// Returns the key of the registry's owner, or a 404 error if the viewer sees nothing of the owner.
    #[boxed::future]
    pub async fn signer(&self) -> Result<Arc<Signer>> {
        let user_id = format!("Package registry of {}", self.site.owner);
        let created = self.now().seconds().saturating_sub(CLOCK_SKEW_SECONDS);
        let generate = move || {
            let key = SigningKey::generate(&user_id, created);
            (key.and_then(|key| key.secret_text())).map_err(Error::internal)
        };
        let parse =
            |text: &str| (SigningKey::from_secret_text(text).map(Signer)).map_err(Error::internal);
        self.owner_key(SECRET_KIND, generate, parse).await
    }

    /// Returns the owner's key of a kind. `generate` returns the secret of a new one.
    pub(crate) async fn owner_key<K: Weighed>(
        &self,
        kind: &'static str,
        generate: impl FnOnce() -> Result<String> + Send + 'static,
        parse: fn(&str) -> Result<K>,
    ) -> Result<Arc<K>> {
        let (registry, name) = (self.registry(), &self.site.owner);
        let owner = match &self.source.named {
            Some(named) => named.owner_id,
            None => {
                let organizations = &registry.state.forge.organizations;
                let found = organizations
                    .follow_namespace_even_hidden(&self.viewer, name)
                    .await?;
                let sees_packages = async |viewer: &Viewer| {
                    let state =
                        registry.catalog_state(viewer, &self.source.owners, self.format.name());
                    state.await.map(|state| state.packages > 0)
                };
                match found {
                    Some(found)
                        if found.is_visible_to(&self.viewer)
                            || sees_packages(&self.viewer).await? =>
                    {
                        found.owner.id
                    }
                    _ => return Err(Error::not_found("owner not found")),
                }
            }
        };
        let load = async { parse(&self.load_secret(kind, owner.0, generate).await?) };
        (self.server.cached(Fingerprint::of((kind, owner)), load)).await
    }

    async fn load_secret(
        &self,
        kind: &'static str,
        owner: i64,
        generate: impl FnOnce() -> Result<String> + Send + 'static,
    ) -> Result<String> {
        let (secrets, db) = (&self.registry().state.forge.secrets, &self.registry().db);
        let stored = secrets.load(kind, owner).await;
        if let Some(text) = stored.map_err(UpstreamError::from)? {
            return Ok(text);
        }
        secrets.check().await.map_err(UpstreamError::from)?;
        let text = self.blocking(generate).await?;
        let absent = "SELECT holder FROM module_secrets WHERE kind = $1 AND holder = $2";
        let mut batch = Batch::from(sql!(absent, kind, owner).guarded(Guard::Rows(0)));
        let store = secrets.store(kind, owner, &text).await;
        batch.push(store.map_err(UpstreamError::from)?);
        // After a conflict, another frontend has stored its key first.
        if let Err(error) = db.execute(batch).await
            && error.failure() != Failure::Conflict
        {
            return Err(error.into());
        }
        let stored = secrets.load(kind, owner).await;
        (stored.map_err(UpstreamError::from)?).ok_or_else(|| Error::not_found("owner not found"))
    }
}
