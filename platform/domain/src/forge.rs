use std::collections::BTreeMap;
use std::sync::Arc;

use platform_blobs::Blobs;
use platform_db::{Db, Schema};
use runtime::Runtime;
use storage_node_api::metadata::MigrateError;
use storage_node_api::{DedupDomain, ReadPoint, Storage};

use crate::allow_lists::AllowLists;
use crate::audit::AuditBuffer;
use crate::automations::Automations;
use crate::avatars::PurgeAvatar;
use crate::gpg_keys::GpgKeys;
use crate::lfs::PurgeLfs;
use crate::policy::Policies;
use crate::properties::Properties;
use crate::protection::ProtectedBranches;
use crate::quotas::{QuotaDefaults, Quotas};
use crate::secrets::{Keyring, Secrets};
use crate::statuses::Statuses;
use crate::two_factor::TwoFactor;
use crate::{
    Accounts, Commits, Keys, Leases, Lfs, Organizations, PasswordCost, PushCertificates,
    Repositories, Tokens, migrations, social,
};

/// The tables of the platform that the use cases write, in the order in which they are migrated.
const PLATFORM_SCHEMAS: [Schema; 3] = [
    platform_db::SCHEMA,
    platform_jobs::SCHEMA,
    platform_blobs::SCHEMA,
];

/// All use cases over one storage. Cheap to clone.
#[derive(Clone, Debug, boxed::ThreadSafe)]
pub struct Forge {
    /// The metadata database.
    pub db: Db,
    /// Audit events that wait to be written.
    pub audit: AuditBuffer,
    /// Stored files of all features.
    pub blobs: Blobs,
    /// People.
    pub accounts: Accounts,
    /// Organisations and their teams.
    pub organizations: Organizations,
    /// Access tokens and sessions.
    pub tokens: Tokens,
    /// SSH keys of accounts and repositories.
    pub keys: Keys,
    /// Webhooks, mirrors and the like, and who is responsible for each.
    pub automations: Automations,
    /// OpenPGP keys of accounts.
    pub gpg_keys: GpgKeys,
    /// Two-factor authentication.
    pub two_factor: TwoFactor,
    /// Encryption at rest, and the host keys.
    pub secrets: Secrets,
    /// Large files of repositories.
    pub lfs: Lfs,
    /// Storage limits of users and organisations.
    pub quotas: Quotas,
    /// Their repositories.
    pub repositories: Repositories,
    /// The custom properties of repositories.
    pub properties: Properties,
    /// The statuses of commits.
    pub statuses: Statuses,
    /// Which branches are protected.
    pub protected_branches: ProtectedBranches,
    /// What people signed when they pushed.
    pub push_certificates: PushCertificates,
    /// Work that one process at a time should do.
    pub leases: Leases,
    /// The policies of the site and its organisations.
    pub policies: Policies,
    /// The networks from which organisations may be used.
    pub allow_lists: AllowLists,
    storage: Arc<dyn Storage>,
}

impl Forge {
    /// The use cases over this storage, whose schema must be up to date:
    /// [`Forge::migrate`].
    pub fn new(storage: Arc<dyn Storage>, runtime: Runtime, cost: PasswordCost) -> Self {
        let db = Db::new(Arc::clone(&storage), runtime.clone());
        let commits = Commits::new(Arc::clone(&storage), runtime);
        let blobs = Blobs::new(db.clone(), Default::default(), Default::default());
        let repositories = Repositories::new(db.clone(), commits, Arc::clone(&storage));
        repositories.add_purge_step(Arc::new(PurgeLfs(db.clone())));
        repositories.add_purge_step(Arc::new(social::PurgeSocial(db.clone())));
        repositories.add_purge_step(Arc::new(PurgeAvatar(blobs.clone())));
        let accounts = Accounts::new(db.clone(), blobs.clone(), cost);
        accounts.add_owned_data(social::OWNED_DATA);
        let secrets = Secrets::new(db.clone(), Keyring::default());
        Self {
            organizations: Organizations::new(db.clone(), accounts.clone()),
            gpg_keys: GpgKeys::new(db.clone(), accounts.clone()),
            two_factor: TwoFactor::new(db.clone(), secrets.clone()),
            secrets,
            accounts,
            tokens: Tokens::new(db.clone(), repositories.policies.clone()),
            policies: repositories.policies.clone(),
            keys: Keys::new(db.clone(), repositories.automations.clone()),
            automations: repositories.automations.clone(),
            lfs: Lfs::new(db.clone(), blobs.clone()),
            quotas: Quotas::new(db.clone()),
            audit: AuditBuffer::new(db.clone()),
            allow_lists: AllowLists::new(db.clone()),
            leases: Leases::new(db.clone()),
            push_certificates: PushCertificates::new(db.clone()),
            properties: Properties::new(db.clone())
                .with_rules(ProtectedBranches(Arc::new(repositories.clone()))),
            statuses: Statuses::new(db.clone()),
            protected_branches: ProtectedBranches(Arc::new(repositories.clone())),
            repositories,
            blobs,
            db,
            storage,
        }
    }

    /// The same use cases, but who somebody is and what names stand for is read only as new as that.
    /// What changes something by such a word has to be asked again before it takes effect.
    #[must_use]
    pub fn at(&self, point: ReadPoint) -> Self {
        let mut forge = self.clone();
        let db = self.tokens.db.at(point);
        forge.tokens.db = db.clone();
        forge.accounts.db = db.clone();
        forge.repositories.db = db;
        forge
    }

    /// The same use cases, but what is new in these accounts' namespaces is kept in these domains, whose
    /// policies say where and how often. Names in lower case.
    #[must_use]
    pub fn with_domains(mut self, domains: BTreeMap<String, DedupDomain>) -> Self {
        self.repositories.domains = Arc::new(domains);
        self.accounts.domains = Arc::clone(&self.repositories.domains);
        self.organizations = Organizations::new(self.db.clone(), self.accounts.clone());
        self
    }

    /// Sets the quotas of accounts that have no override.
    #[must_use]
    pub fn with_quota_defaults(mut self, defaults: QuotaDefaults) -> Self {
        self.quotas.defaults = crate::Live::new(defaults);
        self
    }

    /// Replaces the blob service, which by default has no disk cache and no registered metrics.
    #[must_use]
    pub fn with_blobs(mut self, blobs: Blobs) -> Self {
        self.lfs = Lfs::new(self.db.clone(), blobs.clone());
        self.blobs = blobs;
        self
    }

    /// Sets the encryption keys, of which there are none by default.
    #[must_use]
    pub fn with_keyring(mut self, keyring: Keyring) -> Self {
        self.secrets = Secrets::new(self.db.clone(), keyring);
        self.two_factor = TwoFactor::new(self.db.clone(), self.secrets.clone());
        self
    }

    /// Brings the tables of this crate and of the platform up to date. Safe to call from many processes at once and at
    /// every start.
    #[boxed::future]
    pub async fn migrate(&self) -> Result<(), MigrateError> {
        self.storage.migrate(&migrations()).await?;
        for schema in &PLATFORM_SCHEMAS {
            self.db.migrate(schema).await?;
        }
        Ok(())
    }
}
