//! Whether a later remote of a virtual registry may respond in place of one that has failed.
//!
//! Anybody can publish a private package's name at a public upstream, so a private remote is never skipped.
//! An address does not prove that a remote is public, so skipping one for new content also needs `skip_when_down`.

use platform_db::{SqlBuilder, sql};
use url::Host;

use crate::limits::RECENT_PERIOD;
use crate::versions::{name_key, version_key};
use crate::{Remote, UpstreamError, Upstreams};

/// The last labels of host names that exist only in private networks.
const PRIVATE_DOMAINS: [&str; 7] = [
    "internal", "local", "lan", "corp", "intranet", "svc", "arpa",
];

fn is_private_host(host: &Host<&str>) -> bool {
    match host {
        Host::Ipv4(address) => {
            address.is_private() || matches!(address.octets(), [100, 64..128, ..])
        }
        Host::Ipv6(address) => address.is_unique_local(),
        Host::Domain(name) => name
            .trim_end_matches('.')
            .rsplit_once('.')
            .is_none_or(|it| PRIVATE_DOMAINS.contains(&it.1)),
    }
}

impl Remote {
    /// Whether it has credentials, a check of access or a private address.
    pub fn has_private_settings(&self) -> bool {
        let settings = &self.settings;
        settings.has_password
            || !settings.username.is_empty()
            || !settings.access_check_path.is_empty()
            || self.has_private_address()
    }

    pub(crate) fn has_private_address(&self) -> bool {
        let url = self.url("").ok();
        url.as_ref()
            .and_then(|it| it.host())
            .is_none_or(|it| is_private_host(&it))
    }
}

impl Upstreams {
    /// Notes that an upstream has refused access, for longer than the failure itself is remembered.
    pub(crate) fn note_refusal(&self, remote: &Remote) {
        let until = self.registry.db.now().plus(RECENT_PERIOD * 2);
        self.refusing.insert(remote.id, until);
    }

    /// Whether a remote has credentials, a check of access or a private address, or has just been refused.
    pub fn is_private(&self, remote: &Remote) -> bool {
        remote.has_private_settings()
            || self.refusing.get(&remote.id) > Some(self.registry.db.now())
    }

    /// Whether a remote has served a file of a package, or of one of its versions.
    #[boxed::future]
    pub async fn has_served(
        &self,
        remote: &Remote,
        name: &str,
        version: Option<&str>,
    ) -> Result<bool, UpstreamError> {
        let select = "SELECT scope FROM registry_cached_files WHERE scope = $1 AND name_key = $2";
        let mut query = SqlBuilder::new(sql!(select, remote.id, name_key(name)));
        if let Some(version) = version {
            query.push(sql!("AND version_key = $1", version_key(version)));
        }
        let query = query.push(sql!("LIMIT 1")).build();
        Ok(self
            .registry
            .db
            .fetch_optional::<i64>(query)
            .await?
            .is_some())
    }

    /// Whether the next of `all` remotes may be asked after this one's upstream has failed. This one must not be
    /// private. Unless it has `skip_when_down` and has never served the package, the content must have come from
    /// another remote before.
    #[boxed::future]
    pub async fn may_skip(
        &self,
        remote: &Remote,
        all: &[&Remote],
        name: &str,
        version: Option<&str>,
    ) -> Result<bool, UpstreamError> {
        if self.is_private(remote) || self.has_served(remote, name, version).await? {
            return Ok(false);
        }
        if remote.settings.skip_when_down
            && (version.is_none() || !self.has_served(remote, name, None).await?)
        {
            return Ok(true);
        }
        for other in all {
            if self.has_served(other, name, version).await? {
                return Ok(true);
            }
        }
        Ok(false)
    }
}

#[cfg(test)]
mod tests {
    use url::Url;

    #[test]
    fn hosts_of_private_networks_are_recognised() {
        for (hosts, expected) in [
            (
                "10.1.2.3 100.64.0.1 [fd00::1] nexus Nexus.Corp. repo.ci.svc.cluster.local",
                true,
            ),
            ("203.0.113.1 [2001:db8::1] local.example.org", false),
        ] {
            for host in hosts.split(' ') {
                let url = Url::parse(&format!("https://{host}")).unwrap();
                assert_eq!(
                    super::is_private_host(&url.host().unwrap()),
                    expected,
                    "{host}"
                );
            }
        }
    }
}
