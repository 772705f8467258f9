//! The query parameters of a database URL: libpq's, and those that providers add for other drivers.

use std::time::Duration;

use sqlx::postgres::{PgConnectOptions, PgSslMode};

use super::{UrlError, is_socket, setting};
use crate::limits::CONNECT_TIMEOUT;

/// Parameters that sqlx reads. It would log any other with its value.
const PASSED: &[&str] = &[
    "application_name",
    "dbname",
    "options",
    "password",
    "sslcert",
    "sslkey",
    "sslmode",
    "sslrootcert",
    "user",
];

/// Parameters that may list one value for each host.
const LISTS: &[&str] = &["host", "hostaddr", "port"];

/// Parameters that tune other drivers and protect nothing.
const IGNORED: &[&str] = &[
    "client_encoding",
    "connection_limit",
    "fallback_application_name",
    "keepalives",
    "keepalives_count",
    "keepalives_idle",
    "keepalives_interval",
    "load_balance_hosts",
    "pool_timeout",
    "schema",
    "sslcompression",
    "statement_cache_size",
    "supa",
    "tcp_user_timeout",
    "uselibpqcompat",
    "workaround",
];

/// Security parameters that sqlx cannot honour.
const UNSUPPORTED: &[&str] = &[
    "require_auth",
    "requirepeer",
    "sslcrl",
    "sslcrldir",
    "sslpassword",
];

/// Parameters that take only some values, with those values.
const CHOICES: &[(&str, &[&str])] = &[
    ("channel_binding", &["disable", "prefer", "require"]),
    ("gssencmode", &["disable", "prefer"]),
    ("pgbouncer", &["true", "false"]),
    ("pool_mode", &["session", "transaction"]),
    ("ssl", &["true", "false"]),
    ("ssl_min_protocol_version", &["tlsv1", "tlsv1.1", "tlsv1.2"]),
    ("sslnegotiation", &["postgres", "direct"]),
    ("target_session_attrs", &["any", "primary", "read-write"]),
];

/// Whether a connection keeps its server session between transactions.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum PoolMode {
    Session,
    Transaction,
}

/// The parsed query of a URL. Its texts are still percent-encoded.
#[derive(Default)]
pub(super) struct Parameters {
    passed: Vec<String>,
    lists: Vec<(&'static str, Vec<String>)>,
    choices: Vec<(&'static str, &'static str)>,
    trusts_system: bool,
    /// Whether the URL has `sslmode=no-verify`, as for node-postgres.
    skips_verification: bool,
    connect_timeout: Option<Duration>,
}

impl Parameters {
    pub(super) fn parse(query: &str) -> Result<Self, UrlError> {
        let mut parameters = Self::default();
        for pair in query.split('&').filter(|pair| !pair.is_empty()) {
            let (name, value) = pair.split_once('=').unwrap_or((pair, ""));
            let among = |names: &[&'static str]| names.iter().copied().find(|it| *it == name);
            if (name, value) == ("sslrootcert", "system") {
                parameters.trusts_system = true;
            } else if (name, value) == ("sslmode", "no-verify") {
                parameters.skips_verification = true;
                parameters.passed.push("sslmode=require".to_owned());
            } else if among(PASSED).is_some() {
                parameters.passed.push(pair.to_owned());
            } else if let Some(name) = among(LISTS) {
                let value = value.replace("%2C", ",").replace("%2c", ",");
                let values = value.split(',').map(str::to_owned).collect();
                parameters.lists.push((name, values));
            } else if name == "connect_timeout" {
                let invalid = |_| UrlError::Invalid(format!("{name} takes a number of seconds"));
                let seconds: u16 = value.parse().map_err(invalid)?;
                parameters.connect_timeout =
                    (seconds > 0).then(|| Duration::from_secs(seconds.into()));
            } else if let Some(&(name, values)) = CHOICES.iter().find(|(it, _)| *it == name) {
                let choice = values
                    .iter()
                    .copied()
                    .find(|it| it.eq_ignore_ascii_case(value));
                let choice = choice.ok_or(UrlError::Value { name, values })?;
                parameters.choices.push((name, choice));
            } else if let Some(name) = among(UNSUPPORTED) {
                return Err(UrlError::Unsupported(name));
            } else if among(IGNORED).is_none() {
                return Err(UrlError::Parameter);
            }
        }
        Ok(parameters)
    }

    /// Returns the number of hosts, given the number that precede the path.
    pub(super) fn host_count(&self, in_authority: usize) -> Result<usize, UrlError> {
        let lengths = self.lists.iter().map(|(_, values)| values.len());
        let mut lengths = lengths.chain([in_authority]).filter(|length| *length > 1);
        let count = lengths.next().unwrap_or(1);
        match lengths.all(|length| length == count) {
            true => Ok(count),
            false => Err(UrlError::Invalid(
                "its lists of hosts and ports differ in length".to_owned(),
            )),
        }
    }

    /// Returns the query that sqlx gets for one host.
    pub(super) fn query(&self, host: usize) -> String {
        let lists = self.lists.iter();
        let pairs = lists.map(|(name, values)| format!("{name}={}", values[host % values.len()]));
        Vec::from_iter(pairs.chain(self.passed.iter().cloned())).join("&")
    }

    /// Raises `sslmode` to what the other parameters ask for.
    pub(super) fn secure(&self, options: PgConnectOptions) -> Result<PgConnectOptions, UrlError> {
        let mode = options.get_ssl_mode();
        // sqlx has no channel binding. Verifying the certificate also excludes a man in the middle.
        let verifies = self.requires_channel_binding() || self.trusts_system;
        let encrypts = self.has("ssl", "true") || self.has("sslnegotiation", "direct");
        if is_socket(&options) || matches!(mode, PgSslMode::Disable) {
            return match verifies || encrypts {
                true => Err(UrlError::NeedsTls),
                false => Ok(options),
            };
        }
        let names_authority = self.passed.iter().any(|it| it.starts_with("sslrootcert="));
        Ok(match mode {
            _ if verifies => options.ssl_mode(PgSslMode::VerifyFull),
            PgSslMode::VerifyFull => options,
            PgSslMode::Allow | PgSslMode::Prefer if !encrypts && !names_authority => options,
            _ if self.skips_verification => options,
            _ => with_authority(options),
        })
    }

    /// Returns a sentence if a security parameter does not do what it does in libpq.
    pub(super) fn warning(&self) -> Option<&'static str> {
        self.requires_channel_binding().then_some(
            "channel binding is not supported, so the server's certificate is verified in its place: replace channel_binding=require with sslmode=verify-full",
        )
    }

    /// Returns the mode that the URL states.
    pub(super) fn pool_mode(&self) -> Option<PoolMode> {
        if self.has("pool_mode", "transaction") || self.has("pgbouncer", "true") {
            return Some(PoolMode::Transaction);
        }
        self.has("pool_mode", "session")
            .then_some(PoolMode::Session)
    }

    pub(super) fn connect_timeout(&self) -> Duration {
        self.connect_timeout.unwrap_or(CONNECT_TIMEOUT)
    }

    pub(super) fn requires_read_write(&self) -> bool {
        self.has("target_session_attrs", "read-write")
    }

    fn requires_channel_binding(&self) -> bool {
        self.has("channel_binding", "require")
    }

    fn has(&self, name: &str, value: &str) -> bool {
        self.choices.iter().any(|it| it.0 == name && it.1 == value)
    }
}

/// Requires TLS, and verifies the server if an authority is named where libpq looks for one: in
/// `sslrootcert`, `PGSSLROOTCERT` or `~/.postgresql/root.crt`.
fn with_authority(options: PgConnectOptions) -> PgConnectOptions {
    let default = std::env::home_dir().map(|home| home.join(".postgresql/root.crt"));
    match (setting(&options, "sslrootcert"), default) {
        (Some(_), _) => options.ssl_mode(PgSslMode::VerifyCa),
        (None, Some(file)) if file.exists() => {
            options.ssl_root_cert(file).ssl_mode(PgSslMode::VerifyCa)
        }
        // The system's authorities certify anybody, so only the host name identifies the server.
        _ if matches!(options.get_ssl_mode(), PgSslMode::VerifyCa) => {
            options.ssl_mode(PgSslMode::VerifyFull)
        }
        _ => options.ssl_mode(PgSslMode::Require),
    }
}

/// Lists the parameters that have an effect.
pub(super) fn known() -> String {
    let choices = CHOICES.iter().map(|(name, _)| name);
    let names = PASSED.iter().chain(LISTS).chain(choices).copied();
    let mut names = Vec::from_iter(names.chain(["connect_timeout"]));
    names.sort_unstable();
    names.join(", ")
}
