use serde::Deserialize;

/// The `[frontend.ssh]` settings.
#[derive(Clone, Debug, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct SshConfig {
    /// Open connections.
    pub max_connections: usize,
    /// Open connections per address or IPv6 network.
    pub max_connections_of_address: usize,
    /// Open connections that have not authenticated yet.
    pub max_strangers: usize,
    /// Whether trusted proxies may name the client with the PROXY protocol.
    pub proxy_protocol: bool,
    /// Public keys of certificate authorities. A certificate signs in as the accounts that it names
    /// as principals.
    pub user_authorities: Vec<String>,
    /// The URL shown to users, such as `ssh://git@git.example.org:2222`, without a path. If unset,
    /// it is the request's host with the SSH listener's port.
    pub public_url: Option<String>,
}

impl Default for SshConfig {
    fn default() -> Self {
        Self {
            max_connections: 1024,
            max_connections_of_address: 128,
            max_strangers: 256,
            proxy_protocol: false,
            user_authorities: Vec::new(),
            public_url: None,
        }
    }
}
