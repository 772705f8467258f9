//! Refusing single versions of upstream packages.

use registry_upstream::{Denials, Remote};

use crate::{Context, Error, Format, PackageIndex, Release, Result, VersionState};

/// Returns the message for a denied version. Denying a release denies each platform's build of it.
fn denial(format: &dyn Format, denials: &Denials, name: &str, version: &str) -> Option<String> {
    (denials.refusal(name, version)).or_else(|| denials.refusal(name, format.release_of(version)))
}

/// Yanks a package's denied versions, so that clients choose others.
pub(crate) fn yank_denied(format: &dyn Format, denials: &Denials, index: &mut PackageIndex) {
    for release in &mut index.releases {
        if let Some(message) = denial(format, denials, &index.name, &release.version) {
            (release.state, release.reason) = (VersionState::Yanked, message);
            index.aliases.retain(|_, it| *it != release.version);
        }
    }
}

impl Context {
    /// Fails if a remote may not serve a version. It runs before any file of the version is fetched.
    /// There is no release if no index lists the file.
    pub(crate) async fn check_version(
        &self,
        remote: &Remote,
        name: &str,
        version: &str,
        _release: Option<&Release>,
    ) -> Result<()> {
        if self.format.is_exempt_from_refusal(&self.path()) {
            return Ok(());
        }
        // A version that one remote denies must not come from the next instead.
        let remotes = &self.source.remotes;
        let position = remotes.iter().position(|it| it.id == remote.id);
        for remote in &remotes[..position.map_or(remotes.len(), |at| at + 1)] {
            let denials = self.server.upstreams.denials(remote).await?;
            if let Some(message) = denial(self.format, &denials, name, version) {
                return Err(Error::forbidden(message));
            }
        }
        Ok(())
    }
}
