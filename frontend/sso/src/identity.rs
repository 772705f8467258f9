//! A user as a provider describes them.

use serde::{Deserialize, Serialize};

use crate::config::ProviderConfig;
use crate::error::SsoError;
use crate::limits::IDENTIFIER_BYTES;

/// A user whom a provider vouches for. Text that the provider left out is empty.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Identity {
    /// The server within which `subject` is unique.
    pub(crate) issuer: String,
    pub(crate) subject: String,
    pub(crate) login: String,
    pub(crate) full_name: String,
    pub(crate) email: String,
    pub(crate) is_email_verified: bool,
    /// Whether the provider states that it has not verified the address. Entra ID states nothing.
    #[serde(default)]
    pub(crate) is_email_disclaimed: bool,
    /// The user's domain, if the provider states it apart from the address.
    pub(crate) domain: Option<String>,
    pub(crate) groups: Vec<String>,
}

impl Identity {
    pub(crate) fn validate(&self) -> Result<(), SsoError> {
        let is_storable = |text: &str| text.len() <= IDENTIFIER_BYTES && !text.contains('\0');
        match !self.subject.is_empty() && is_storable(&self.subject) && is_storable(&self.issuer) {
            true => Ok(()),
            false => Err(SsoError::Provider(format!(
                "the user's identifier is missing or longer than {IDENTIFIER_BYTES} bytes"
            ))),
        }
    }

    /// Returns the address if the provider or the operator vouches for it.
    pub(crate) fn verified_email(&self, config: &ProviderConfig) -> Option<&str> {
        // In lower case, other scripts can turn into the letters of someone else's address.
        let is_plain = !self.email.is_empty() && self.email.is_ascii();
        (is_plain && (self.is_email_verified || config.trust_email)).then_some(&self.email)
    }

    /// Returns the name that pages and the audit log show.
    pub(crate) fn display_name(&self) -> String {
        let names = [&self.login, &self.email, &self.subject];
        let name = names.into_iter().find(|name| !name.is_empty());
        printable(name.map_or("", String::as_str), IDENTIFIER_BYTES)
    }

    /// Returns whether the user is in a group, ignoring case and the spaces around a DN's commas.
    pub(crate) fn is_in(&self, group: &str) -> bool {
        let key = |name: &str| {
            let parts: Vec<_> = name.split(',').map(str::trim).collect();
            parts.join(",").to_ascii_lowercase()
        };
        let group = key(group);
        self.groups.iter().any(|own| key(own) == group)
    }

    pub(crate) fn has_required_group(&self, config: &ProviderConfig) -> bool {
        let groups = &config.required_groups;
        groups.is_empty() || groups.iter().any(|group| self.is_in(group))
    }

    /// Checks the provider's `allowed_domains` and `required_groups`, and returns the reason if they fail.
    pub(crate) fn check_admission(&self, config: &ProviderConfig) -> Result<(), String> {
        let address = self
            .verified_email(config)
            .and_then(|it| it.rsplit_once('@'));
        let domain = address.map(|(_, domain)| self.domain.as_deref().unwrap_or(domain));
        let is_own = |allowed: &String| {
            domain.is_some_and(|it| it.eq_ignore_ascii_case(allowed.trim_start_matches('@')))
        };
        let domains = &config.allowed_domains;
        if !domains.is_empty() && !domains.iter().any(is_own) {
            let domains = domains.join(", ");
            return Err(format!("only verified addresses at {domains} may sign in"));
        }
        if !self.has_required_group(config) {
            return Err("you are in none of the groups that may sign in".to_owned());
        }
        Ok(())
    }
}

/// Returns text without control characters, cut to at most `bytes`.
pub(crate) fn printable(text: &str, bytes: usize) -> String {
    let mut text: String = text.trim().chars().filter(|c| !c.is_control()).collect();
    text.truncate(text.floor_char_boundary(bytes));
    text
}
