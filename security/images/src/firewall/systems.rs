//! Checks of upstreams' Debian, Alpine and RPM packages.

use registry_protocol::{RequestedFile, Result, SystemPackage, Verdict};
use registry_upstream::UpstreamError;

use super::policy::{FirewallPolicy, invalid};
use super::verdicts::{Query, query};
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

    pub(super) fn system_query(&self, kind: &str, package: &SystemPackage) -> Query {
        let subject = match Distribution::parse(&self.distribution).lists_binaries() {
            true => Some((&package.name, &package.version)),
            false => package.source.as_ref().map(|it| (&it.0, &it.1)),
        };
        match self.ecosystem(kind).zip(subject) {
            _ if is_kernel_headers(&package.name) => Err(Verdict::Allowed),
            Some((ecosystem, (name, version))) => query(&ecosystem, name, version),
            None => Err(self.unchecked("the rules name no supported distribution")),
        }
    }

    pub(super) fn system_license_verdict(&self, license: Option<&str>) -> Verdict {
        // Older packages write the operator in lower case.
        self.license_verdict(license.map(|it| it.replace(" and ", " AND ")).as_slice())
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
        let (mut verdict, license) = match file.package().await {
            Ok(package) => {
                (name, version) = (package.name.clone(), package.version.clone());
                let mut query = policy.system_query(file.inspector.kind, &package);
                if let Some(branch) = query
                    .as_ref()
                    .ok()
                    .and_then(|it| other_branch(&it.ecosystem, &file.path()))
                {
                    query = Err(policy.unchecked(&format!(
                        "the rules are for {}, not {branch}",
                        policy.distribution
                    )));
                }
                (
                    self.severity_verdicts(&policy, vec![query])
                        .await?
                        .remove(0),
                    package.license.clone(),
                )
            }
            Err(error) if matches!(error.status.as_u16(), 400 | 413) => (
                policy.unchecked(&format!("it is unreadable: {}", error.message)),
                None,
            ),
            Err(_) if policy.report_only => return Ok(None),
            Err(error) => return Err(error),
        };
        if is_exempt(&policy.exempt, &name, &version) {
            return Ok(None);
        } else if verdict == Verdict::Allowed && policy.checks_licenses() {
            verdict = policy.system_license_verdict(license.as_deref());
        }
        Ok(self
            .enforce((file.remote, &policy), (&name, &version), verdict)
            .await)
    }
}
