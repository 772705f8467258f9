//! Checks of upstreams' packages, and the advisories that audits serve.

use async_trait::async_trait;
use registry_protocol::{
    Advisory, ListedVersion, PackageSecurity, RequestedFile, RequestedVersion, Result, Verdict,
};
use registry_upstream::Remote;
use review_dependencies::ListedAdvisory;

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
        let verdict = self.download_verdict(&policy, version).await?;
        Ok(self
            .enforce(
                (version.remote, &policy),
                (version.name, version.version),
                verdict,
            )
            .await)
    }

    async fn rules_revision(
        &self,
        remote: &Remote,
        package: Option<&str>,
    ) -> Result<Option<String>> {
        let policy = self.policy(remote.id).await?;
        if !policy.checks_content() || policy.report_only {
            return Ok(None);
        }
        let (advisories, known) = (
            self.scanner.advisories.revision().await?,
            self.violating_versions(remote, &policy, package).await?,
        );
        Ok(Some(format!("{policy:?} {advisories} {known:?}")))
    }

    async fn verdicts(
        &self,
        remote: &Remote,
        versions: &[ListedVersion<'_>],
    ) -> Result<Vec<Verdict>> {
        self.index_verdicts(remote, versions).await
    }
}
