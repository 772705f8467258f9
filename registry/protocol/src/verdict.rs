//! The firewall's verdict on a version, and its effect on an upstream's index.

use registry_upstream::Remote;

use crate::upstream::Subject;
use crate::{Context, PackageIndex, RequestedVersion, Result, SystemPackage, VersionState};

/// The result of a remote's rules for one version. Indexes and downloads get it from the same code.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Verdict {
    /// It breaks no rule.
    Allowed,
    /// It breaks a rule, for this reason.
    Refused(String),
    /// A rule could not be applied, for this reason. It stays listed, but is not served.
    Unchecked(String),
}

/// A version in an upstream's index.
#[derive(Debug)]
pub enum ListedVersion<'a> {
    /// A version of a language's package, and whether it is a pre-release.
    Language(RequestedVersion<'a>, bool),
    /// A system package, with its [kind](crate::SystemInspector::kind).
    System(SystemPackage, &'static str),
}

impl Context {
    /// Returns a text that changes with the verdicts on an index, or `None` if nothing can be refused.
    pub(crate) async fn firewall_revision(
        &self,
        remote: &Remote,
        subject: Subject<'_>,
    ) -> Result<Option<String>> {
        let is_checked =
            self.format.inspector().is_some() || self.format.system_inspector().is_some();
        match (self.server.security.get().filter(|_| is_checked), subject) {
            (Some(security), Subject::Package(name)) => {
                security.rules_revision(remote, Some(name)).await
            }
            (Some(security), Subject::Catalog(_)) => security.rules_revision(remote, None).await,
            (None, _) => Ok(None),
        }
    }

    /// Yanks the refused versions, so that a range selects another, and returns their positions.
    ///
    /// If a package has no other stable version, they stay: only a download shows the reason in every client.
    pub(crate) async fn yank_refused(
        &self,
        remote: &Remote,
        subject: Subject<'_>,
        packages: &mut [PackageIndex],
    ) -> Result<Vec<(usize, usize)>> {
        let has_rules = self.firewall_revision(remote, subject).await?.is_some();
        let Some(security) = self.server.security.get().filter(|_| has_rules) else {
            return Ok(Vec::new());
        };
        let (mut positions, mut versions) = (Vec::new(), Vec::new());
        for (package, index) in packages
            .iter()
            .enumerate()
            .filter(|it| it.1.releases.len() > 1)
        {
            let mut offered = Vec::from_iter(index.releases.iter().enumerate());
            offered.retain(|it| !it.1.is_yanked());
            offered.sort_by(|a, b| self.format.compare_versions(&b.1.version, &a.1.version));
            for (at, release) in offered {
                let listed = match (self.format.inspector(), self.format.system_inspector()) {
                    // The catalog of a language only points to each package's own index.
                    (Some(inspector), _) if matches!(subject, Subject::Package(_)) => {
                        let version = self.requested_version(
                            remote,
                            inspector,
                            (&index.name, &release.version),
                            Some(release),
                        );
                        Some(ListedVersion::Language(
                            version,
                            self.format.is_prerelease(&release.version),
                        ))
                    }
                    (_, Some(inspector)) => (inspector.listed)(&index.name, release)
                        .map(|it| ListedVersion::System(it, inspector.kind)),
                    _ => None,
                };
                positions.extend(listed.is_some().then_some((package, at)));
                versions.extend(listed);
            }
        }
        let verdicts = Vec::from_iter(
            positions
                .into_iter()
                .zip(security.verdicts(remote, &versions).await?),
        );
        let mut refused = Vec::new();
        for group in verdicts.chunk_by(|a, b| a.0.0 == b.0.0) {
            let is_other = |((package, at), verdict): &((usize, usize), Verdict)| {
                !matches!(verdict, Verdict::Refused(_))
                    && !self
                        .format
                        .is_prerelease(&packages[*package].releases[*at].version)
            };
            let end = match group.iter().position(is_other) {
                None => 0,
                // These clients take the newest version unless one is pinned.
                Some(newest) if self.format.system_inspector().is_some() => newest,
                Some(_) => group.len(),
            };
            for ((package, at), verdict) in &group[..end] {
                if let Verdict::Refused(message) = verdict {
                    let PackageIndex {
                        releases, aliases, ..
                    } = &mut packages[*package];
                    (releases[*at].state, releases[*at].reason) =
                        (VersionState::Yanked, message.clone());
                    aliases.retain(|_, it| *it != releases[*at].version);
                    refused.push((*package, *at));
                }
            }
        }
        Ok(refused)
    }
}
