//! The keys of an SSH connection: the client's own, and those that it trusts.

use std::fmt;
use std::str::FromStr;
use std::sync::Arc;

use runtime::Random;
use russh::keys::ssh_key::private::Ed25519Keypair;
use russh::keys::ssh_key::{Fingerprint, LineEnding};
use russh::keys::{HashAlg, PrivateKey, PublicKey};

use crate::limits::HOST_KEYS;

/// An invalid key.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum KeyError {
    /// A private key is damaged.
    #[error("the private key cannot be read")]
    Private,
    /// The line with this number holds no host key.
    #[error("line {0} is neither a SHA256 fingerprint nor a public key, as ssh-keyscan prints it")]
    Line(usize),
    /// The list is over the limit.
    #[error("there are more than {HOST_KEYS} host keys; list only those of this host")]
    TooMany,
}

/// A key pair with which the client signs in.
#[derive(Clone)]
pub struct SshKey(pub(crate) Arc<PrivateKey>);

impl SshKey {
    /// Generates an Ed25519 key.
    pub fn generate(random: &dyn Random) -> Self {
        let mut seed = [0; 32];
        random.fill(&mut seed);
        Self(Arc::new(Ed25519Keypair::from_seed(&seed).into()))
    }

    /// Reads the result of [`Self::private_text`].
    pub fn parse(text: &str) -> Result<Self, KeyError> {
        let key = PrivateKey::from_openssh(text).map_err(|_| KeyError::Private)?;
        Ok(Self(Arc::new(key)))
    }

    /// Returns the private key in OpenSSH's form, unencrypted.
    pub fn private_text(&self) -> Result<String, KeyError> {
        let text = self.0.to_openssh(LineEnding::LF);
        Ok(text.map_err(|_| KeyError::Private)?.to_string())
    }

    /// Returns the public key as a line of `authorized_keys`.
    pub fn public_text(&self) -> Result<String, KeyError> {
        let text = self.0.public_key().to_openssh();
        text.map_err(|_| KeyError::Private)
    }
}

impl fmt::Debug for SshKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("SshKey").finish_non_exhaustive()
    }
}

/// The fingerprints of the keys that an SSH server may present.
///
/// Each line of its text form is a `SHA256:` fingerprint, a public key, or a line of `known_hosts`,
/// whose host name is ignored. It is displayed as fingerprints.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct HostKeys(Vec<String>);

impl HostKeys {
    pub(crate) fn contains(&self, fingerprint: &str) -> bool {
        self.0.iter().any(|trusted| trusted == fingerprint)
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }
}

pub(crate) fn fingerprint(key: &PublicKey) -> String {
    key.fingerprint(HashAlg::Sha256).to_string()
}

fn parse_line(line: &str) -> Option<String> {
    // Markers such as `@revoked` give a key another meaning.
    if line.starts_with('@') {
        return None;
    }
    let words = Vec::from_iter(line.split_whitespace());
    let mut keys = words.windows(2).map(|pair| pair.join(" "));
    if let Some(key) = keys.find_map(|text| PublicKey::from_openssh(&text).ok()) {
        return Some(fingerprint(&key));
    }
    let word = words.iter().find(|word| word.starts_with("SHA256:"))?;
    let parsed: Fingerprint = word.trim_end_matches(['=', '.']).parse().ok()?;
    Some(parsed.to_string())
}

impl FromStr for HostKeys {
    type Err = KeyError;

    fn from_str(text: &str) -> Result<Self, KeyError> {
        let lines = text.trim_start_matches('\u{feff}').lines().map(str::trim);
        let mut keys = Vec::new();
        for (line, number) in lines.zip(1..) {
            if line.is_empty() || line.starts_with('#') {
                continue;
            }
            if keys.len() == HOST_KEYS {
                return Err(KeyError::TooMany);
            }
            keys.push(parse_line(line).ok_or(KeyError::Line(number))?);
        }
        Ok(Self(keys))
    }
}

impl fmt::Display for HostKeys {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0.join("\n"))
    }
}

#[cfg(test)]
mod tests {
    use runtime::SeededRandom;

    use super::{HostKeys, KeyError, SshKey, fingerprint};

    #[test]
    fn host_keys_are_read_in_every_usual_form() {
        let key = SshKey::generate(&SeededRandom::new(1));
        let key = SshKey::parse(&key.private_text().unwrap()).unwrap();
        let (public, short) = (key.public_text().unwrap(), fingerprint(key.0.public_key()));
        for text in [
            short.clone(),
            format!("256 {short} host (ED25519)"),
            format!("{public} a comment"),
            format!("\u{feff}# example.org:22\r\n\r\n[example.org]:2222 {public}\r\n"),
        ] {
            assert_eq!(text.parse::<HostKeys>().unwrap().to_string(), short);
        }
        for line in ["SHA256:short", "yes", &format!("@revoked host {public}")] {
            let parsed = format!("{short}\n{line}").parse::<HostKeys>();
            assert_eq!(parsed, Err(KeyError::Line(2)));
        }
        let many = format!("{short}\n").repeat(21);
        assert_eq!(many.parse::<HostKeys>(), Err(KeyError::TooMany));
    }
}
