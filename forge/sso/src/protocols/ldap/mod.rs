//! LDAP: a search for the user's entry, and a bind with their password.

mod active_directory;
mod search;
mod session;

use std::sync::Arc;

use ldap3::{LdapConnAsync, LdapConnSettings, parse_filter};
use platform_outbound::Url;
use runtime::Runtime;
use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject;

use crate::config::{ProviderConfig, required};
use crate::error::SsoError;
use crate::identity::Identity;
use crate::limits::{IDENTIFIER_BYTES, PROVIDER_TIMEOUT};
use crate::protocols::ldap::search::failed;
use crate::protocols::ldap::session::Session;

/// What a directory has for a linked user.
#[derive(Debug)]
pub(crate) enum Entry {
    Found(Box<Identity>),
    /// The entry is disabled or has expired.
    Disabled,
    /// The user filter matches no entry with the user's id.
    Missing,
}

#[derive(Debug)]
pub(crate) struct Ldap {
    config: ProviderConfig,
    url: Url,
    tls: Option<Arc<rustls::ClientConfig>>,
}

impl Ldap {
    pub(crate) fn new(config: &ProviderConfig) -> Result<Self, String> {
        let text = required("url", config.url.as_deref())?;
        let url = Url::parse(text).ok();
        let url = url.filter(|url| matches!(url.scheme(), "ldap" | "ldaps") && url.has_host());
        let url =
            url.ok_or_else(|| format!("url {text:?}: use the form ldaps://ldap.example.org"))?;
        let has_password = config
            .bind_password
            .as_ref()
            .is_some_and(|it| !it.0.is_empty());
        if config.bind_dn.is_some() != has_password {
            return Err("set both bind_dn and bind_password, or neither".to_owned());
        }
        if config.group_filter.is_some() && config.group_base.is_none() {
            return Err("group_filter needs group_base".to_owned());
        }
        required("user_base", config.user_base.as_deref())?;
        let filters = [
            ("user", &config.user_filter),
            ("group", &config.group_filter),
        ];
        for (name, filter) in filters {
            let Some(filter) = filter else {
                continue;
            };
            let is_personal =
                filter.contains("{login}") || (name == "group" && filter.contains("{dn}"));
            if !is_personal || !filter.starts_with('(') || parse_filter(filter).is_err() {
                return Err(format!(
                    "{name}_filter: use an LDAP filter such as (uid={{login}})"
                ));
            }
        }
        Ok(Self {
            config: config.clone(),
            url,
            tls: config.ca.as_deref().map(tls_config).transpose()?,
        })
    }

    /// Returns the identity of a login if the password is right.
    pub(crate) async fn authenticate(
        &self,
        runtime: &Runtime,
        login: &str,
        password: &str,
    ) -> Result<Option<Identity>, SsoError> {
        // A bind without a password is anonymous, and succeeds.
        if !is_login(login) || password.is_empty() || password.contains('\0') {
            return Ok(None);
        }
        self.with_session(runtime, |mut session| async move {
            let entry = session.find_by_login(login).await?;
            let now = runtime.clock.now();
            let Some(entry) = entry.filter(|entry| !session.is_disabled(entry, now)) else {
                return Ok(None);
            };
            let identity = session.identity(&entry).await?;
            let is_right = session.check_password(&entry.dn, password).await?;
            Ok(is_right.then_some(identity))
        })
        .await
    }

    /// Returns the identity of a login without its password, for an administrator's test.
    pub(crate) async fn look_up(
        &self,
        runtime: &Runtime,
        login: &str,
    ) -> Result<Identity, SsoError> {
        let refused = |reason: &str| Err(SsoError::Refused(reason.to_owned()));
        if !is_login(login) {
            return refused("this is not a login");
        }
        self.with_session(runtime, |mut session| async move {
            match session.find_by_login(login).await? {
                None => refused("no entry below user_base has this login and matches user_filter"),
                Some(entry) if session.is_disabled(&entry, runtime.clock.now()) => {
                    refused("the entry is disabled or has expired")
                }
                Some(entry) => session.identity(&entry).await,
            }
        })
        .await
    }

    /// Looks up a linked user.
    pub(crate) async fn find_by_subject(
        &self,
        runtime: &Runtime,
        subject: &str,
    ) -> Result<Entry, SsoError> {
        self.with_session(runtime, |mut session| async move {
            Ok(match session.find_by_subject(subject).await? {
                None => Entry::Missing,
                Some(entry) if session.is_disabled(&entry, runtime.clock.now()) => Entry::Disabled,
                Some(entry) => Entry::Found(Box::new(session.identity(&entry).await?)),
            })
        })
        .await
    }

    /// Returns whether the user filter matches any entry that has an id.
    pub(crate) async fn has_users(&self, runtime: &Runtime) -> Result<bool, SsoError> {
        self.with_session(
            runtime,
            |mut session| async move { session.has_users().await },
        )
        .await
    }

    /// Checks that the directory accepts the search account, and has the base of users.
    pub(crate) async fn check(&self, runtime: &Runtime) -> Result<(), SsoError> {
        self.with_session(runtime, |mut session| async move {
            session.check_user_base().await
        })
        .await
    }

    async fn connect_within(
        &self,
        allow: &platform_outbound::Networks,
    ) -> std::io::Result<std::net::TcpStream> {
        let port = self.url.port().unwrap_or(if self.url.scheme() == "ldaps" {
            636
        } else {
            389
        });
        let addresses = allow
            .resolve(self.url.host_str().unwrap_or_default(), port)
            .await?;
        tokio::net::TcpStream::connect(addresses.as_slice())
            .await?
            .into_std()
    }

    /// Runs `work` within the time limit, on a new connection that is bound as the search account.
    async fn with_session<'a, T, F: Future<Output = Result<T, SsoError>>>(
        &'a self,
        runtime: &Runtime,
        work: impl FnOnce(Session<'a>) -> F,
    ) -> Result<T, SsoError> {
        let starts_tls = self.url.scheme() == "ldap" && self.config.start_tls.unwrap_or(true);
        let mut settings = LdapConnSettings::new().set_starttls(starts_tls);
        if let Some(tls) = &self.tls {
            settings = settings.set_config(Arc::clone(tls));
        }
        let exchange = Box::pin(async {
            if let Some(allow) = &self.config.allow {
                let stream = self
                    .connect_within(allow)
                    .await
                    .map_err(|error| SsoError::Provider(format!("connect: {error}")))?;
                settings = settings.set_std_stream(ldap3::StdStream::Tcp(stream));
            }
            let connected = LdapConnAsync::from_url_with_settings(settings, &self.url).await;
            let (connection, mut ldap) = connected.map_err(failed("connect"))?;
            let requests = async {
                if let (Some(dn), Some(password)) =
                    (&self.config.bind_dn, &self.config.bind_password)
                {
                    let result = ldap.simple_bind(dn, &password.0).await;
                    result
                        .and_then(ldap3::LdapResult::success)
                        .map_err(failed("bind_dn"))?;
                }
                work(Session::new(ldap, &self.config).await?).await
            };
            // The connection ends once `work` has dropped its handle.
            tokio::join!(requests, connection.drive()).0
        });
        tokio::select! {
            result = exchange => result,
            () = runtime.clock.sleep(PROVIDER_TIMEOUT) => {
                Err(SsoError::Provider(format!("no response within {PROVIDER_TIMEOUT:?}")))
            }
        }
    }
}

fn is_login(text: &str) -> bool {
    (1..=IDENTIFIER_BYTES).contains(&text.len()) && !text.chars().any(char::is_control)
}

fn tls_config(authorities: &str) -> Result<Arc<rustls::ClientConfig>, String> {
    let mut roots = rustls::RootCertStore::empty();
    roots.add_parsable_certificates(
        CertificateDer::pem_slice_iter(authorities.as_bytes()).flatten(),
    );
    if roots.is_empty() {
        return Err("ca_file has no certificate in PEM".to_owned());
    }
    let provider = tls_provider::get();
    let builder = rustls::ClientConfig::builder_with_provider(provider)
        .with_safe_default_protocol_versions()
        .map_err(|error| error.to_string())?;
    Ok(Arc::new(
        builder.with_root_certificates(roots).with_no_client_auth(),
    ))
}
