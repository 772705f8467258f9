//! Storing and rotating an owner's signing keys.
//!
//! A rotation adds a next key, which clients can install while the current one still signs. Finishing
//! it replaces the current key. Parsed keys are cached by their stored form, so every frontend follows
//! at its next request.

use std::sync::Arc;

use domain::AccountId;
use domain::audit::Event;
use domain::secrets::Secrets;
use frontend_core::permission::Administer;
use platform_db::{Batch, Failure, Guard, Statement, sql, text_enum};
use registry_core::OwnerAccess;
use registry_upstream::UpstreamError;

use crate::server::{Fingerprint, Weighed};
use crate::{Context, Error, PackageServer, Result, RsaSigner, Signer};

text_enum! {
    /// One of the two keys that an owner can have.
    pub enum KeyKind {
        /// The key of a [`Signer`].
        OpenPgp = "openpgp",
        /// The key of an [`RsaSigner`].
        Rsa = "rsa",
    }
}

text_enum! {
    /// A step of a key's rotation.
    pub enum RotationStep {
        /// Creates the next key.
        Start = "start",
        /// Replaces the current key with the next one.
        Finish = "finish",
        /// Deletes the next key.
        Cancel = "cancel",
    }
}

/// The public part of a key.
#[derive(Debug)]
pub struct PublicKey {
    /// Its fingerprint in hexadecimal.
    pub fingerprint: String,
    /// The key, armored or in PEM.
    pub text: String,
}

impl KeyKind {
    /// All kinds.
    pub const ALL: [Self; 2] = [Self::OpenPgp, Self::Rsa];

    /// Returns the kinds in `module_secrets` of the current and the next key. Deleting the account
    /// deletes them.
    fn slots(self) -> [&'static str; 2] {
        match self {
            Self::OpenPgp => ["registry_signing_key", "registry_signing_key_next"],
            Self::Rsa => ["registry_rsa_key", "registry_rsa_key_next"],
        }
    }

    fn public_key(self, secret: &str) -> Result<PublicKey> {
        let (fingerprint, text) = match self {
            Self::OpenPgp => {
                let signer = Signer::parse(secret, None)?;
                (signer.fingerprint(), signer.public_key()?)
            }
            Self::Rsa => {
                let signer = RsaSigner::parse(secret, None)?;
                (signer.fingerprint(), signer.public_key())
            }
        };
        Ok(PublicKey { fingerprint, text })
    }
}

/// An owner's keys of one kind as they were read.
#[derive(Hash)]
struct StoredKeys {
    owner: AccountId,
    kind: KeyKind,
    /// The encrypted current and next key.
    encrypted: [Option<String>; 2],
}

impl StoredKeys {
    /// Returns a batch that fails if the keys have changed.
    fn guarded_batch(&self) -> Batch {
        let row = "SELECT holder FROM module_secrets WHERE kind = $1 AND holder = $2";
        let slots = self.kind.slots().into_iter().zip(&self.encrypted);
        let guards = slots.map(|(slot, encrypted)| match encrypted {
            Some(text) => sql!(format!("{row} AND encrypted = $3"), slot, self.owner, text)
                .guarded(Guard::Rows(1)),
            None => sql!(row, slot, self.owner).guarded(Guard::Rows(0)),
        });
        Batch::from(Vec::from_iter(guards))
    }
}

impl PackageServer {
    /// Returns an owner's current key, unless none was needed yet, and the next one during a rotation.
    #[boxed::future]
    pub async fn public_keys(
        &self,
        access: &OwnerAccess<Administer>,
        kind: KeyKind,
    ) -> Result<(Option<PublicKey>, Option<PublicKey>)> {
        let stored = self.stored_keys(access.owner().id, kind).await?;
        let secrets = self.decrypt_keys(&stored).await?;
        let [current, next] = secrets.map(|secret| secret.map(|it| kind.public_key(&it)));
        Ok((current.transpose()?, next.transpose()?))
    }

    /// Starts, finishes or cancels the rotation of a key.
    #[boxed::future]
    pub async fn rotate_key(
        &self,
        access: &OwnerAccess<Administer>,
        kind: KeyKind,
        step: RotationStep,
    ) -> Result<()> {
        let (owner, [current_slot, next_slot]) = (access.owner(), kind.slots());
        let stored = self.stored_keys(owner.id, kind).await?;
        let [Some(current), next] = self.decrypt_keys(&stored).await? else {
            return Err(Error::conflict(
                "there is no such key yet; it is created when it is first needed",
            ));
        };
        let mut batch = stored.guarded_batch();
        let (action, next) = match (step, next) {
            (RotationStep::Start, None) => {
                let next = self.generate_key(kind, &owner.name).await?;
                batch.push(self.store_key(next_slot, owner.id, &next).await?);
                ("package_key.start_rotation", next)
            }
            (RotationStep::Start, Some(_)) => {
                return Err(Error::conflict(
                    "the key is already being rotated; finish or cancel that first",
                ));
            }
            (_, None) => return Err(Error::conflict("the key is not being rotated")),
            (RotationStep::Finish, Some(next)) => {
                batch.push(self.store_key(current_slot, owner.id, &next).await?);
                batch.push(Secrets::delete(next_slot, owner.id.0));
                ("package_key.finish_rotation", next)
            }
            (RotationStep::Cancel, Some(next)) => {
                batch.push(Secrets::delete(next_slot, owner.id.0));
                ("package_key.cancel_rotation", next)
            }
        };
        let event = Event::new(action, &owner.name)
            .owner(owner.id)
            .detail("kind", kind.as_str())
            .detail("old", kind.public_key(&current)?.fingerprint)
            .detail("new", kind.public_key(&next)?.fingerprint);
        batch.push(event.statement(&self.registry.db));
        match self.write_keys(batch).await? {
            true => Ok(()),
            false => Err(Error::conflict("another request has changed the key")),
        }
    }

    async fn stored_keys(&self, owner: AccountId, kind: KeyKind) -> Result<StoredKeys> {
        let select =
            "SELECT kind, encrypted FROM module_secrets WHERE kind IN ($1, $2) AND holder = $3";
        let [current, next] = kind.slots();
        let query = sql!(select, current, next, owner);
        let rows: Vec<(String, String)> = self.registry.db.fetch_all(query).await?;
        let find = |slot: &str| Some(rows.iter().find(|row| row.0 == slot)?.1.clone());
        Ok(StoredKeys {
            owner,
            kind,
            encrypted: [find(current), find(next)],
        })
    }

    async fn decrypt_keys(&self, stored: &StoredKeys) -> Result<[Option<String>; 2]> {
        let (secrets, mut keys) = (&self.registry.state.forge.secrets, [None, None]);
        for (at, key) in keys.iter_mut().enumerate() {
            if stored.encrypted[at].is_some() {
                let loaded = secrets.load(stored.kind.slots()[at], stored.owner.0).await;
                *key = loaded.map_err(UpstreamError::from)?;
            }
        }
        Ok(keys)
    }

    async fn generate_key(&self, kind: KeyKind, owner: &str) -> Result<String> {
        let secrets = &self.registry.state.forge.secrets;
        secrets.check().await.map_err(UpstreamError::from)?;
        let (owner, now) = (owner.to_owned(), self.registry.db.now());
        let generate = move || match kind {
            KeyKind::OpenPgp => Signer::generate(&owner, now),
            KeyKind::Rsa => RsaSigner::generate(),
        };
        self.blocking(generate).await
    }

    async fn store_key(&self, slot: &str, owner: AccountId, secret: &str) -> Result<Statement> {
        let secrets = &self.registry.state.forge.secrets;
        let statement = secrets.store(slot, owner.0, secret).await;
        Ok(statement.map_err(UpstreamError::from)?)
    }

    /// Returns `false` if another request has changed the keys first.
    async fn write_keys(&self, batch: Batch) -> Result<bool> {
        match self.registry.db.execute(batch).await {
            Ok(_) => Ok(true),
            Err(error) if error.failure() == Failure::Conflict => Ok(false),
            Err(error) => Err(error.into()),
        }
    }
}

impl Context {
    /// Returns the owner's key of a kind, which is created on first use. `parse` gets the secrets of
    /// the current and the next key.
    pub(crate) async fn owner_key<K: Weighed>(
        &self,
        kind: KeyKind,
        parse: fn(&str, Option<&str>) -> Result<K>,
    ) -> Result<Arc<K>> {
        let (server, owner) = (&self.server, self.key_owner().await?);
        let mut stored = server.stored_keys(owner, kind).await?;
        let key = Fingerprint::of(("owner key", &stored));
        let load = async {
            if stored.encrypted[0].is_none() {
                let secret = server.generate_key(kind, &self.site.owner).await?;
                let mut batch = stored.guarded_batch();
                batch.push(server.store_key(kind.slots()[0], owner, &secret).await?);
                server.write_keys(batch).await?;
                stored = server.stored_keys(owner, kind).await?;
            }
            match server.decrypt_keys(&stored).await? {
                [Some(current), next] => parse(&current, next.as_deref()),
                [None, _] => Err(Error::not_found("owner not found")),
            }
        };
        server.cached(key, load).await
    }

    /// Returns the registry's owner, or a 404 error if the viewer sees nothing of the owner.
    async fn key_owner(&self) -> Result<AccountId> {
        if let Some(named) = &self.source.named {
            return Ok(named.owner_id);
        }
        let (registry, viewer) = (self.registry(), &self.viewer);
        let organizations = &registry.state.forge.organizations;
        let found = organizations.follow_namespace_even_hidden(viewer, &self.site.owner);
        let missing = || Error::not_found("owner not found");
        let found = found.await?.ok_or_else(missing)?;
        if !found.is_visible_to(viewer) {
            let state = registry.catalog_state(viewer, &self.source.owners, self.format.name());
            if state.await?.packages == 0 {
                return Err(missing());
            }
        }
        Ok(found.owner.id)
    }
}
