//! Checks of upstreams' Debian, Alpine and RPM packages.

use registry_protocol::{RequestedFile, Result, SystemPackage};
use registry_upstream::UpstreamError;

use super::policy::{FirewallPolicy, invalid};
use super::{Firewall, is_exempt};
use crate::distribution::{Distribution, is_kernel_headers};

/// The longest value of the field `distribution`.
const DISTRIBUTION_BYTES: usize = 40;

/// Returns an example of each distribution that has a kind of package.
pub(super) fn examples(kind: &str) -> &'static str {
    match kind {
        "deb" => "'debian 12' or 'ubuntu 24.04'",
        "apk" => "'alpine 3.20', 'wolfi' or 'chainguard'",
        _ => "'almalinux 9' or 'rhel 9'",
    }
}

impl FirewallPolicy {
    /// Returns OSV's ecosystem of the distribution, if single packages can be matched with it.
    pub(super) fn ecosystem(&self, kind: &str) -> Option<String> {
        let distribution = Distribution::parse(&self.distribution);
        // An RPM file lacks the epoch of its source package.
        distribution
            .ecosystem(kind)
            .filter(|_| kind != "rpm" || distribution.lists_binaries())
    }

    /// Checks the fields that depend on the kind of system packages that a remote has, if any.
    pub(super) fn check_system(&self, kind: Option<&str>) -> Result<(), UpstreamError> {
        let is_set = !self.distribution.is_empty();
        let is_known = |kind: &str| {
            self.distribution.len() <= DISTRIBUTION_BYTES && self.ecosystem(kind).is_some()
        };
        match kind {
            None if is_set => Err(invalid(
                "distribution",
                "only Debian, Alpine and RPM remotes have one",
            )),
            Some("deb") if self.checks_licenses() => {
                let field = match self.allowed_licenses.is_empty() {
                    true => "denied_licenses",
                    false => "allowed_licenses",
                };
                Err(invalid(
                    field,
                    "the header of a Debian package has no licence",
                ))
            }
            Some(kind) if (is_set || self.severity.is_some()) && !is_known(kind) => {
                let rule = format!(
                    "name a release of a supported distribution, as in {}",
                    examples(kind)
                );
                Err(invalid("distribution", rule))
            }
            _ => Ok(()),
        }
    }

    /// Returns the reason to refuse what cannot be checked, unless that is allowed.
    fn unchecked(&self, cause: &str) -> Option<String> {
        (!self.allow_unchecked).then(|| format!("it cannot be checked, since {cause}"))
    }
}

/// Returns the branch of Alpine in a path, if an ecosystem's advisories are for another.
fn other_branch<'a>(ecosystem: &str, path: &[&'a str]) -> Option<&'a str> {
    let (own, branch) = (
        ecosystem.strip_prefix("Alpine:")?,
        *path.iter().nth_back(3)?,
    );
    let is_numbered = branch.strip_prefix('v').is_some_and(|it| it.contains('.'));
    (branch != own && (is_numbered || matches!(branch, "edge" | "latest-stable"))).then_some(branch)
}

impl Firewall {
    pub(super) async fn system_refusal(&self, file: &RequestedFile<'_>) -> Result<Option<String>> {
        let policy = self.policy(file.remote.id).await?;
        let (mut name, mut version) = file.label();
        if !policy.checks_content() || is_exempt(&policy.exempt, &name, &version) {
            return Ok(None);
        }
        let (mut reason, license) = match file.package().await {
            Ok(package) => {
                (name, version) = (package.name.clone(), package.version.clone());
                // Older packages write the operator in lower case.
                let license = package
                    .license
                    .as_ref()
                    .map(|it| it.replace(" and ", " AND "));
                (self.system_reason(&policy, file, &package).await?, license)
            }
            Err(error) if matches!(error.status.as_u16(), 400 | 413) => (
                policy.unchecked(&format!("it is unreadable: {}", error.message)),
                None,
            ),
            Err(_) if policy.report_only => return Ok(None),
            Err(error) => return Err(error),
        };
        if reason.is_none() && policy.checks_licenses() {
            reason = policy.license_reason(license.as_slice());
        }
        let Some(reason) = reason.filter(|_| !is_exempt(&policy.exempt, &name, &version)) else {
            return Ok(None);
        };
        Ok(self
            .violate((file.remote, &*policy), (&name, &version), &reason)
            .await)
    }

    /// Returns the reason why a package breaks the rule on severity.
    async fn system_reason(
        &self,
        policy: &FirewallPolicy,
        file: &RequestedFile<'_>,
        package: &SystemPackage,
    ) -> Result<Option<String>> {
        if policy.severity.is_none() || is_kernel_headers(&package.name) {
            return Ok(None);
        }
        let subject = match Distribution::parse(&policy.distribution).lists_binaries() {
            true => Some((&*package.name, &*package.version)),
            false => package.source.as_ref().map(|it| (&*it.0, &*it.1)),
        };
        let Some((ecosystem, subject)) = policy.ecosystem(file.inspector.kind).zip(subject) else {
            return Ok(policy.unchecked("the rules name no supported distribution"));
        };
        if let Some(branch) = other_branch(&ecosystem, &file.path()) {
            let cause = format!("the rules are for {}, not {branch}", policy.distribution);
            return Ok(policy.unchecked(&cause));
        }
        self.vulnerability_reason(policy, &ecosystem, subject).await
    }
}
