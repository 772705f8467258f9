//! The security settings of owners and repositories.

use domain::Forge;
use domain::accounts::Owner;
use domain::audit::Event;
use domain::{AccountId, DbError, Repository, RepositoryKey};
use platform_db::{Batch, sql};
use scan_core::{SecretPattern, Severity};
use serde::{Deserialize, Serialize};

use crate::model::to_json;
use crate::{Config, Findings, PushProtection, UncheckedFiles};

/// An owner or a repository that has settings.
#[derive(Clone, Copy, Debug)]
pub enum Holder {
    /// An organisation or a user.
    Owner(AccountId),
    /// A repository.
    Repository(RepositoryKey),
}

impl Holder {
    fn columns(self) -> (RepositoryKey, AccountId) {
        match self {
            Self::Owner(owner) => (RepositoryKey(0), owner),
            Self::Repository(key) => (key, AccountId(0)),
        }
    }
}

/// The settings of one holder. `None` inherits: a repository from its owner, an owner from the server.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Settings {
    /// The reaction to a push that contains a secret.
    pub push_protection: Option<PushProtection>,
    /// Whether the default branch and pull requests are scanned.
    pub scanning: Option<bool>,
    /// The reaction of gates to files that were not checked.
    pub unchecked_files: Option<UncheckedFiles>,
    /// Whether pull requests that update vulnerable dependencies are opened automatically.
    pub dependency_updates: Option<bool>,
    /// Whether `dependabot.yml` is carried out.
    pub version_updates: Option<bool>,
    /// Whether the built-in scanners stand in for the steps of CodeQL and dependency review.
    pub stand_in_scanners: Option<bool>,
    /// The severity that an advisory without a rating counts as.
    pub unrated_severity: Option<Severity>,
    /// The only SPDX licences that dependencies may have; empty for any.
    pub allowed_licenses: Option<Vec<String>>,
    /// SPDX licences that dependencies may not have.
    pub denied_licenses: Option<Vec<String>>,
    /// Custom formats of secrets. Those of a repository add to its owner's.
    pub secret_patterns: Option<Vec<SecretPattern>>,
    /// Globs of the files that are not searched for secrets.
    pub secret_allowed_paths: Option<Vec<String>>,
}

/// The [`Settings`] in force for a repository.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Policy {
    /// The reaction to a push that contains a secret.
    pub push_protection: PushProtection,
    /// Whether the default branch and pull requests are scanned.
    pub scanning: bool,
    /// The reaction of gates to files that were not checked.
    pub unchecked_files: UncheckedFiles,
    /// Whether pull requests that update vulnerable dependencies are opened automatically.
    pub dependency_updates: bool,
    /// Whether `dependabot.yml` is carried out.
    pub version_updates: bool,
    /// Whether the built-in scanners stand in for the steps of CodeQL and dependency review.
    pub stand_in_scanners: bool,
    /// The severity that an advisory without a rating counts as, unless it is the default.
    pub unrated_severity: Option<Severity>,
    /// The only SPDX licences that dependencies may have; empty for any.
    pub allowed_licenses: Vec<String>,
    /// SPDX licences that dependencies may not have.
    pub denied_licenses: Vec<String>,
    /// The custom formats of secrets of the owner and of the repository.
    pub secret_patterns: Vec<SecretPattern>,
    /// Globs of the files that are not searched for secrets.
    pub secret_allowed_paths: Vec<String>,
}

impl Policy {
    /// Loads a repository's policy in one query. It needs no [`Findings`], which a push check cannot hold.
    #[boxed::future]
    pub async fn load(
        forge: &Forge,
        config: &Config,
        repository: &Repository,
    ) -> Result<Self, DbError> {
        Self::load_levels(forge, config, &repository.owner, repository.key).await
    }

    fn of_site(config: &Config) -> Self {
        Self {
            push_protection: config.push_protection,
            scanning: config.scanning,
            unchecked_files: UncheckedFiles::default(),
            dependency_updates: false,
            version_updates: false,
            stand_in_scanners: false,
            unrated_severity: None,
            allowed_licenses: Vec::new(),
            denied_licenses: Vec::new(),
            secret_patterns: Vec::new(),
            secret_allowed_paths: Vec::new(),
        }
    }

    /// The key 0 leaves out the repository's level.
    async fn load_levels(
        forge: &Forge,
        config: &Config,
        owner: &Owner,
        repository: RepositoryKey,
    ) -> Result<Self, DbError> {
        let query = "SELECT owner_id, settings FROM security_settings WHERE (repository_id = $1 AND owner_id = 0) \
                     OR (repository_id = 0 AND owner_id = $2) ORDER BY owner_id DESC";
        let rows: Vec<(i64, String)> = forge
            .db
            .fetch_all(sql!(query, repository, owner.id))
            .await?;
        let mut policy = Self::of_site(config);
        for (owner_id, row) in rows {
            let above = match owner_id {
                0 => forge.policies.effective(owner).await?,
                _ => *forge.policies.site.get(),
            };
            let mut settings = parse(&row)?;
            if above.lock_security_settings {
                settings = settings.tightening(&policy);
            }
            policy = Self {
                push_protection: settings.push_protection.unwrap_or(policy.push_protection),
                scanning: settings.scanning.unwrap_or(policy.scanning),
                unchecked_files: settings.unchecked_files.unwrap_or(policy.unchecked_files),
                dependency_updates: settings
                    .dependency_updates
                    .unwrap_or(policy.dependency_updates),
                version_updates: settings.version_updates.unwrap_or(policy.version_updates),
                stand_in_scanners: settings
                    .stand_in_scanners
                    .unwrap_or(policy.stand_in_scanners),
                unrated_severity: settings.unrated_severity.or(policy.unrated_severity),
                allowed_licenses: settings.allowed_licenses.unwrap_or(policy.allowed_licenses),
                denied_licenses: settings.denied_licenses.unwrap_or(policy.denied_licenses),
                secret_patterns: [
                    policy.secret_patterns,
                    settings.secret_patterns.unwrap_or_default(),
                ]
                .concat(),
                secret_allowed_paths: settings
                    .secret_allowed_paths
                    .unwrap_or(policy.secret_allowed_paths),
            };
        }
        Ok(policy)
    }
}

fn parse(json: &str) -> Result<Settings, DbError> {
    serde_json::from_str(json).map_err(|error| DbError::Decode(error.to_string()))
}

impl Findings {
    /// Returns the settings in force for a repository.
    #[boxed::future]
    pub async fn policy(&self, repository: &Repository) -> Result<Policy, DbError> {
        Policy::load(&self.state.forge, &self.config, repository).await
    }

    /// Returns the settings that a holder may not weaken, if a policy above it locks them.
    #[boxed::future]
    pub async fn locked_settings(
        &self,
        owner: &Owner,
        holder: Holder,
    ) -> Result<Option<Policy>, DbError> {
        let forge = &self.state.forge;
        match holder {
            Holder::Owner(_) => Ok(forge
                .policies
                .site
                .get()
                .lock_security_settings
                .then(|| Policy::of_site(&self.config))),
            Holder::Repository(_)
                if forge
                    .policies
                    .effective(owner)
                    .await?
                    .lock_security_settings =>
            {
                Policy::load_levels(forge, &self.config, owner, RepositoryKey(0))
                    .await
                    .map(Some)
            }
            Holder::Repository(_) => Ok(None),
        }
    }

    /// Returns a holder's own settings.
    #[boxed::future]
    pub async fn settings(&self, holder: Holder) -> Result<Settings, DbError> {
        let (repository, owner) = holder.columns();
        let query =
            "SELECT settings FROM security_settings WHERE repository_id = $1 AND owner_id = $2";
        let row: Option<String> = self
            .db
            .fetch_optional(sql!(query, repository, owner))
            .await?;
        let settings = row.map_or(Ok(Settings::default()), |row| parse(&row))?;
        Ok(match holder {
            Holder::Owner(_) if self.state.forge.policies.site.get().lock_security_settings => {
                settings.tightening(&Policy::of_site(&self.config))
            }
            _ => settings,
        })
    }

    /// Replaces a holder's settings, records the audit event, and requests the scans that they affect.
    #[boxed::future]
    pub async fn save_settings(
        &self,
        holder: Holder,
        settings: &Settings,
        audit: Event,
    ) -> Result<(), DbError> {
        let (repository, owner) = holder.columns();
        let upsert = "INSERT INTO security_settings (id, repository_id, owner_id, settings) VALUES ($1, $2, $3, $4) \
                      ON CONFLICT (repository_id, owner_id) DO UPDATE SET settings = excluded.settings";
        let mut batch = Batch::new();
        batch.push(sql!(
            upsert,
            self.db.new_id(),
            repository,
            owner,
            to_json(settings)?
        ));
        batch.push(audit.statement(&self.db));
        match holder {
            Holder::Owner(owner) => self.request_sweep(&mut batch, Some(owner))?,
            Holder::Repository(key) => {
                domain::ObjectChanged::new(
                    "security_and_analysis",
                    "",
                    serde_json::json!({ "changes": {} }),
                )
                .of_key(key)
                .add_to(&self.db, &mut batch)?;
                self.request_scan(&mut batch, key, crate::Scope::DefaultBranch)?
            }
        }
        self.db.execute(batch).await.map(drop)
    }
}
