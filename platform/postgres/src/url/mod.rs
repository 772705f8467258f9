//! The addresses and credentials of a database.

mod parameters;

use std::fmt;
use std::str::FromStr;
use std::sync::Arc;
use std::time::Duration;

use sqlx::ConnectOptions;
use sqlx::postgres::PgConnectOptions;

use self::parameters::Parameters;
pub(crate) use self::parameters::PoolMode;
use crate::limits::PREPARED_STATEMENTS;

/// A parsed `postgres://` URL. `Display` and `Debug` omit the password.
#[derive(Clone)]
pub struct DatabaseUrl {
    /// The servers, at least one, of which the primary is used.
    pub(crate) hosts: Arc<[PgConnectOptions]>,
    /// The time that each host gets to accept a connection.
    pub(crate) connect_timeout: Duration,
    /// `None` if the first connection to each host finds it out.
    pub(crate) pool_mode: Option<PoolMode>,
    /// Whether a primary is skipped while its transactions are read-only by default.
    pub(crate) requires_read_write: bool,
    warning: Option<&'static str>,
}

/// An invalid database URL. The message never quotes the password.
#[derive(Debug, thiserror::Error)]
pub enum UrlError {
    /// It is not a PostgreSQL URL.
    #[error("the database URL must have the form postgres://USER:PASSWORD@HOST:PORT/DATABASE")]
    Scheme,
    /// A reserved character makes it unclear where the password ends.
    #[error(
        "the database URL has a special character in its password: write / as %2F, ? as %3F, # as %23 and @ as %40"
    )]
    Unescaped,
    /// A query parameter is unknown.
    #[error(
        "the database URL has an unknown parameter; the known ones are {}",
        parameters::known()
    )]
    Parameter,
    /// A parameter has a value that cannot be honoured.
    #[error("in the database URL, {name} must be one of {}", values.join(", "))]
    Value {
        /// The parameter.
        name: &'static str,
        /// Its supported values.
        values: &'static [&'static str],
    },
    /// A security parameter cannot be honoured.
    #[error(
        "the database URL has the security parameter {0}, which is not supported: remove it, and verify the server with sslmode=verify-full"
    )]
    Unsupported(&'static str),
    /// One parameter asks for TLS, and another rules it out.
    #[error(
        "the database URL asks for TLS with channel_binding, ssl, sslnegotiation or sslrootcert, but has sslmode=disable or a Unix socket: remove one of them"
    )]
    NeedsTls,
    /// The host, the port or a parameter's value is invalid.
    #[error("the database URL is invalid: {0}")]
    Invalid(String),
}

impl DatabaseUrl {
    /// Returns a sentence for the operator if a security parameter does not act as in libpq.
    pub fn warning(&self) -> Option<&'static str> {
        self.warning
    }

    /// Returns the URL of one of the hosts.
    pub(crate) fn of_host(&self, index: usize) -> Self {
        Self {
            hosts: Arc::new([self.hosts[index].clone()]),
            ..self.clone()
        }
    }
}

impl FromStr for DatabaseUrl {
    type Err = UrlError;

    fn from_str(text: &str) -> Result<Self, UrlError> {
        let (scheme, rest) = text.trim().split_once("://").ok_or(UrlError::Scheme)?;
        if !matches!(&*scheme.to_ascii_lowercase(), "postgres" | "postgresql") {
            return Err(UrlError::Scheme);
        }
        let (authority, after_host) = rest.split_at(rest.find(['/', '?']).unwrap_or(rest.len()));
        // Part of such a password would be taken for the host or database, which are printed.
        if after_host.contains('@') || rest.contains('#') {
            return Err(UrlError::Unescaped);
        }
        let (path, query) = after_host.split_once('?').unwrap_or((after_host, ""));
        let parameters = Parameters::parse(query)?;
        let (user, addresses) = authority.split_at(authority.rfind('@').map_or(0, |at| at + 1));
        let addresses: Vec<&str> = addresses.split(',').collect();
        let mut hosts = Vec::new();
        for index in 0..parameters.host_count(addresses.len())? {
            let (address, query) = (addresses[index % addresses.len()], parameters.query(index));
            // libpq allows a user or a port without a host, as in `USER@/NAME?host=DIRECTORY`.
            let lacks_host = address.starts_with(':') || (address.is_empty() && !user.is_empty());
            let default = if lacks_host { "localhost" } else { "" };
            let url = format!("postgres://{user}{default}{address}{path}?{query}");
            hosts.push(parameters.secure(parse_host(&url)?)?);
        }
        Ok(Self {
            warning: parameters.warning(),
            hosts: hosts.into(),
            connect_timeout: parameters.connect_timeout(),
            pool_mode: parameters.pool_mode(),
            requires_read_write: parameters.requires_read_write(),
        })
    }
}

/// Returns whether the host is a Unix socket.
pub(crate) fn is_socket(options: &PgConnectOptions) -> bool {
    options.get_socket().is_some() || options.get_host().starts_with('/')
}

/// Returns a TCP host's setting for which sqlx has no getter. It may come from a variable.
pub(crate) fn setting(options: &PgConnectOptions, name: &str) -> Option<String> {
    // sqlx panics if the host or the user would need escapes.
    let url = options.clone().host("host").username("user").to_url_lossy();
    let found = url.query_pairs().find(|(key, _)| key == name);
    found.map(|(_, value)| value.into_owned())
}

fn parse_host(url: &str) -> Result<PgConnectOptions, UrlError> {
    let mut options = PgConnectOptions::from_str(url).map_err(|error| match error {
        sqlx::Error::Configuration(cause) => UrlError::Invalid(cause.to_string()),
        other => UrlError::Invalid(other.to_string()),
    })?;
    if options.get_application_name().is_none() {
        options = options.application_name("devflow");
    }
    Ok(options
        // PgBouncer refuses this start-up parameter, and no column holds a float.
        .extra_float_digits(None)
        .statement_cache_capacity(PREPARED_STATEMENTS)
        .disable_statement_logging())
}

impl fmt::Display for DatabaseUrl {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (mut addresses, mut sockets) = (Vec::new(), Vec::new());
        for options in self.hosts.iter() {
            let (mut host, port) = (options.get_host(), options.get_port());
            let socket = options.get_socket().map(|path| path.display().to_string());
            if let Some(path) = socket.or(host.starts_with('/').then(|| host.to_owned())) {
                sockets.push(path);
                host = "localhost";
            }
            addresses.push(format!("{host}:{port}"));
        }
        let user = self.hosts[0].get_username();
        let database = self.hosts[0].get_database().unwrap_or(user);
        write!(f, "postgres://{user}@{}/{database}", addresses.join(","))?;
        if !sockets.is_empty() {
            write!(f, "?host={}", sockets.join(","))?;
        }
        Ok(())
    }
}

impl fmt::Debug for DatabaseUrl {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

#[cfg(test)]
mod tests {
    use super::{DatabaseUrl, PoolMode};

    fn parse(rest: &str) -> DatabaseUrl {
        format!("postgresql://{rest}").parse().unwrap()
    }

    #[test]
    fn the_urls_of_providers_are_accepted_with_their_protection() {
        for (query, mode, has_warning) in [
            (
                "sslmode=require&channel_binding=require",
                "VerifyFull",
                true,
            ),
            ("sslmode=require&channel_binding=prefer", "Require", false),
            ("sslmode=require&supa=base-pooler.x", "Require", false),
            (
                "sslrootcert=system&sslnegotiation=direct",
                "VerifyFull",
                false,
            ),
            ("sslmode=require&sslrootcert=ca.pem", "VerifyCa", false),
            ("sslrootcert=ca.pem", "VerifyCa", false),
            ("ssl=true&sslrootcert=ca.pem", "VerifyCa", false),
            ("sslmode=verify-ca", "VerifyFull", false),
            ("sslmode=disable&sslrootcert=ca.pem", "Disable", false),
            ("sslmode=verify-ca&sslrootcert=ca.pem", "VerifyCa", false),
            ("ssl=true&keepalives=1&gssencmode=disable", "Require", false),
            (
                "sslmode=no-verify&options=endpoint%3Dep-1",
                "Require",
                false,
            ),
        ] {
            let url = parse(&format!("app.ref:s3cret@db.example/forge?{query}"));
            assert_eq!(
                format!("{:?}", url.hosts[0].get_ssl_mode()),
                mode,
                "{query}"
            );
            assert_eq!(url.warning().is_some(), has_warning, "{query}");
        }
        let url = parse("git@db/forge?pgbouncer=true&connection_limit=1&connect_timeout=15");
        assert_eq!(url.pool_mode, Some(PoolMode::Transaction));
        assert_eq!(url.connect_timeout.as_secs(), 15);
    }

    #[test]
    fn hosts_are_listed_before_the_path_or_in_the_query() {
        for (rest, shown) in [
            ("git:a,b@one:1,[::1]:2/f", "git@one:1,[::1]:2/f"),
            ("git@one,two/f?port=7", "git@one:7,two:7/f"),
            ("/f?user=git&host=one%2Ctwo&port=1,2", "git@one:1,two:2/f"),
            (
                "git:s3cret@/f?host=/sql/p:r:i&port=1",
                "git@localhost:1/f?host=/sql/p:r:i",
            ),
            (
                "git@:1/f?host=/a,/b",
                "git@localhost:1,localhost:1/f?host=/a,/b",
            ),
        ] {
            assert_eq!(parse(rest).to_string(), format!("postgres://{shown}"));
        }
    }

    #[test]
    fn a_protection_that_cannot_be_given_is_refused() {
        for (query, expected) in [
            ("gssencmode=require", "gssencmode must be one of"),
            ("channel_binding=yes", "channel_binding must be one of"),
            ("ssl_min_protocol_version=TLSv1.3", "must be one of"),
            ("require_auth=scram-sha-256", "require_auth, which is not"),
            ("sslcrl=list.pem", "sslcrl, which is not"),
            ("channel_binding=require&sslmode=disable", "asks for TLS"),
            ("channel_binding=require&host=/run", "asks for TLS"),
            ("target_session_attrs=standby", "any, primary, read-write"),
            ("host=a,b&port=1,2,3", "differ in length"),
            ("connect_timeout=soon", "number of seconds"),
        ] {
            let parsed = format!("postgres://git@db/forge?{query}").parse::<DatabaseUrl>();
            let error = parsed.unwrap_err().to_string();
            assert!(error.contains(expected), "{query}: {error}");
        }
    }

    #[test]
    fn the_password_is_never_shown() {
        for text in [
            " postgres://git:s3cret@db.example:6432/forge\r\n",
            "POSTGRESQL://git@db.example:6432/forge?password=s3cret&sslmode=require",
            "postgres://git:s3cret@x%2F@db.example:6432/forge",
        ] {
            let url: DatabaseUrl = text.parse().unwrap();
            assert_eq!(format!("{url:?}"), "postgres://git@db.example:6432/forge");
        }
        for (text, expected) in [
            ("mysql://git:s3cret@db/forge", "must have the form"),
            ("host=db password=s3cret", "must have the form"),
            ("postgres://git:1/s3cret@db/forge", "%2F"),
            ("postgres://git:1#s3cret@db/forge", "%23"),
            ("postgres://git@db/forge?passwd=s3cret", "unknown parameter"),
            ("postgres://git:s3cret@db:port/forge", "invalid port"),
            ("postgres://git:s3cret@db/forge?sslmode=yes", "yes"),
        ] {
            let error = text.parse::<DatabaseUrl>().unwrap_err().to_string();
            assert!(error.contains(expected), "{text}: {error}");
            assert!(!error.contains("s3cret"), "{error}");
        }
    }
}
