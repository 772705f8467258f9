//! The address and credentials of a database.

use std::fmt;
use std::str::FromStr;

use sqlx::ConnectOptions;
use sqlx::postgres::PgConnectOptions;

use crate::limits::PREPARED_STATEMENTS;

/// The query parameters that are understood. sqlx would log any other with its value.
const PARAMETERS: &[&str] = &[
    "application_name",
    "dbname",
    "host",
    "hostaddr",
    "options",
    "password",
    "port",
    "sslcert",
    "sslkey",
    "sslmode",
    "sslrootcert",
    "user",
];

/// A parsed `postgres://` URL. `Display` and `Debug` omit the password.
#[derive(Clone)]
pub struct DatabaseUrl(PgConnectOptions);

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
    #[error("the database URL has an unknown parameter; the known ones are {}", PARAMETERS.join(", "))]
    Parameter,
    /// The host, the port or a parameter's value is invalid.
    #[error("the database URL is invalid: {0}")]
    Invalid(String),
}

impl DatabaseUrl {
    pub(crate) fn options(&self) -> &PgConnectOptions {
        &self.0
    }
}

impl FromStr for DatabaseUrl {
    type Err = UrlError;

    fn from_str(text: &str) -> Result<Self, UrlError> {
        let text = text.trim();
        let (scheme, rest) = text.split_once("://").ok_or(UrlError::Scheme)?;
        if !matches!(&*scheme.to_ascii_lowercase(), "postgres" | "postgresql") {
            return Err(UrlError::Scheme);
        }
        // Part of such a password would be taken for the host or database, which are printed.
        let after_host = rest.find(['/', '?']).map_or("", |end| &rest[end..]);
        if after_host.contains('@') || rest.contains('#') {
            return Err(UrlError::Unescaped);
        }
        let query = rest.split_once('?').map_or("", |(_, query)| query);
        for pair in query.split('&').filter(|pair| !pair.is_empty()) {
            if !PARAMETERS.contains(&pair.split('=').next().unwrap_or(pair)) {
                return Err(UrlError::Parameter);
            }
        }
        let mut options = PgConnectOptions::from_str(text).map_err(|error| match error {
            sqlx::Error::Configuration(cause) => UrlError::Invalid(cause.to_string()),
            other => UrlError::Invalid(other.to_string()),
        })?;
        if options.get_application_name().is_none() {
            options = options.application_name("devflow");
        }
        let options = options.statement_cache_capacity(PREPARED_STATEMENTS);
        Ok(Self(options.disable_statement_logging()))
    }
}

impl fmt::Display for DatabaseUrl {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (user, host, port) = (self.0.get_username(), self.0.get_host(), self.0.get_port());
        let database = self.0.get_database().unwrap_or(user);
        let socket = self.0.get_socket().map(|path| path.to_string_lossy());
        match socket.as_deref().or(host.starts_with('/').then_some(host)) {
            Some(path) => write!(
                f,
                "postgres://{user}@localhost:{port}/{database}?host={path}"
            ),
            None => write!(f, "postgres://{user}@{host}:{port}/{database}"),
        }
    }
}

impl fmt::Debug for DatabaseUrl {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

#[cfg(test)]
mod tests {
    use super::DatabaseUrl;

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
