//! A user as a provider describes them.

use domain::accounts::check_email;
use serde::{Deserialize, Serialize};

use crate::config::ProviderConfig;
use crate::error::SsoError;
use crate::limits::IDENTIFIER_BYTES;
use crate::trace::Trace;

/// A user whom a provider vouches for. Text that the provider left out is empty.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Identity {
    /// The server within which `subject` is unique.
    pub(crate) issuer: String,
    pub(crate) subject: String,
    /// Why there is no subject, if the provider sent one that cannot be used.
    pub(crate) subject_problem: Option<String>,
    pub(crate) login: String,
    pub(crate) full_name: String,
    pub(crate) email: String,
    pub(crate) is_email_verified: bool,
    /// Whether the provider states that it has not verified the address.
    pub(crate) is_email_disclaimed: bool,
    /// A name in the form of an address, which stands in for that of a user without a mailbox.
    pub(crate) principal_name: String,
    /// Whether the provider vouches for the domain of `principal_name`.
    pub(crate) is_principal_verified: bool,
    /// Whether the user belongs to another organisation, which chooses their address.
    pub(crate) is_guest: bool,
    /// The user's domain, if the provider states it apart from the address.
    pub(crate) domain: Option<String>,
    pub(crate) groups: Vec<String>,
    /// Why the groups are unknown, if they are. `groups` is then empty and means nothing.
    pub(crate) unknown_groups: Option<String>,
    pub(crate) trace: Trace,
}

/// Why the settings do not admit a user.
#[derive(Debug)]
pub(crate) enum Denial {
    /// The user is outside the domains or groups, and loses the rights that groups gave.
    Excluded(String),
    /// The groups are unknown, so nothing changes.
    Undecided(String),
}

impl Denial {
    pub(crate) fn undecided(reason: &str) -> Self {
        Self::Undecided(format!("your groups are unknown, because {reason}"))
    }
}

impl From<Denial> for SsoError {
    fn from(denial: Denial) -> Self {
        let (Denial::Excluded(reason) | Denial::Undecided(reason)) = denial;
        Self::Refused(reason)
    }
}

impl Identity {
    pub(crate) fn validate(&self) -> Result<(), SsoError> {
        if let Some(reason) = &self.subject_problem {
            return Err(SsoError::Provider(reason.clone()));
        }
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
        let is_trusted = config.trust_email && !self.is_guest;
        (is_plain && (self.is_email_verified || is_trusted)).then_some(&self.email)
    }

    /// Returns the verified address, or else one that the user's organisation has assigned. The latter counts
    /// as verified only together with the login.
    pub(crate) fn vouched_address(&self, config: &ProviderConfig) -> Option<&str> {
        let is_assigned = self.is_principal_verified && !self.is_email_disclaimed;
        self.verified_email(config)
            .or(is_assigned.then_some(self.address()))
            .filter(|it| it.is_ascii() && check_email(it).is_ok())
    }

    /// Returns the address, or else the principal name.
    pub(crate) fn address(&self) -> &str {
        match self.email.is_empty() {
            true => &self.principal_name,
            false => &self.email,
        }
    }

    /// Sets the groups, or the reason why they are unknown.
    pub(crate) fn set_groups(&mut self, groups: Result<Vec<String>, String>) {
        (self.groups, self.unknown_groups) = match groups {
            Ok(groups) => (groups, None),
            Err(reason) => (Vec::new(), Some(reason)),
        };
    }

    /// Returns why the groups are unknown, if they are and the settings use them.
    pub(crate) fn missing_groups(&self, config: &ProviderConfig) -> Option<&str> {
        let reason = self.unknown_groups.as_deref();
        reason.filter(|_| config.uses_groups())
    }

    /// Returns the name that pages and the audit log show.
    pub(crate) fn display_name(&self) -> String {
        let names = [self.login.as_str(), self.address(), &self.subject];
        let name = names.into_iter().find(|name| !name.is_empty());
        printable(name.unwrap_or_default(), IDENTIFIER_BYTES)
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

    /// Returns the domain that the provider or the operator vouches for.
    fn verified_domain(&self, config: &ProviderConfig) -> Option<&str> {
        let is_trusted = config.trust_email && !self.is_guest;
        let is_verified = match self.email.is_empty() {
            true => self.is_principal_verified,
            false => self.is_email_verified,
        };
        let address =
            Some(self.address()).filter(|it| it.is_ascii() && (is_verified || is_trusted));
        let (_, domain) = address?.rsplit_once('@')?;
        Some(self.domain.as_deref().unwrap_or(domain))
    }

    /// Checks the provider's `allowed_domains` and `required_groups`.
    pub(crate) fn check_admission(&self, config: &ProviderConfig) -> Result<(), Denial> {
        let domain = self.verified_domain(config);
        let is_own = |allowed: &String| {
            domain.is_some_and(|it| it.eq_ignore_ascii_case(allowed.trim_start_matches('@')))
        };
        let domains = &config.allowed_domains;
        if !domains.is_empty() && !domains.iter().any(is_own) {
            let domains = domains.join(", ");
            let reason = format!("only verified addresses at {domains} may sign in");
            return Err(Denial::Excluded(reason));
        }
        match &self.unknown_groups {
            _ if self.has_required_group(config) => Ok(()),
            Some(reason) => Err(Denial::undecided(reason)),
            None => Err(Denial::Excluded(
                "you are in none of the groups that may sign in".to_owned(),
            )),
        }
    }
}

/// Returns text without control characters, cut to at most `bytes`.
pub(crate) fn printable(text: &str, bytes: usize) -> String {
    let mut text: String = text.trim().chars().filter(|c| !c.is_control()).collect();
    text.truncate(text.floor_char_boundary(bytes));
    text
}
