//! The listeners of a frontend, bound before anything else starts.

use std::io::ErrorKind;
use std::net::SocketAddr;
use std::time::Duration;

use anyhow::Context;
use frontend::{Frontend, Listeners, MetricsAccess, ServerCertificate};
use frontend_git::GitModule;
use runtime::Runtime;
use storage_node_api::metadata::Statement;
use storage_node_api::{ReadPoint, Storage};
use tokio::net::TcpListener;

use super::probes;
use crate::config::{Address, Config};

/// The SSH port, on the loopback interface, unless one is configured.
const DEFAULT_SSH_PORT: u16 = 2222;

/// The time for which connections wait for the migrations, if another frontend may be serving.
const MIGRATION_WAIT: Duration = Duration::from_secs(1);

/// A socket that is not served yet.
enum Socket {
    /// Connections wait until it is served.
    Listening(TcpListener),
    /// Connections are refused.
    Closed(SocketAddr),
}

impl Socket {
    fn close(&mut self) {
        if let Self::Listening(listener) = self
            && let Ok(address) = listener.local_addr()
        {
            *self = Self::Closed(address);
        }
    }

    async fn into_listener(self) -> anyhow::Result<TcpListener> {
        match self {
            Self::Listening(listener) => Ok(listener),
            Self::Closed(address) => TcpListener::bind(address)
                .await
                .with_context(|| format!("listen on {address} after the migrations")),
        }
    }
}

/// Bound sockets that are not served yet.
pub(super) struct Sockets {
    http: Socket,
    certificate: Option<ServerCertificate>,
    ssh: Option<Socket>,
    metrics: Option<TcpListener>,
    metrics_token: Option<String>,
}

impl Sockets {
    /// Binds the configured addresses, and reads the HTTPS certificate and the metrics token.
    pub(super) async fn bind(config: &Config) -> anyhow::Result<Self> {
        Ok(Self {
            certificate: config.http.tls.open(Runtime::real().clock.now())?,
            metrics_token: config.metrics.read_token()?,
            http: Socket::Listening(config.http.address.bind("HTTP").await?),
            ssh: match (config.ssh.enabled, &config.ssh.address) {
                (false, _) => None,
                (true, Some(address)) => Some(Socket::Listening(address.bind("SSH").await?)),
                (true, None) => bind_default_ssh().await?.map(Socket::Listening),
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

    /// Runs the migrations. In a rolling upgrade they take long, so connections are refused until the sockets
    /// [open](Self::open). Clients and load balancers then turn to another frontend at once.
    pub(super) async fn migrate<T>(
        &mut self,
        storage: &dyn Storage,
        migrations: impl Future<Output = T>,
    ) -> T {
        let close = async {
            Runtime::real().clock.sleep(MIGRATION_WAIT).await;
            let users = Statement::new("SELECT 1 FROM users LIMIT 1", []);
            if storage.map().await.is_ok_and(|it| it.nodes.len() > 1)
                && (storage.query(ReadPoint::Stale, users).await)
                    .is_ok_and(|it| !it.rows.is_empty())
            {
                self.http.close();
                self.ssh.iter_mut().for_each(Socket::close);
            }
            std::future::pending().await
        };
        tokio::select! {
            result = migrations => result,
            never = close => never,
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
        let http = self.http.into_listener().await?;
        let address = http.local_addr()?;
        let mut lines = vec![format!("listening on {scheme}://{address}")];
        let mut ssh = None;
        if let Some(socket) = self.ssh {
            let listener = socket.into_listener().await?;
            lines.push(format!("listening on ssh://{}", listener.local_addr()?));
            let opened = git.open_ssh(listener).await?;
            tracing::info!(host_keys = ?opened.fingerprints(), "SSH is served");
            ssh = Some(opened);
        }
        if let Some(listener) = self.metrics {
            let address = listener.local_addr()?;
            lines.push(format!("listening on http://{address} for metrics"));
            let access = MetricsAccess::from(self.metrics_token.as_deref());
            let routes = access.routes(frontend.metrics(), Some(frontend.state().clone()));
            probes::spawn(&frontend.state().runtime, listener, routes);
        }
        announce!("{}", lines.join("\n"));
        Ok(Listeners {
            http,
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

#[cfg(test)]
mod tests {
    use std::io::ErrorKind;

    use tokio::net::{TcpListener, TcpStream};

    use super::Socket;

    #[tokio::test]
    async fn a_closed_socket_refuses_connections_and_returns_on_the_same_port() {
        // No other test takes a port of this address while it is closed.
        let listener = TcpListener::bind("127.0.0.77:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        let mut socket = Socket::Listening(listener);
        socket.close();
        let error = TcpStream::connect(address).await.unwrap_err();
        assert_eq!(error.kind(), ErrorKind::ConnectionRefused);
        let listener = socket.into_listener().await.unwrap();
        assert_eq!(listener.local_addr().unwrap(), address);
        TcpStream::connect(address).await.unwrap();
    }
}
