//! The cached and the denied versions of a remote.

pub(super) mod api;
pub(super) mod page;

use frontend_core::permission::Administer;
use platform_db::Failure;
use registry_core::OwnerAccess;
use registry_upstream::{NamedRegistry, UpstreamError};

use super::change::invalid;
use super::model::{Kind, Registries};
use super::types::PackageType;

/// A change to one version.
#[derive(Clone, Copy)]
enum Change<'a> {
    Purge,
    Deny { reason: &'a str },
    Allow,
}

impl Registries {
    async fn find_remote(
        &self,
        access: &OwnerAccess<Administer>,
        name: &str,
    ) -> Result<NamedRegistry, UpstreamError> {
        let named = self.find(access, name).await?;
        match Kind::of(&named.settings) {
            Kind::Remote => Ok(named),
            Kind::Virtual => Err(invalid(
                "kind",
                "a virtual registry has no versions of its own; use its remotes",
            )),
        }
    }

    async fn change_version(
        &self,
        remote: &NamedRegistry,
        (package, version): (&str, &str),
        change: Change<'_>,
    ) -> Result<(), UpstreamError> {
        let (upstreams, package, version) =
            (&self.server.upstreams, package.trim(), version.trim());
        for (field, text) in [("package", package), ("version", version)] {
            if text.is_empty() {
                return Err(invalid(field, "it is required"));
            }
        }
        let package_type = PackageType::find(&self.server, &remote.package_type);
        let name = package_type
            .ok_or(UpstreamError::NotFound)?
            .canonical_name(package);
        let name = name.map_err(|rule| invalid("package", rule))?;
        let (is_found, state) = match change {
            Change::Deny { .. }
                if version.starts_with(['^', '~', '='])
                    || version.contains(['*', '<', '>', ',', '|']) =>
            {
                return Err(invalid("version", "name one exact version, not a range"));
            }
            Change::Deny { reason } => {
                return upstreams
                    .deny_version(remote, (&name, version), reason.trim())
                    .await;
            }
            Change::Purge => (
                upstreams.purge_version(remote, (&name, version)).await?,
                "cached",
            ),
            Change::Allow => (
                upstreams.allow_version(remote, (&name, version)).await?,
                "denied",
            ),
        };
        let message = format!("{name:.255} {version:.255} is not {state}");
        is_found
            .then_some(())
            .ok_or(UpstreamError::Other(Failure::NotFound, message))
    }
}
