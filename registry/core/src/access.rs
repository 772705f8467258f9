//! Types that prove a permission check. Every operation on a package takes one.

use std::marker::PhantomData;

use domain::accounts::Owner;
use domain::tokens::Level;
use domain::{AccountId, Action, Viewer};
use frontend_core::permission::Permission;
use platform_db::{SqlBuilder, sql};

use crate::package::select_packages;
use crate::permission::{authorize_administration, clearance};
use crate::{Package, PackageKey, Registry, RegistryError, Visibility, authorize};

fn level<P: Permission>() -> Level {
    match P::ACTION {
        Action::Read => Level::Read,
        Action::Write | Action::Administer => Level::Write,
    }
}

/// Checks the scope that `P` needs beyond its level.
fn require_extra_scope<P: Permission>(viewer: &Viewer) -> Result<(), RegistryError> {
    match P::ACTION {
        Action::Read | Action::Write => Ok(()),
        Action::Administer => RegistryError::require(authorize_administration(viewer)),
    }
}

/// A package name on which the viewer has permission `P`. The package need not exist.
#[derive(Debug)]
pub struct Authorized<P> {
    pub(crate) viewer: Viewer,
    pub(crate) key: PackageKey,
    pub(crate) owner: Owner,
    pub(crate) package: Option<Package>,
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

    /// Whether the viewer may also write.
    pub fn may_write(&self) -> bool {
        self.require(Level::Write).is_ok()
    }

    fn require(&self, level: Level) -> Result<(), RegistryError> {
        let visibility = self
            .package
            .as_ref()
            .map_or(Visibility::Private, |p| p.visibility);
        RegistryError::require(authorize(&self.viewer, level, self.owner.id, visibility))
    }
}

/// An owner whose packages the viewer may list (`Read`) or whose deleted packages the viewer may
/// manage (`Write`).
#[derive(Debug)]
pub struct OwnerAccess<P> {
    pub(crate) owner: Owner,
    /// The most restricted visibility that the viewer can see.
    pub(crate) clearance: Visibility,
    permission: PhantomData<P>,
}

/// A value from a package, read before the viewer is known. This lets a download run its one
/// query while the credentials are checked.
#[derive(Debug)]
pub struct Guarded<T> {
    pub(crate) owner: AccountId,
    pub(crate) visibility: Visibility,
    pub(crate) value: T,
}

impl<T> Guarded<T> {
    /// Returns the value if the viewer may read the package.
    pub fn read(self, viewer: &Viewer) -> Result<T, RegistryError> {
        RegistryError::require(authorize(viewer, Level::Read, self.owner, self.visibility))?;
        Ok(self.value)
    }
}

impl Registry {
    /// Looks up a package name and checks that the viewer has permission `P` on it.
    pub async fn open<P: Permission>(
        &self,
        viewer: &Viewer,
        key: PackageKey,
    ) -> Result<Authorized<P>, RegistryError> {
        let query = SqlBuilder::new(select_packages())
            .push(sql!(
                "WHERE p.owner_id = (SELECT id FROM users WHERE name_key = $1) \
                 AND p.type = $2 AND p.name_key = $3 AND p.tombstone = 0",
                key.owner_key(),
                key.type_key(),
                key.name_key(),
            ))
            .build();
        let (owner, package) = tokio::join!(
            self.find_owner(viewer, &key.owner),
            self.db.fetch_optional(query)
        );
        let authorized = Authorized {
            viewer: viewer.clone(),
            owner: owner?,
            package: package?,
            key,
            permission: PhantomData,
        };
        authorized.require(level::<P>())?;
        require_extra_scope::<P>(viewer)?;
        Ok(authorized)
    }

    /// Looks up an owner and checks that the viewer has permission `P` on the owner's packages.
    pub async fn open_owner<P: Permission>(
        &self,
        viewer: &Viewer,
        name: &str,
    ) -> Result<OwnerAccess<P>, RegistryError> {
        let owner = self.find_owner(viewer, name).await?;
        // Deleted packages count as private.
        let visibility = match level::<P>() {
            Level::Read => Visibility::Public,
            Level::Write => Visibility::Private,
        };
        RegistryError::require(authorize(viewer, level::<P>(), owner.id, visibility))?;
        require_extra_scope::<P>(viewer)?;
        Ok(OwnerAccess {
            clearance: clearance(viewer, owner.id),
            owner,
            permission: PhantomData,
        })
    }

    /// Finds an owner. Only administrators see a disabled account.
    async fn find_owner(&self, viewer: &Viewer, name: &str) -> Result<Owner, RegistryError> {
        let user = self.state.forge.accounts.find_visible(viewer, name).await?;
        user.as_ref()
            .map(Owner::from)
            .ok_or(RegistryError::PackageNotFound)
    }
}
