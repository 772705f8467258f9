//! The listeners of a frontend, bound before anything else starts.

use std::io::ErrorKind;

use frontend::{Frontend, Listeners, MetricsAccess, ServerCertificate};
use frontend_git::GitModule;
use runtime::Runtime;
use tokio::net::TcpListener;

use super::probes;
use crate::config::{Address, Config};

/// The SSH port, on the loopback interface, unless one is configured.
const DEFAULT_SSH_PORT: u16 = 2222;

/// Bound sockets that are not served yet.
pub(super) struct Sockets {
    http: TcpListener,
    certificate: Option<ServerCertificate>,
    ssh: Option<TcpListener>,
    metrics: Option<TcpListener>,
    metrics_token: Option<String>,
}

impl Sockets {
    /// Binds the configured addresses, and reads the HTTPS certificate and the metrics token.
    pub(super) async fn bind(config: &Config) -> anyhow::Result<Self> {
        Ok(Self {
            certificate: config.http.tls.open(Runtime::real().clock.now())?,
            metrics_token: config.metrics.read_token()?,
            http: config.http.address.bind("HTTP").await?,
            ssh: match (config.ssh.enabled, &config.ssh.address) {
                (false, _) => None,
                (true, Some(address)) => Some(address.bind("SSH").await?),
                (true, None) => bind_default_ssh().await?,
            },
            metrics: bind_optional(config.metrics.address.as_ref(), "metrics").await?,
        })
    }

    /// Returns how the HTTP listener serves `/metrics`.
    pub(super) fn metrics_access(&self) -> MetricsAccess {
        match self.metrics {
            Some(_) => MetricsAccess::Disabled,
            None => self.metrics_token.as_deref().into(),
        }
    }

    /// Prepares the listeners, starts the one for metrics, and prints their addresses.
    pub(super) async fn open(
        self,
        frontend: &Frontend,
        git: &GitModule,
    ) -> anyhow::Result<Listeners> {
        let scheme = match self.certificate {
            Some(_) => "https",
            None => "http",
        };
        let address = self.http.local_addr()?;
        let mut lines = vec![format!("listening on {scheme}://{address}")];
        let mut ssh = None;
        if let Some(listener) = self.ssh {
            lines.push(format!("listening on ssh://{}", listener.local_addr()?));
            let opened = git.open_ssh(listener).await?;
            tracing::info!(host_keys = ?opened.fingerprints(), "SSH is served");
            ssh = Some(opened);
        }
        if let Some(listener) = self.metrics {
            let address = listener.local_addr()?;
            lines.push(format!("listening on http://{address} for metrics"));
            let access = MetricsAccess::from(self.metrics_token.as_deref());
            let routes = access.routes(frontend.metrics());
            probes::spawn(&frontend.state().runtime, listener, routes);
        }
        announce!("{}", lines.join("\n"));
        Ok(Listeners {
            http: self.http,
            certificate: self.certificate,
            ssh,
        })
    }
}

/// Binds an address, if there is one.
pub(super) async fn bind_optional(
    address: Option<&Address>,
    purpose: &str,
) -> anyhow::Result<Option<TcpListener>> {
    match address {
        Some(address) => address.bind(purpose).await.map(Some),
        None => Ok(None),
    }
}

/// Binds the default SSH address. Nobody asked for it, so it is no error if it is in use.
async fn bind_default_ssh() -> anyhow::Result<Option<TcpListener>> {
    let address = Address::loopback(DEFAULT_SSH_PORT);
    let is_in_use = |error: &std::io::Error| error.kind() == ErrorKind::AddrInUse;
    match address.bind("SSH").await {
        Err(error) if error.downcast_ref().is_some_and(is_in_use) => {
            tracing::warn!(
                "SSH is not served: {address} is in use; set another address with --ssh"
            );
            Ok(None)
        }
        bound => bound.map(Some),
    }
}
