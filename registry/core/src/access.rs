//! Types that prove a permission check. Every operation on a package takes one.

use std::marker::PhantomData;

use domain::accounts::{NAMED_OWNER, Owner};
use domain::permissions::{AccessLevel, Grant};
use domain::{Access, AccountId, Action, RepositoryKey, Viewer};
use frontend_core::permission::{Permission, Write};
use platform_db::{SqlBuilder, sql};

use crate::package::select_packages;
use crate::permission::{Protection, authorize};
use crate::{Package, PackageKey, Registry, RegistryError, Visibility};

/// A package name on which the viewer has permission `P`. The package need not exist.
#[derive(Debug)]
pub struct Authorized<P> {
    pub(crate) viewer: Viewer,
    pub(crate) key: PackageKey,
    pub(crate) owner: Owner,
    pub(crate) package: Option<Package>,
    protection: Protection,
    permission: PhantomData<P>,
}

impl<P> Authorized<P> {
    /// The package, if it exists.
    pub fn package(&self) -> Result<&Package, RegistryError> {
        self.package.as_ref().ok_or(RegistryError::PackageNotFound)
    }

    /// The package's owner.
    pub fn owner(&self) -> &Owner {
        &self.owner
    }

    /// Returns the account to record as the publisher.
    pub(crate) fn creator(&self) -> i64 {
        self.viewer.account().unwrap_or(self.owner.id).0
    }

    /// Whether the viewer may also write.
    pub fn may_write(&self) -> bool {
        authorize(&self.viewer, Action::Write, &self.protection) == Access::Granted
    }

    /// Whether the viewer may also change the package's settings.
    pub fn may_administer(&self) -> bool {
        authorize(&self.viewer, Action::Administer, &self.protection) == Access::Granted
    }

    /// Whether the viewer's account administers the package, whatever its token's scopes.
    pub(crate) fn is_administrator(&self) -> bool {
        let user = self.viewer.user();
        user.is_some_and(|user| self.protection.level_of(user) >= AccessLevel::Admin)
    }
}

/// An owner whose packages the viewer may list (`Read`) or whose deleted packages the viewer may
/// manage (`Write`).
#[derive(Debug)]
pub struct OwnerAccess<P> {
    pub(crate) owner: Owner,
    pub(crate) viewer: Viewer,
    /// Whether the viewer may write all of the owner's packages.
    pub(crate) may_write: bool,
    permission: PhantomData<P>,
}

impl<P> OwnerAccess<P> {
    /// The owner.
    pub fn owner(&self) -> &Owner {
        &self.owner
    }

    /// The viewer.
    pub fn viewer(&self) -> &Viewer {
        &self.viewer
    }
}

/// A value from a package, read before the viewer is known. This lets a download run its one
/// query while the credentials are checked.
#[derive(Debug)]
pub struct Guarded<T> {
    protection: Protection,
    key: PackageKey,
    value: T,
}

impl<T> Guarded<T> {
    pub(crate) fn new(
        value: T,
        key: PackageKey,
        owner: i64,
        visibility: Visibility,
        repository: Option<RepositoryKey>,
    ) -> Self {
        let protection = Protection {
            repository,
            ..Protection::unlinked(AccountId(owner), visibility, Grant::default())
        };
        Self {
            protection,
            key,
            value,
        }
    }
}

impl Registry {
    /// Returns the value if the viewer may read the package.
    pub async fn read<T>(&self, viewer: &Viewer, guarded: Guarded<T>) -> Result<T, RegistryError> {
        self.unguard(viewer, Action::Read, guarded).await
    }

    /// Finds a file of a package for one of its writers, which may be a job without an account.
    #[boxed::future]
    pub async fn find_own_file(
        &self,
        access: &Authorized<Write>,
        version: &str,
        file: &str,
    ) -> Result<Option<crate::Download>, RegistryError> {
        let found = self.find_download(&access.key, version, file).await?;
        Ok(found.map(|it| it.value))
    }

    pub(crate) async fn unguard<T>(
        &self,
        viewer: &Viewer,
        action: Action,
        Guarded {
            mut protection,
            key,
            value,
        }: Guarded<T>,
    ) -> Result<T, RegistryError> {
        protection.is_in_scope = self.is_in_scope(viewer, &key, protection.owner).await?;
        // Only access through a role, a team or a collaboration needs another query.
        if authorize(viewer, action, &protection) != Access::Granted {
            self.load_grant(viewer, &mut protection).await?;
        }
        RegistryError::require(authorize(viewer, action, &protection))?;
        Ok(value)
    }

    /// Whether the viewer's token, if it has `package-only:` scopes, is for this package. A scope may
    /// have any present or former name of the owner.
    async fn is_in_scope(
        &self,
        viewer: &Viewer,
        key: &PackageKey,
        owner: AccountId,
    ) -> Result<bool, RegistryError> {
        let Some(account) = viewer.signed_in() else {
            return Ok(true);
        };
        let covers = |owner: &str| {
            account
                .scopes
                .cover_package(&key.package_type, owner, &key.name)
        };
        if covers(&key.owner) {
            return Ok(true);
        }
        let names = self.state.forge.accounts.all_names(owner).await?;
        Ok(names.iter().any(|name| covers(name)))
    }

    async fn load_grant(
        &self,
        viewer: &Viewer,
        package: &mut Protection,
    ) -> Result<(), RegistryError> {
        if viewer
            .user()
            .is_some_and(|user| package.level_of(user) < AccessLevel::Admin)
        {
            let organizations = &self.state.forge.organizations;
            package.grant = organizations
                .grant(viewer, package.owner, package.repository)
                .await?;
        }
        Ok(())
    }

    /// Looks up a package name and checks that the viewer has permission `P` on it.
    pub async fn open<P: Permission>(
        &self,
        viewer: &Viewer,
        key: PackageKey,
    ) -> Result<Authorized<P>, RegistryError> {
        let found = self.locate(viewer, key).await?;
        RegistryError::require(authorize(viewer, P::ACTION, &found.protection))?;
        crate::Migration::check_visibility(found.protection.visibility)?;
        self.check_writable(P::ACTION, found.owner.id).await?;
        Ok(found)
    }

    /// Opens a package for a job that applies a rule of its owner. No permission is checked, and
    /// the changes are attributed to no account.
    #[boxed::future]
    pub async fn open_for_job(&self, key: PackageKey) -> Result<Authorized<Write>, RegistryError> {
        let found = self.locate(&Viewer::Anonymous, key).await?;
        self.check_writable(Action::Write, found.owner.id).await?;
        Ok(found)
    }

    /// Refuses a change during a read-only window, before its content is stored.
    async fn check_writable(&self, action: Action, owner: AccountId) -> Result<(), RegistryError> {
        if action != Action::Read {
            self.db.check_writable(owner.0).await?;
        }
        Ok(())
    }

    /// Reads a package again. Only a job can have the right to write without an account.
    pub(crate) async fn reopen(
        &self,
        target: &Authorized<Write>,
    ) -> Result<Authorized<Write>, RegistryError> {
        match &target.viewer {
            Viewer::Anonymous => self.open_for_job(target.key.clone()).await,
            viewer => self.open(viewer, target.key.clone()).await,
        }
    }

    async fn locate<P>(
        &self,
        viewer: &Viewer,
        key: PackageKey,
    ) -> Result<Authorized<P>, RegistryError> {
        let query = SqlBuilder::new(select_packages())
            .push(sql!(
                format!(
                    "WHERE p.owner_id = {NAMED_OWNER} \
                     AND p.type = $2 AND p.name_key = $3 AND p.tombstone = 0"
                ),
                key.owner_key(),
                key.type_key(),
                key.name_key(),
            ))
            .build();
        // The package's visibility covers its owner's, and a collaborator of the linked repository
        // need not see the owner.
        let organizations = &self.state.forge.organizations;
        let (namespace, package): (_, Option<Package>) = tokio::try_join!(
            organizations.follow_namespace_even_hidden(viewer, &key.owner),
            self.db.fetch_optional(query)
        )?;
        let namespace = namespace.ok_or(RegistryError::PackageNotFound)?;
        let mut protection =
            Protection::unlinked(namespace.owner.id, Visibility::Private, namespace.grant);
        protection.is_in_scope = self.is_in_scope(viewer, &key, protection.owner).await?;
        protection.is_new = package.is_none();
        if protection.is_new
            && let Some(job) = viewer.user().and_then(|user| user.job)
        {
            // The repository may have been transferred or deleted since the job started.
            let repository = self.state.forge.repositories.by_key(job.repository).await?;
            protection.is_new = repository.is_some_and(|it| it.owner.id == job.owner);
        }
        if let Some(package) = &package {
            protection.visibility = package.visibility;
            protection.repository = package.granting_repository;
        }
        if protection.repository.is_some() {
            self.load_grant(viewer, &mut protection).await?;
        }
        Ok(Authorized {
            viewer: viewer.clone(),
            owner: namespace.owner,
            package,
            key,
            protection,
            permission: PhantomData,
        })
    }

    /// Checks that the viewer may read something that an owner has besides packages, such as a
    /// remote registry, as if it were the package `key`.
    #[boxed::future]
    pub async fn check_read(
        &self,
        viewer: &Viewer,
        key: PackageKey,
        (owner, visibility): (AccountId, Visibility),
    ) -> Result<(), RegistryError> {
        let guarded = Guarded::new((), key, owner.0, visibility, None);
        self.read(viewer, guarded).await
    }

    /// Looks up an owner and checks that the viewer has permission `P` on the owner's packages.
    pub async fn open_owner<P: Permission>(
        &self,
        viewer: &Viewer,
        name: &str,
    ) -> Result<OwnerAccess<P>, RegistryError> {
        let namespace = self
            .state
            .forge
            .organizations
            .follow_namespace(viewer, name)
            .await?;
        let namespace = namespace.ok_or(RegistryError::PackageNotFound)?;
        let decide = |action| {
            // Deleted packages count as private.
            let visibility = match action {
                Action::Read => Visibility::Public,
                _ => Visibility::Private,
            };
            let protection = Protection {
                is_in_scope: (viewer.signed_in()).is_none_or(|it| it.scopes.packages().is_empty()),
                ..Protection::unlinked(namespace.owner.id, visibility, namespace.grant)
            };
            authorize(viewer, action, &protection)
        };
        RegistryError::require(decide(P::ACTION))?;
        self.check_writable(P::ACTION, namespace.owner.id).await?;
        Ok(OwnerAccess {
            may_write: decide(Action::Write) == Access::Granted,
            viewer: viewer.clone(),
            owner: namespace.owner,
            permission: PhantomData,
        })
    }
}
