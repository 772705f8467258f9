//! A mirror's credentials, which are stored encrypted.

use domain::secrets::Secrets;
use git_client::{Remote, SshKey};
use platform_db::{DbError, Statement};
use platform_outbound::Url;
use serde::{Deserialize, Serialize};

use crate::mirror::{Mirror, MirrorId};
use crate::settings::Settings;
use crate::{MirrorError, MirrorsModule};

/// The kind of the rows in `module_secrets`.
pub(crate) const SECRET_KIND: &str = "mirror.credentials";

/// Any field may be empty.
#[derive(Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Credentials {
    username: String,
    password: String,
    private_key: String,
    /// The URL of the LFS server, if it has credentials in it.
    lfs_endpoint: String,
}

impl Credentials {
    pub(crate) fn has_password(&self) -> bool {
        !self.username.is_empty() || !self.password.is_empty()
    }

    fn key(&self) -> Result<Option<SshKey>, MirrorError> {
        let text = Some(self.private_key.as_str()).filter(|text| !text.is_empty());
        Ok(text.map(SshKey::parse).transpose()?)
    }

    pub(crate) fn public_key(&self) -> Result<String, MirrorError> {
        let text = self.key()?.map(|key| key.public_text()).transpose()?;
        Ok(text.unwrap_or_default())
    }

    /// Returns a mirror's remote with these credentials.
    pub(crate) fn remote(&self, mirror: &Mirror) -> Result<Remote, MirrorError> {
        let remote = Remote::parse(&mirror.address);
        let remote = remote.map_err(|error| MirrorError::invalid("remote_address", error))?;
        let remote = remote.with_password(&self.username, &self.password);
        Ok(match self.key()? {
            Some(key) => remote
                .with_key(key)
                .with_host_keys(mirror.host_keys.parse()?),
            None => remote,
        })
    }

    /// Returns a mirror's own LFS server with these credentials.
    pub(crate) fn lfs_endpoint(&self, mirror: &Mirror) -> Option<Url> {
        let mut texts = [&self.lfs_endpoint, &mirror.lfs_endpoint].into_iter();
        texts.find_map(|text| text.parse().ok())
    }

    /// Removes the password from a message, in case the remote repeated it.
    pub(crate) fn redact(&self, message: &str) -> String {
        // Without a password, the user name is a token.
        let mut secrets = [&self.password, &self.username].into_iter();
        match secrets.find(|secret| !secret.is_empty()) {
            Some(secret) => message.replace(secret, "***"),
            None => message.to_owned(),
        }
    }
}

impl MirrorsModule {
    pub(crate) async fn credentials(&self, mirror: &Mirror) -> Result<Credentials, MirrorError> {
        let stored = self.state.forge.secrets.load(SECRET_KIND, mirror.id.0);
        let parsed = stored.await?.map(|json| serde_json::from_str(&json));
        let damaged = |_| DbError::Decode("a mirror's credentials".to_owned());
        Ok(parsed.transpose().map_err(damaged)?.unwrap_or_default())
    }

    /// Combines the entered credentials with the stored ones. Those stay only while the address does,
    /// so that nobody can use them for another server or repository.
    pub(crate) async fn merge_credentials(
        &self,
        old: Option<&Mirror>,
        settings: &Settings,
    ) -> Result<Credentials, MirrorError> {
        let remote = &settings.remote;
        let kept = old.filter(|it| it.address == remote.address() && !settings.resets_credentials);
        let mut merged = match kept {
            Some(old) => self.credentials(old).await?,
            None => Credentials::default(),
        };
        let (username, password) = remote.credentials();
        for (entered, stored) in [
            (username, &mut merged.username),
            (password, &mut merged.password),
        ] {
            if !entered.is_empty() {
                entered.clone_into(stored);
            }
        }
        if remote.is_ssh() && merged.private_key.is_empty() {
            merged.private_key = SshKey::generate(&*self.state.runtime.random).private_text()?;
        }
        match &settings.lfs_endpoint {
            Some((server, url)) if server.credentials() != ("", "") => {
                merged.lfs_endpoint.clone_from(url);
            }
            Some((server, _)) if kept.is_some_and(|it| it.lfs_endpoint == server.address()) => {}
            _ => merged.lfs_endpoint.clear(),
        }
        Ok(merged)
    }

    /// Returns the statement that stores credentials. A mirror without any needs no encryption key.
    pub(crate) async fn store_credentials(
        &self,
        id: MirrorId,
        credentials: &Credentials,
    ) -> Result<Statement, MirrorError> {
        if *credentials == Credentials::default() {
            return Ok(delete_credentials(id));
        }
        let json = serde_json::json!(credentials).to_string();
        let secrets = &self.state.forge.secrets;
        Ok(secrets.store(SECRET_KIND, id.0, &json).await?)
    }
}

pub(crate) fn delete_credentials(id: MirrorId) -> Statement {
    Secrets::delete(SECRET_KIND, id.0)
}
