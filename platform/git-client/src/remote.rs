//! The address of a remote, and the credentials for it.

use std::fmt;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use http::HeaderValue;
use percent_encoding::percent_decode_str;
use url::{Host, Url};

use crate::limits::ADDRESS_BYTES;
use crate::{HostKeys, SshKey};

const SSH_PORT: u16 = 22;

/// A repository on another server.
#[derive(Clone)]
pub struct Remote {
    address: String,
    pub(crate) location: Location,
    username: String,
    password: String,
    pub(crate) key: Option<SshKey>,
    pub(crate) host_keys: HostKeys,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Location {
    /// A URL without credentials.
    Http(Url),
    Ssh(SshTarget),
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct SshTarget {
    pub(crate) user: String,
    /// A name, or an IP address without brackets.
    pub(crate) host: String,
    pub(crate) port: u16,
    pub(crate) path: String,
}

/// An invalid address. The messages do not repeat it, because it may hold a password.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum AddressError {
    /// It is malformed, a local path, or has another scheme.
    #[error(
        "use an address such as https://host/path, ssh://user@host/path or user@host:path, without spaces"
    )]
    Malformed,
    /// It has a query or a fragment.
    #[error("the address of a git repository has no ? or #; percent-encode them in a password")]
    Query,
    /// It is over the limit.
    #[error("the address is longer than {ADDRESS_BYTES} bytes")]
    TooLong,
}

impl Remote {
    /// Parses an HTTP or SSH address, and takes the credentials out of it.
    pub fn parse(text: &str) -> Result<Self, AddressError> {
        let text = text.trim_start_matches('\u{feff}').trim();
        if text.len() > ADDRESS_BYTES {
            return Err(AddressError::TooLong);
        }
        if text.contains(|c: char| c.is_control() || c.is_whitespace()) {
            return Err(AddressError::Malformed);
        }
        if !text.contains("://") {
            return Ok(Self::new(text.to_owned(), parse_short_form(text)?));
        }
        let mut url = Url::parse(text).map_err(|_| AddressError::Malformed)?;
        if url.query().or(url.fragment()).is_some() {
            return Err(AddressError::Query);
        }
        let username = decode(url.username());
        let password = decode(url.password().unwrap_or_default());
        let malformed = |()| AddressError::Malformed;
        url.set_password(None).map_err(malformed)?;
        let location = match url.scheme() {
            "http" | "https" => {
                url.set_username("").map_err(malformed)?;
                Location::Http(url.clone())
            }
            "ssh" | "git+ssh" => {
                let path = decode(url.path());
                let home = path.strip_prefix('/').filter(|rest| rest.starts_with('~'));
                ssh_location(&url, home.unwrap_or(&path))?
            }
            _ => return Err(AddressError::Malformed),
        };
        Ok(Self::new(url.into(), location).with_password(&username, &password))
    }

    fn new(address: String, location: Location) -> Self {
        Self {
            address,
            location,
            username: String::new(),
            password: String::new(),
            key: None,
            host_keys: HostKeys::default(),
        }
    }

    /// Sets a user name and a password or token. An empty one leaves that of the address. Over SSH
    /// the user is always the address's.
    #[must_use]
    pub fn with_password(mut self, username: &str, password: &str) -> Self {
        if !username.is_empty() && !self.is_ssh() {
            username.clone_into(&mut self.username);
        }
        if !password.is_empty() {
            password.clone_into(&mut self.password);
        }
        self
    }

    /// Sets the key with which the client signs in over SSH.
    #[must_use]
    pub fn with_key(mut self, key: SshKey) -> Self {
        self.key = Some(key);
        self
    }

    /// Sets the keys that the SSH server may present. Without any, every server is refused.
    #[must_use]
    pub fn with_host_keys(mut self, host_keys: HostKeys) -> Self {
        self.host_keys = host_keys;
        self
    }

    /// Returns the address without credentials.
    pub fn address(&self) -> &str {
        &self.address
    }

    /// Returns the user name and the password; either may be empty.
    pub fn credentials(&self) -> (&str, &str) {
        (&self.username, &self.password)
    }

    /// Returns whether it is reached over SSH.
    pub fn is_ssh(&self) -> bool {
        matches!(self.location, Location::Ssh(_))
    }

    /// Returns whether both have the same scheme, host and port.
    pub fn has_server_of(&self, other: &Self) -> bool {
        match (&self.location, &other.location) {
            (Location::Http(own), Location::Http(other)) => own.origin() == other.origin(),
            (Location::Ssh(own), Location::Ssh(other)) => {
                (&own.host, own.port) == (&other.host, other.port)
            }
            _ => false,
        }
    }

    /// Returns the remote's wiki, `NAME.wiki.git` or Bitbucket's `NAME.git/wiki`, with the same credentials.
    #[must_use]
    pub fn wiki(&self) -> Self {
        let is_bitbucket = match &self.location {
            Location::Http(url) => url.host_str() == Some("bitbucket.org"),
            Location::Ssh(target) => target.host.eq_ignore_ascii_case("bitbucket.org"),
        };
        let suffix = if is_bitbucket {
            ".git/wiki"
        } else {
            ".wiki.git"
        };
        let rename = |path: &str| format!("{}{suffix}", without_git_suffix(path));
        let mut wiki = self.clone();
        wiki.address = rename(&self.address);
        match &mut wiki.location {
            Location::Http(url) => {
                let path = rename(url.path());
                url.set_path(&path);
            }
            Location::Ssh(target) => target.path = rename(&target.path),
        }
        wiki
    }

    /// Returns the `Authorization` header, if there are credentials.
    pub(crate) fn authorization(&self) -> Option<HeaderValue> {
        if self.username.is_empty() && self.password.is_empty() {
            return None;
        }
        // Hosts that take a token as the password ignore the name, but some refuse an empty one.
        let username = Some(self.username.as_str()).filter(|name| !name.is_empty());
        let pair = format!("{}:{}", username.unwrap_or("oauth2"), self.password);
        let mut value = HeaderValue::try_from(format!("Basic {}", STANDARD.encode(pair))).ok()?;
        value.set_sensitive(true);
        Some(value)
    }
}

impl fmt::Debug for Remote {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Remote").field(&self.address).finish()
    }
}

pub(crate) fn without_git_suffix(path: &str) -> &str {
    let path = path.trim_end_matches('/');
    path.strip_suffix(".git").unwrap_or(path)
}

fn decode(text: &str) -> String {
    percent_decode_str(text).decode_utf8_lossy().into_owned()
}

/// Parses `user@host:path`. The user is required, so that a URL without its scheme is an error.
fn parse_short_form(text: &str) -> Result<Location, AddressError> {
    let (user, rest) = text.split_once('@').ok_or(AddressError::Malformed)?;
    let after_address = rest.find("]:").unwrap_or(0);
    let colon = rest[after_address..].find(':');
    let (host, path) = rest.split_at(after_address + colon.ok_or(AddressError::Malformed)?);
    let has_separator = |part: &str| part.contains(['/', '?', '#', '@']);
    if user.is_empty() || user.contains(':') || has_separator(user) || has_separator(host) {
        return Err(AddressError::Malformed);
    }
    let url = Url::parse(&format!("ssh://{user}@{host}")).map_err(|_| AddressError::Malformed)?;
    ssh_location(&url, &path[1..])
}

fn ssh_location(url: &Url, path: &str) -> Result<Location, AddressError> {
    let host = match url.host().ok_or(AddressError::Malformed)? {
        Host::Ipv6(address) => address.to_string(),
        host => host.to_string().to_ascii_lowercase(),
    };
    // The remote's git would take a path that begins with a hyphen for an option.
    if matches!(path, "" | "/") || path.starts_with('-') || path.contains(char::is_control) {
        return Err(AddressError::Malformed);
    }
    Ok(Location::Ssh(SshTarget {
        user: match url.username() {
            "" => "git".to_owned(),
            user => decode(user),
        },
        host,
        port: url.port().unwrap_or(SSH_PORT),
        path: path.to_owned(),
    }))
}

#[cfg(test)]
mod tests {
    use super::{AddressError, Location, Remote};

    #[test]
    fn credentials_are_taken_out_of_the_address() {
        let remote = Remote::parse("\u{feff} HTTPS://me:p%40ss@Example.org/a/b.git\r\n").unwrap();
        assert_eq!(remote.address(), "https://example.org/a/b.git");
        assert_eq!(remote.credentials(), ("me", "p@ss"));
        assert_eq!(remote.wiki().address(), "https://example.org/a/b.wiki.git");
        assert!(!format!("{remote:?}").contains("ss@"));
        let remote = Remote::parse("ssh://me:secret@example.org/b").unwrap();
        assert_eq!(remote.address(), "ssh://me@example.org/b");
        assert_eq!(remote.credentials(), ("", "secret"));
    }

    #[test]
    fn ssh_addresses_mean_what_they_mean_to_git() {
        for (text, expected) in [
            ("git@Example.org:a/b.git", "git example.org 22 a/b.git"),
            ("me@[2001:db8::1]:/srv/b", "me 2001:db8::1 22 /srv/b"),
            ("ssh://example.org:2222/a%20b", "git example.org 2222 /a b"),
            ("ssh://me@example.org/~/b", "me example.org 22 ~/b"),
        ] {
            let Location::Ssh(it) = Remote::parse(text).unwrap().location else {
                panic!("{text} is not SSH");
            };
            let parts = format!("{} {} {} {}", it.user, it.host, it.port, it.path);
            assert_eq!(parts, expected);
        }
    }

    #[test]
    fn other_addresses_are_refused() {
        for text in [
            "",
            "/srv/git/b",
            "file:///srv/git/b",
            "git://example.org/b",
            "example.org:3000/a/b",
            "me:secret@example.org:b",
            "git@example.org",
            "git@example.org:",
            "git@example.org:--help",
            "ssh://example.org/a%0Ab",
            "https://example.org/a b",
        ] {
            let error = Remote::parse(text).unwrap_err();
            assert_eq!(error, AddressError::Malformed, "{text}");
        }
        let error = |text: &str| Remote::parse(text).unwrap_err();
        assert_eq!(error("https://example.org/b?tab=1"), AddressError::Query);
        assert_eq!(error(&"x".repeat(3000)), AddressError::TooLong);
    }
}
