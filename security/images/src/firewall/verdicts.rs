//! The verdict on a version of a package, for its download and for the index that lists it.

use std::cmp::Reverse;

use platform_db::sql;
use registry_protocol::{ListedVersion, RequestedVersion, Result, Verdict};
use registry_upstream::Remote;
use scan_dependencies::Package;

use super::Firewall;
use super::policy::{FirewallPolicy, is_exempt};
use super::violations::{refusal_message, summarize};

/// The most new versions that are downloaded for their licences before an index is served.
const INSPECTED_VERSIONS: usize = 10;

/// The name and version by which advisories know a package, or else its verdict.
pub(super) type Query = std::result::Result<Package, Verdict>;

pub(super) fn query(ecosystem: &str, name: &str, version: &str) -> Query {
    Ok(Package {
        ecosystem: ecosystem.to_owned(),
        name: name.to_owned(),
        version: version.to_owned(),
        ..Package::default()
    })
}

impl FirewallPolicy {
    /// Returns the verdict on a version that cannot be checked.
    pub(super) fn unchecked(&self, cause: &str) -> Verdict {
        match self.allow_unchecked {
            true => Verdict::Allowed,
            false => Verdict::Unchecked(format!("it cannot be checked, since {cause}")),
        }
    }

    pub(super) fn license_verdict(&self, licenses: &[String]) -> Verdict {
        self.license_reason(licenses)
            .map_or(Verdict::Allowed, Verdict::Refused)
    }
}

impl Firewall {
    /// Applies the rule on severity to versions of one ecosystem.
    pub(super) async fn severity_verdicts(
        &self,
        policy: &FirewallPolicy,
        queries: Vec<Query>,
    ) -> Result<Vec<Verdict>> {
        if policy.severity.is_none() {
            return Ok(vec![Verdict::Allowed; queries.len()]);
        }
        let (advisories, packages) = (
            &self.scanner.advisories,
            Vec::from_iter(queries.iter().flatten().cloned()),
        );
        let mut unaffected = Verdict::Allowed;
        if let Some(Package { ecosystem, .. }) =
            packages.first().filter(|_| !policy.allow_unchecked)
            && !advisories.has_ecosystem(ecosystem).await?
        {
            unaffected =
                policy.unchecked(&format!("this server has no advisories for {ecosystem}"));
        }
        let mut judged = advisories
            .matches(&packages)
            .await?
            .into_iter()
            .map(|mut found| {
                found.retain(|it| policy.counts(it));
                found.sort_by_key(|it| Reverse(it.severity));
                let faults = found.iter().map(|it| match &it.fixed_version {
                    Some(fixed) => format!("{} ({}, fixed in {fixed})", it.id, it.label()),
                    None => format!("{} ({})", it.id, it.label()),
                });
                summarize("it is affected by", &Vec::from_iter(faults))
                    .map_or(unaffected.clone(), Verdict::Refused)
            });
        Ok(queries
            .into_iter()
            .filter_map(|it| it.err().or_else(|| judged.next()))
            .collect())
    }

    /// Judges a version that a client downloads.
    pub(super) async fn download_verdict(
        &self,
        policy: &FirewallPolicy,
        version: &RequestedVersion<'_>,
    ) -> Result<Verdict> {
        let queries = vec![query(
            version.inspector.ecosystem(),
            version.name,
            version.version,
        )];
        match self.severity_verdicts(policy, queries).await?.remove(0) {
            Verdict::Allowed if policy.checks_licenses() => match version.licenses().await {
                Err(_) if policy.report_only => Ok(policy.license_verdict(&[])),
                licenses => Ok(policy.license_verdict(&licenses?)),
            },
            verdict => Ok(verdict),
        }
    }

    /// Returns the versions of a package whose downloads have broken a rule. Their licences are cached.
    pub(super) async fn violating_versions(
        &self,
        remote: &Remote,
        policy: &FirewallPolicy,
        name: Option<&str>,
    ) -> Result<Vec<String>> {
        let Some(name) = name.filter(|_| policy.checks_licenses()) else {
            return Ok(Vec::new());
        };
        let select = "SELECT version FROM firewall_violations WHERE remote_id = $1 AND lower(name) = $2 ORDER BY version";
        Ok(self
            .db
            .fetch_all(sql!(select, remote.id, name.to_lowercase()))
            .await?)
    }

    /// Judges an index. A licence that needs a download is read only down to the newest allowed version.
    pub(super) async fn index_verdicts(
        &self,
        remote: &Remote,
        versions: &[ListedVersion<'_>],
    ) -> Result<Vec<Verdict>> {
        let (policy, mut package) = (self.policy(remote.id).await?, None);
        let queries = Vec::from_iter(versions.iter().map(|listed| match listed {
            ListedVersion::Language(it, _) => query(
                it.inspector.ecosystem(),
                package.insert(it.name),
                it.version,
            ),
            ListedVersion::System(it, kind) => policy.system_query(kind, it),
        }));
        let mut verdicts = self.severity_verdicts(&policy, queries).await?;
        let (known, mut downloads) = (
            self.violating_versions(remote, &policy, package).await?,
            INSPECTED_VERSIONS,
        );
        for (listed, verdict) in versions.iter().zip(&mut verdicts) {
            let (name, version) = match listed {
                ListedVersion::Language(it, _) => (it.name, it.version),
                ListedVersion::System(it, _) => (&*it.name, &*it.version),
            };
            match listed {
                _ if is_exempt(&policy.exempt, name, version) => *verdict = Verdict::Allowed,
                _ if *verdict != Verdict::Allowed || !policy.checks_licenses() => {}
                ListedVersion::System(it, _) => {
                    *verdict = policy.system_license_verdict(it.license.as_deref())
                }
                ListedVersion::Language(it, is_prerelease) => {
                    let is_next = downloads > 0 && !is_prerelease;
                    *verdict = Verdict::Unchecked("its licence has not been read".to_owned());
                    if (is_next
                        || it.inspector.lists_licenses()
                        || known.iter().any(|it| it == version))
                        && let Ok(licenses) = it.licenses().await
                    {
                        *verdict = policy.license_verdict(&licenses);
                    }
                    if is_next {
                        downloads = if matches!(verdict, Verdict::Refused(_)) {
                            downloads - 1
                        } else {
                            0
                        };
                    }
                }
            }
            if let Verdict::Refused(reason) = verdict {
                *reason = refusal_message(remote, (name, version), reason);
            }
        }
        Ok(verdicts)
    }

    /// Records a download that is not allowed, and returns the message for its client.
    pub(super) async fn enforce(
        &self,
        rules: (&Remote, &FirewallPolicy),
        subject: (&str, &str),
        verdict: Verdict,
    ) -> Option<String> {
        match verdict {
            Verdict::Allowed => None,
            Verdict::Refused(reason) | Verdict::Unchecked(reason) => {
                self.violate(rules, subject, &reason).await
            }
        }
    }
}
