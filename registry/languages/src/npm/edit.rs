//! Changes to published versions: deprecating, dist-tags and unpublishing.

use std::collections::BTreeMap;

use axum::response::Response;
use http::StatusCode;
use registry_protocol::{Context, Error, OrInvalid, Package, Result, VersionState};

use super::names::check_tag;
use super::{json, packument};

/// The largest body that names a version.
const MAX_VERSION_BYTES: usize = 1024;

/// A packument that a client has read, changed and sent back.
pub(super) struct Edit {
    /// The `deprecated` message of each version that it still lists.
    pub(super) deprecations: BTreeMap<String, String>,
    pub(super) tags: BTreeMap<String, String>,
    pub(super) revision: Option<String>,
}

/// Returns a package that the viewer may change. An upstream's gives no 404, which `npm unpublish`
/// reports as success.
async fn writable(context: &Context, name: &str) -> Result<Package> {
    context.check_write(name).await?;
    let package = context.local_package(name).await?;
    package.ok_or_else(|| Error::forbidden(format!("{name} was not published to this registry")))
}

fn check_revision(package: &Package, revision: Option<&str>) -> Result<()> {
    match revision.is_none() || revision == packument::revision(package).as_deref() {
        true => Ok(()),
        false => Err(Error::conflict(
            "the package has changed since the client read it; run the command again",
        )),
    }
}

/// Applies an edited packument. With the `revision` of a `/-rev/` path, it also deletes the
/// versions that are left out.
pub(super) async fn apply(
    context: &Context,
    name: &str,
    edit: Edit,
    revision: Option<&str>,
) -> Result<Response> {
    let package = writable(context, name).await?;
    check_revision(&package, revision.or(edit.revision.as_deref()))?;
    let (kept, left_out): (Vec<_>, Vec<_>) =
        (package.releases.iter()).partition(|it| edit.deprecations.contains_key(&it.version));
    if kept.is_empty() || kept.len() < edit.deprecations.len() {
        return Err(Error::invalid(
            "a request without a tarball must list versions that are already published",
        ));
    }
    let (current, mut tags) = (packument::tags(&package), edit.tags);
    tags.retain(|tag, version| current.get(tag.as_str()) != Some(&version.as_str()));
    let deleted = if revision.is_some() { left_out } else { vec![] };
    if !deleted.is_empty() {
        // npm guesses a new `latest`, which can be a yanked version or a pre-release.
        tags.remove("latest");
    }
    for (tag, version) in &tags {
        check_target(&package, tag, version)?;
    }
    for release in kept {
        let message = edit.deprecations[&release.version].as_str();
        if message != packument::deprecation(release) {
            let state = match message {
                _ if release.is_yanked() => VersionState::Yanked,
                "" => VersionState::Active,
                _ => VersionState::Deprecated,
            };
            (context.set_state(name, &release.version, state, message)).await?;
        }
    }
    for (tag, version) in &tags {
        context.set_alias(name, tag, Some(version)).await?;
    }
    for release in deleted {
        context.delete_version(name, &release.version).await?;
    }
    Ok(json::ok(StatusCode::OK))
}

fn check_target(package: &Package, tag: &str, version: &str) -> Result<()> {
    check_tag(tag)?;
    match package.release(version) {
        Some(release) if !release.is_yanked() => Ok(()),
        Some(_) => Err(Error::invalid(format!("version {version} is yanked"))),
        None => Err(Error::not_found(format!("version {version} not found"))),
    }
}

pub(super) async fn set_tag(context: &Context, name: &str, tag: &str) -> Result<Response> {
    let package = writable(context, name).await?;
    let body = context.body(MAX_VERSION_BYTES).await?;
    let version = str::from_utf8(&body).or_invalid("the body must be a version")?;
    let version = version.trim().trim_matches('"');
    check_target(&package, tag, version)?;
    context.set_alias(name, tag, Some(version)).await?;
    Ok(json::ok(StatusCode::OK))
}

pub(super) async fn delete_tag(context: &Context, name: &str, tag: &str) -> Result<Response> {
    let package = writable(context, name).await?;
    if tag == "latest" {
        return Err(Error::invalid(
            "the dist-tag latest can be moved but not removed",
        ));
    }
    if !package.aliases.contains_key(tag) {
        return Err(Error::not_found(format!("dist-tag {tag} not found")));
    }
    context.set_alias(name, tag, None).await?;
    Ok(json::ok(StatusCode::OK))
}

/// Deletes the version that has a file. npm sends this after [`apply`] has deleted the version, so
/// an absent file is no error.
pub(super) async fn delete_version(context: &Context, name: &str, file: &str) -> Result<Response> {
    let package = writable(context, name).await?;
    if let Some((release, _)) = super::routes::find_file(&package, file) {
        context.delete_version(name, &release.version).await?;
    }
    Ok(json::ok(StatusCode::OK))
}

/// Deletes a package. Gitea has no revisions, so its clients send a placeholder without a `-`.
pub(super) async fn delete_package(
    context: &Context,
    name: &str,
    revision: &str,
) -> Result<Response> {
    let package = writable(context, name).await?;
    check_revision(&package, Some(revision).filter(|it| it.contains('-')))?;
    context.delete_package(name).await?;
    Ok(json::ok(StatusCode::OK))
}
