//! Checks of upstreams' packages, and the advisories that audits serve.

use std::cmp::Reverse;

use async_trait::async_trait;
use registry_protocol::{Advisory, PackageSecurity, RequestedFile, RequestedVersion, Result};
use review_dependencies::ListedAdvisory;
use scan_dependencies::Package;

use super::policy::FirewallPolicy;
use super::violations::summarize;
use super::{Firewall, is_exempt};

fn convert(ecosystem: &str, listed: ListedAdvisory) -> Option<Advisory> {
    let advisory = &listed.advisory;
    let (id, aliases) = advisory.ids().split_first()?;
    Some(Advisory {
        package: listed.package,
        id: id.clone(),
        aliases: aliases.to_vec(),
        summary: match advisory.summary() {
            "" => id.clone(),
            summary => summary.to_owned(),
        },
        severity: listed.severity.as_str(),
        modified: listed.modified,
        intervals: Some(advisory.intervals(ecosystem)).filter(|it| !it.is_empty())?,
    })
}

#[async_trait]
impl PackageSecurity for Firewall {
    async fn revision(&self, ecosystem: &str) -> Result<Option<String>> {
        let advisories = &self.scanner.advisories;
        Ok(match advisories.has_ecosystem(ecosystem).await? {
            true => Some(advisories.revision().await?),
            false => None,
        })
    }

    async fn advisories(&self, ecosystem: &str, names: Option<&[String]>) -> Result<Vec<Advisory>> {
        let listed = self.scanner.advisories.list(ecosystem, names).await?;
        Ok(listed
            .into_iter()
            .filter_map(|it| convert(ecosystem, it))
            .collect())
    }

    async fn file_refusal(&self, file: &RequestedFile<'_>) -> Result<Option<String>> {
        self.system_refusal(file).await
    }

    async fn refusal(&self, version: &RequestedVersion<'_>) -> Result<Option<String>> {
        let policy = self.policy(version.remote.id).await?;
        if !policy.checks_content() || is_exempt(&policy.exempt, version.name, version.version) {
            return Ok(None);
        }
        let (ecosystem, subject) = (
            version.inspector.ecosystem(),
            (version.name, version.version),
        );
        let mut reason = self
            .vulnerability_reason(&policy, ecosystem, subject)
            .await?;
        if reason.is_none() && policy.checks_licenses() {
            let licenses = match version.licenses().await {
                Err(_) if policy.report_only => Vec::new(),
                licenses => licenses?,
            };
            reason = policy.license_reason(&licenses);
        }
        Ok(match reason {
            Some(reason) => {
                self.violate((version.remote, &*policy), subject, &reason)
                    .await
            }
            None => None,
        })
    }
}

impl Firewall {
    pub(super) async fn vulnerability_reason(
        &self,
        policy: &FirewallPolicy,
        ecosystem: &str,
        (name, version): (&str, &str),
    ) -> Result<Option<String>> {
        let advisories = &self.scanner.advisories;
        if policy.severity.is_none() {
            return Ok(None);
        } else if !policy.allow_unchecked && !advisories.has_ecosystem(ecosystem).await? {
            return Ok(Some(format!(
                "it cannot be checked, since this server has no advisories for {ecosystem}"
            )));
        }
        let package = Package {
            ecosystem: ecosystem.to_owned(),
            name: name.to_owned(),
            version: version.to_owned(),
            ..Package::default()
        };
        let mut found = advisories.matches(&[package]).await?.concat();
        found.retain(|it| policy.counts(it));
        found.sort_by_key(|it| Reverse(it.severity));
        let faults = found.iter().map(|it| match &it.fixed_version {
            Some(fixed) => format!("{} ({}, fixed in {fixed})", it.id, it.label()),
            None => format!("{} ({})", it.id, it.label()),
        });
        Ok(summarize("it is affected by", &Vec::from_iter(faults)))
    }
}
