//! Managing the aliases that keep the addresses of Nexus and Artifactory working. Callers must be site administrators.

pub(super) mod api;
pub(super) mod page;

use registry_upstream::{AddressAlias, UpstreamError};

use super::change::invalid;
use super::model::Registries;

const MAX_SEGMENT_BYTES: usize = 200;
const MAX_DIRECTORIES: usize = 8;

fn is_segment(text: &str) -> bool {
    text.len() <= MAX_SEGMENT_BYTES
        && text.starts_with(|it: char| it.is_ascii_alphanumeric())
        && text
            .chars()
            .all(|it| it.is_ascii_alphanumeric() || "-_.".contains(it))
}

impl Registries {
    /// Makes a repository's name lead to a registry, which is given by its address or path.
    async fn save_alias(&self, name: &str, target: &str) -> Result<AddressAlias, UpstreamError> {
        if !is_segment(name) || name.eq_ignore_ascii_case("api") {
            return Err(invalid(
                "name",
                "use the repository's name, of letters, digits, '-', '_' and '.'",
            ));
        }
        let path = target
            .trim()
            .trim_start_matches(self.base.as_str())
            .trim_matches('/');
        let parts = Vec::from_iter(path.split('/'));
        let [
            "api",
            kind @ ("packages" | "registries"),
            owner,
            last,
            ref directories @ ..,
        ] = parts[..]
        else {
            return Err(invalid(
                "target",
                "use /api/packages/OWNER/TYPE or /api/registries/OWNER/NAME",
            ));
        };
        if directories.len() > MAX_DIRECTORIES || !parts.iter().all(|it| is_segment(it)) {
            return Err(invalid(
                "target",
                "its path can have only letters, digits, '-', '_' and '.'",
            ));
        }
        let missing = || invalid("target", "there is no such registry of packages");
        let found = self
            .server
            .registry
            .state
            .forge
            .organizations
            .follow_namespace_even_hidden(&self.viewer, owner)
            .await?;
        let account = found.ok_or_else(missing)?.owner;
        let (package_type, registry_name) = match kind {
            "packages" => (last.to_owned(), String::new()),
            _ => self
                .server
                .upstreams
                .find(owner, last)
                .await?
                .map(|it| (it.package_type, it.name))
                .ok_or_else(missing)?,
        };
        let alias = AddressAlias {
            name: name.to_ascii_lowercase(),
            owner_id: account.id,
            owner: account.name,
            package_type: self
                .server
                .format(&package_type)
                .ok_or_else(missing)?
                .name()
                .to_owned(),
            registry_name,
            path: directories.join("/"),
        };
        self.server.upstreams.save_address_alias(&alias).await?;
        Ok(alias)
    }

    async fn delete_alias(&self, name: &str) -> Result<(), UpstreamError> {
        let alias = self
            .server
            .upstreams
            .address_alias(name)
            .await?
            .ok_or(UpstreamError::NotFound)?;
        Ok(self.server.upstreams.delete_address_alias(&alias).await?)
    }
}
