//! The addresses of Nexus and Artifactory, which lockfiles and build scripts keep after a move.
//!
//! They are served in place, because clients drop their credentials at a redirect.

use crate::routes::{Address, no_registry};
use crate::{PackageServer, Result};

pub(crate) const ROUTES: [&str; 3] = [
    "/repository/{*path}",
    "/nexus/repository/{*path}",
    "/artifactory/{*path}",
];

/// Returns the repository that such a path names, and the number of segments in its address.
pub(crate) fn split<'a>(path: &[&'a str]) -> Option<(&'a str, usize)> {
    match *path {
        ["artifactory", "api", "nuget", "v3", name, ..] => Some((name, 5)),
        ["artifactory", "api", _, name, ..] => Some((name, 4)),
        ["nexus", "repository", name, ..] => Some((name, 3)),
        ["repository" | "artifactory", name, ..] => Some((name, 2)),
        _ => None,
    }
}

/// Finds the registry of a path, unless the path does not have the form of an alias.
pub(crate) async fn resolve(server: &PackageServer, path: &[String]) -> Result<Option<Address>> {
    let Some((name, segments)) = split(&Vec::from_iter(path.iter().map(String::as_str))) else {
        return Ok(None);
    };
    let alias = server
        .upstreams
        .address_alias(name)
        .await?
        .ok_or_else(no_registry)?;
    let named = match alias.registry_name.as_str() {
        "" => None,
        name => Some(
            server
                .upstreams
                .find(&alias.owner, name)
                .await?
                .ok_or_else(no_registry)?,
        ),
    };
    Ok(Some(Address {
        format: server.format(&alias.package_type).ok_or_else(no_registry)?,
        owner: alias.owner,
        named,
        segments,
        alias_path: Some(alias.path),
    }))
}

impl Address {
    /// Returns the part of a request's path that its type handles.
    pub(crate) fn path_below(&self, mut path: Vec<String>) -> Vec<String> {
        path.drain(..self.segments);
        if let Some(directory) = &self.alias_path {
            path = self
                .format
                .translate_path(&Vec::from_iter(path.iter().map(String::as_str)))
                .unwrap_or(path);
            path.splice(..0, directory.split_terminator('/').map(str::to_owned));
        }
        path
    }
}
