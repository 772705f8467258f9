//! The `[frontend]` settings.

mod fsck;
mod proxies;
mod sign_in;
mod sign_up;
mod ssh;

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::time::Duration;

use domain::PasswordCost;
use domain::secrets::{EncryptionKey, Keyring};
use frontend_ssh::{Authorities, AuthorityError};
use http::uri::{Authority, Scheme, Uri};
use platform_outbound::{MailConfig, MailConfigError, Mailer};
use platform_resources::{Disk, DiskConfig, Probe};
use serde::Deserialize;

use crate::admission::RateLimitsConfig;

pub use fsck::{FsckConfig, FsckConfigError};
pub use proxies::Proxies;
pub use sign_in::{PasswordPolicy, SignInConfig};
pub use sign_up::SignUpConfig;
pub use ssh::SshConfig;

/// A frontend's settings. The defaults are for production.
#[derive(Clone, Debug, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Config {
    /// The directory of caches and incoming pushes. It can be deleted while no frontend runs, and
    /// cannot be shared. Not a setting: it is inside the data directory.
    #[serde(skip)]
    pub cache_directory: PathBuf,
    /// The disk space of all caches, indexes and temporary files; 0 for what the file system allows.
    pub disk_bytes: u64,
    /// Whether a storage node shares the disk.
    #[serde(skip)]
    pub is_beside_node: bool,
    /// The free space below which storage nodes refuse content.
    #[serde(skip)]
    pub node_reserve_bytes: u64,
    /// Measures threads. Without it, requests are not paced.
    #[serde(skip)]
    pub probe: Option<Probe>,
    /// Hourly limits on page and API requests.
    pub rate_limits: RateLimitsConfig,
    /// The size limit of the pack cache. A repository in use may exceed it.
    pub cache_bytes: u64,
    /// Disk space for generated packs that several clients share: those being sent and those
    /// requested more than once.
    pub answer_bytes: u64,
    /// The size from which a stored pack gets its own URI, for clients that support it
    /// (`fetch.uriProtocols`, `transfer.bundleURI`); 0 for none.
    pub linked_pack_bytes: u64,
    /// The URL that users see, such as `https://git.example.org` or `https://example.org/git`. If
    /// unset, each request's `Host` and a trusted proxy's headers are used.
    pub public_url: Option<String>,
    /// The most bytes of one push's pack.
    pub max_push_bytes: u64,
    /// The most objects of one push.
    pub max_push_objects: u32,
    /// The most bytes of one object in a push.
    pub max_object_bytes: u64,
    /// The size limit of a fetch request, and of any compressed request after decompression.
    pub max_negotiation_bytes: u64,
    /// Fetches and clones that are served at the same time; those from large
    /// repositories count as several, up to eight.
    pub concurrent_fetches: u32,
    /// Pushes that are served at the same time; those over 1 MiB count as several, up
    /// to 32.
    pub concurrent_pushes: u32,
    /// Requests of the API and of pages that are served at the same time.
    pub concurrent_requests: u32,
    /// The share of each of these that one tenant may use, in percent.
    pub tenant_share_percent: u32,
    /// Open connections.
    pub max_connections: usize,
    /// Open connections per address or IPv6 network.
    pub max_connections_of_address: usize,
    /// Networks of proxies whose `X-Forwarded-For` and `X-Forwarded-Proto` are trusted, such as
    /// `10.0.0.0/8,192.0.2.1`.
    pub trusted_proxies: String,
    /// Threads that work on one fetch.
    pub fetch_threads: usize,
    /// Threads that work on one push.
    pub push_threads: usize,
    /// The most bytes of one large file (Git LFS).
    pub lfs_max_object_bytes: u64,
    /// The number of packs at which an opened repository is maintained; 0 for never.
    pub maintenance_packs: u32,
    /// Threads for maintenance, which handles one repository at a time.
    pub maintenance_threads: usize,
    /// Hours for which unreachable objects are kept after maintenance finds them, and entries of the
    /// ref history after their change; 0 for ever.
    pub unreachable_hours: u32,
    /// Whether a push to a repository that does not exist in one's own
    /// namespace makes it.
    pub push_to_create: bool,
    /// Whether a repository made by a push is private.
    pub push_to_create_private: bool,
    /// For how many hours a deleted repository can be restored; 0 deletes at
    /// once. What is deleted keeps the window it was deleted with.
    pub undelete_hours: u32,
    /// The background jobs that this frontend runs.
    pub job_role: platform_jobs::Role,
    /// The most background jobs that it runs at once.
    pub job_concurrency: usize,
    /// The number of due jobs from which changes are held back; 0 for no limit.
    pub job_backlog_limit: u64,
    /// How long a change waits for a smaller backlog before it is refused, in seconds.
    pub job_backlog_wait_seconds: u64,
    /// The staleness allowed for refs and permissions of fetches over HTTP, in seconds; 0 for
    /// linearizable reads.
    pub fetch_staleness_seconds: u64,
    /// The greatest age of the data that reading requests get, in seconds; 0 for exact reads.
    pub local_reads_seconds: u64,
    /// The same while no quorum can be reached; 0 to fail instead.
    pub offline_reads_seconds: u64,
    /// How long the webhooks of an event wait, in seconds, so that bounded reads show the event.
    pub webhook_delay_seconds: u16,
    /// The deduplication domain of new content, by owner name; the default is 0. `devflow cluster
    /// policy assign` gives domains their policies.
    pub domains: BTreeMap<String, u64>,
    /// Stored files: LFS objects, image layers and packages.
    pub blobs: platform_blobs::Config,
    /// The storage limits of accounts without an override.
    pub quotas: domain::quotas::QuotaDefaults,
    /// How long audit events are kept.
    pub audit: domain::audit::Retention,
    /// Faults of pushed objects that are accepted.
    pub fsck: FsckConfig,
    /// Signing in with passwords.
    pub sign_in: SignInConfig,
    /// Self-registration.
    pub sign_up: SignUpConfig,
    /// Outgoing mail. Its settings are the top-level `[mail]` section.
    #[serde(skip)]
    pub mail: MailConfig,
    /// Git over SSH.
    pub ssh: SshConfig,
    /// The cost of password hashing.
    #[serde(skip)]
    pub password_cost: PasswordCost,
    /// The keys that encrypt secrets at rest. They come from the `[secrets]` settings.
    #[serde(skip)]
    pub keyring: Keyring,
    /// The address for links in mail and for SAML, where `public_url` is not set.
    pub link_url: Option<String>,
    /// The text at the top of every page.
    pub announcement: String,
    /// The restrictions on all owners.
    pub policy: domain::policy::Policy,
    /// The client that relays requests for confined content to its region.
    #[serde(skip)]
    pub relay_client: Option<platform_outbound::HttpClient>,
}

impl Default for Config {
    fn default() -> Self {
        Self {
            cache_directory: PathBuf::from("frontend-cache"),
            disk_bytes: 0,
            is_beside_node: false,
            node_reserve_bytes: 0,
            probe: None,
            rate_limits: RateLimitsConfig::default(),
            cache_bytes: 20 << 30,
            answer_bytes: 4 << 30,
            linked_pack_bytes: 8 << 20,
            public_url: None,
            max_push_bytes: 4 << 30,
            max_push_objects: 20_000_000,
            max_object_bytes: 512 << 20,
            max_negotiation_bytes: 32 << 20,
            concurrent_fetches: 64,
            concurrent_pushes: 64,
            concurrent_requests: 256,
            tenant_share_percent: 50,
            max_connections: 4096,
            max_connections_of_address: 1024,
            trusted_proxies: String::new(),
            fetch_threads: 1,
            push_threads: 2,
            lfs_max_object_bytes: 64 << 30,
            maintenance_packs: 50,
            maintenance_threads: 1,
            unreachable_hours: 90 * 24,
            push_to_create: true,
            push_to_create_private: true,
            undelete_hours: 7 * 24,
            job_role: platform_jobs::Role::All,
            job_concurrency: platform_jobs::Config::default().concurrency,
            job_backlog_limit: 50_000,
            job_backlog_wait_seconds: 10,
            fetch_staleness_seconds: 0,
            local_reads_seconds: 0,
            offline_reads_seconds: 0,
            webhook_delay_seconds: 0,
            domains: BTreeMap::new(),
            blobs: platform_blobs::Config::default(),
            quotas: Default::default(),
            audit: Default::default(),
            fsck: FsckConfig::default(),
            sign_in: SignInConfig::default(),
            sign_up: SignUpConfig::default(),
            mail: MailConfig::default(),
            ssh: SshConfig::default(),
            password_cost: PasswordCost::Production,
            keyring: Keyring::default(),
            link_url: None,
            announcement: String::new(),
            policy: Default::default(),
            relay_client: None,
        }
    }
}

/// A validated configuration.
#[derive(Clone, Debug)]
pub struct CheckedConfig {
    /// The settings as given.
    config: Config,
    fsck_policy: git_pack::FsckPolicy,
    /// The public URL without a trailing slash, if it was given.
    pub public_url: Option<String>,
    /// The trusted SSH certificate authorities.
    pub authorities: Authorities,
    /// The SMTP client, if mail is configured. Then there is also a public URL.
    pub(crate) mailer: Option<Mailer>,
    /// `public_url`, or else `link_url`.
    pub link_url: Option<String>,
    /// The trusted proxies.
    pub proxies: Proxies,
    /// The disk budget.
    pub disk: Disk,
}

/// The reason why a configuration is invalid.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ConfigError {
    /// Not a URL of `http` or `https` with a plain path.
    #[error("public_url {0:?}: use the form https://git.example.org or https://example.org/git")]
    PublicUrl(String),
    /// Not a list of networks.
    #[error("trusted_proxies {0:?}: use the form 10.0.0.0/8,192.0.2.1")]
    Proxies(String),
    /// Not the public key of an authority.
    #[error("ssh.user_authorities: {0}")]
    Authority(#[from] AuthorityError),
    /// Not a URL of SSH without path.
    #[error("ssh.public_url {0:?}: use the form ssh://git@git.example.org:2222, without a path")]
    SshUrl(String),
    /// An invalid entry in `[frontend.fsck]`.
    #[error(transparent)]
    Fsck(#[from] FsckConfigError),
    /// An invalid entry in `[mail]`.
    #[error(transparent)]
    Mail(#[from] MailConfigError),
    /// Links in mail must not depend on a request's `Host`.
    #[error(
        "mail needs frontend.public_url, with which the links in it begin, or the site's address in the general settings"
    )]
    MailWithoutUrl,
    /// Sign-ups cannot be confirmed.
    #[error("frontend.sign_up.confirm_email needs mail: set mail.host and mail.from")]
    ConfirmationWithoutMail,
    /// New accounts could not sign in.
    #[error("frontend.sign_up.enabled needs frontend.sign_in.passwords = \"on\"")]
    SignUpWithoutPasswords,
    /// A limit is too small to work.
    #[error("{name} must be at least {least}")]
    TooSmall {
        /// The field.
        name: &'static str,
        /// Its minimum.
        least: u64,
    },
}

impl Config {
    /// Small limits, cheap passwords and a fixed encryption key.
    pub fn for_testing(cache_directory: PathBuf) -> Self {
        Self {
            cache_directory,
            cache_bytes: 1 << 30,
            max_push_bytes: 64 << 20,
            max_negotiation_bytes: 1 << 20,
            concurrent_fetches: 8,
            concurrent_pushes: 8,
            maintenance_packs: 0,
            linked_pack_bytes: 1,
            max_connections: 256,
            password_cost: PasswordCost::Testing,
            keyring: Keyring::new(vec![EncryptionKey::from_bytes([0; 32])]),
            ..Self::default()
        }
    }

    fn mailer(&self) -> Result<Option<Mailer>, ConfigError> {
        match Mailer::new(&self.mail)? {
            Some(_) if self.public_url.is_none() && self.link_url.is_none() => {
                Err(ConfigError::MailWithoutUrl)
            }
            None if self.sign_up.confirm_email => Err(ConfigError::ConfirmationWithoutMail),
            mailer => Ok(mailer),
        }
    }

    /// Validates the settings.
    pub fn validate(self) -> Result<CheckedConfig, ConfigError> {
        let at_least = |name, value: u64, least| {
            if value < least {
                Err(ConfigError::TooSmall { name, least })
            } else {
                Ok(())
            }
        };
        at_least("max_push_bytes", self.max_push_bytes, 1)?;
        at_least("max_push_objects", self.max_push_objects.into(), 1)?;
        at_least("max_object_bytes", self.max_object_bytes, 1)?;
        at_least("max_negotiation_bytes", self.max_negotiation_bytes, 4096)?;
        at_least("concurrent_fetches", self.concurrent_fetches.into(), 1)?;
        at_least("concurrent_pushes", self.concurrent_pushes.into(), 1)?;
        at_least("concurrent_requests", self.concurrent_requests.into(), 1)?;
        at_least("tenant_share_percent", self.tenant_share_percent.into(), 1)?;
        at_least("max_connections", self.max_connections as u64, 1)?;
        let of_address = self.max_connections_of_address as u64;
        at_least("max_connections_of_address", of_address, 1)?;
        at_least("fetch_threads", self.fetch_threads as u64, 1)?;
        at_least("job_concurrency", self.job_concurrency as u64, 1)?;
        at_least("push_threads", self.push_threads as u64, 1)?;
        at_least("maintenance_threads", self.maintenance_threads as u64, 1)?;
        at_least("blobs.grace (seconds)", self.blobs.grace.as_secs(), 1)?;
        let expiry = self.blobs.session_expiry.as_secs();
        at_least("blobs.session_expiry (seconds)", expiry, 1)?;
        if self.sign_up.enabled && self.sign_in.passwords != PasswordPolicy::On {
            return Err(ConfigError::SignUpWithoutPasswords);
        }
        let ssh = &self.ssh;
        at_least("ssh.max_connections", ssh.max_connections as u64, 1)?;
        let of_address = ssh.max_connections_of_address as u64;
        at_least("ssh.max_connections_of_address", of_address, 1)?;
        at_least("ssh.max_strangers", ssh.max_strangers as u64, 1)?;
        if let Some(url) = &ssh.public_url {
            check_ssh_url(url)?;
        }
        let authorities = ssh.user_authorities.iter().map(String::as_str);
        let authorities = Authorities::parse(authorities)?;
        let proxies = Proxies::parse(&self.trusted_proxies);
        let proxies = proxies.ok_or_else(|| ConfigError::Proxies(self.trusted_proxies.clone()))?;
        let public_url = self
            .public_url
            .as_deref()
            .map(parse_public_url)
            .transpose()?;
        Ok(CheckedConfig {
            fsck_policy: self.fsck.policy()?,
            mailer: self.mailer()?,
            link_url: public_url
                .as_deref()
                .or(self.link_url.as_deref())
                .map(parse_public_url)
                .transpose()?,
            disk: Disk::new(DiskConfig {
                directory: self.cache_directory.clone(),
                max_bytes: self.disk_bytes,
                node_reserve: self.is_beside_node.then_some(self.node_reserve_bytes),
            }),
            config: self,
            public_url,
            authorities,
            proxies,
        })
    }
}

impl std::ops::Deref for CheckedConfig {
    type Target = Config;

    fn deref(&self) -> &Config {
        &self.config
    }
}

impl CheckedConfig {
    /// Returns the settings of the blob service.
    pub fn blob_service(&self) -> platform_blobs::Config {
        platform_blobs::Config {
            cache_directory: Some(self.cache_directory.join("blobs")),
            disk: self.disk.clone(),
            threads: self.push_threads,
            ..self.blobs.clone()
        }
    }

    /// Returns the settings of the git store.
    pub fn git_store(&self) -> git_store::Config {
        let hours = u64::from(self.unreachable_hours);
        git_store::Config {
            cache_directory: self.cache_directory.clone(),
            disk: self.disk.clone(),
            cache_bytes: self.cache_bytes,
            answer_bytes: self.answer_bytes,
            concurrent_fetches: self.concurrent_fetches,
            fetch_threads: self.fetch_threads,
            push_threads: self.push_threads,
            max_push_bytes: self.max_push_bytes,
            max_push_objects: self.max_push_objects,
            max_object_bytes: self.max_object_bytes,
            fsck: self.fsck_policy.clone().into(),
            maintenance_packs: self.maintenance_packs,
            maintenance_threads: self.maintenance_threads,
            unreachable_kept: (hours > 0).then(|| Duration::from_secs(hours * 3600)),
            offloaded_pack_bytes: Some(self.linked_pack_bytes).filter(|bytes| *bytes > 0),
        }
    }

    /// Returns how long a deleted repository can be restored.
    pub fn undelete_window(&self) -> Duration {
        Duration::from_secs(u64::from(self.config.undelete_hours) * 3600)
    }
}

fn check_ssh_url(text: &str) -> Result<(), ConfigError> {
    let uri: Option<Uri> = text.parse().ok();
    let is_fit = uri.is_some_and(|uri| {
        uri.scheme_str() == Some("ssh")
            && matches!(uri.path(), "" | "/")
            && uri.query().is_none()
            && !text.ends_with('/')
    });
    match is_fit {
        true => Ok(()),
        false => Err(ConfigError::SshUrl(text.to_owned())),
    }
}

fn parse_public_url(text: &str) -> Result<String, ConfigError> {
    let refuse = || ConfigError::PublicUrl(text.to_owned());
    let uri: Uri = text.parse().map_err(|_| refuse())?;
    let scheme = uri
        .scheme()
        .filter(|s| **s == Scheme::HTTP || **s == Scheme::HTTPS);
    let scheme = scheme.ok_or_else(refuse)?;
    let authority: &Authority = uri.authority().ok_or_else(refuse)?;
    if uri.query().is_some() || authority.as_str().contains('@') {
        return Err(refuse());
    }
    let sub_path = crate::request::parse_sub_path(uri.path()).ok_or_else(refuse)?;
    Ok(format!("{scheme}://{authority}{sub_path}"))
}

#[cfg(test)]
mod tests {
    use super::{Config, ConfigError};
    use crate::config::SshConfig;

    #[test]
    fn the_defaults_are_valid() {
        assert!(Config::default().validate().is_ok());
    }

    #[test]
    fn a_public_url_is_an_origin_and_a_plain_path() {
        let check = |url: &str| {
            let config = Config {
                public_url: Some(url.to_owned()),
                ..Config::default()
            };
            config.validate().map(|checked| checked.public_url.unwrap())
        };
        assert_eq!(
            check("https://git.example.org/").unwrap(),
            "https://git.example.org"
        );
        assert_eq!(check("http://[::1]:3000").unwrap(), "http://[::1]:3000");
        assert_eq!(check("https://a/b/c/").unwrap(), "https://a/b/c");
        for url in [
            "",
            "git.example.org",
            "ftp://a",
            "https://a/b/../c",
            "https://a//b",
            "https://a/b%20c",
            "https://a/v2",
            "https://u@a",
            "https://a?b",
        ] {
            assert_eq!(
                check(url),
                Err(ConfigError::PublicUrl(url.to_owned())),
                "{url}"
            );
        }
    }

    #[test]
    fn what_is_said_of_ssh_is_checked() {
        let check = |ssh: SshConfig| {
            let config = Config {
                ssh,
                ..Config::default()
            };
            config.validate().map(|_| ())
        };
        let url = |url: &str| SshConfig {
            public_url: Some(url.to_owned()),
            ..SshConfig::default()
        };
        for good in ["ssh://git@git.example.org", "ssh://git@[::1]:2222"] {
            assert_eq!(check(url(good)), Ok(()), "{good}");
        }
        for bad in ["git@git.example.org", "https://a", "ssh://a/b", "ssh://a/"] {
            assert_eq!(check(url(bad)), Err(ConfigError::SshUrl(bad.to_owned())));
        }
        let authority = SshConfig {
            user_authorities: vec!["ssh-dss AAAA".to_owned()],
            ..SshConfig::default()
        };
        assert!(matches!(check(authority), Err(ConfigError::Authority(_))));
    }

    #[test]
    fn limits_under_which_nothing_works_are_refused() {
        let config = Config {
            concurrent_fetches: 0,
            ..Config::default()
        };
        let error = config.validate().unwrap_err();
        assert_eq!(
            error,
            ConfigError::TooSmall {
                name: "concurrent_fetches",
                least: 1
            }
        );
    }
}
