use serde::Deserialize;

/// The `[frontend.sign_up]` settings.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct SignUpConfig {
    /// Whether visitors may create accounts without an invitation.
    pub enabled: bool,
    /// Whether addresses are [confirmed](Self::needs_confirmation) even without `allowed_domains`.
    pub confirm_email: bool,
    /// The domains of the addresses that may sign up; empty for all.
    pub allowed_domains: Vec<String>,
}

impl SignUpConfig {
    /// Returns whether an account is created only after a link in a mail was opened. Anyone can type
    /// an address, so only a confirmed one counts for `allowed_domains`.
    pub fn needs_confirmation(&self) -> bool {
        self.confirm_email || !self.allowed_domains.is_empty()
    }

    /// Returns whether an address may sign up without an administrator's invitation.
    pub fn admits(&self, email: &str) -> bool {
        let domain = email.rsplit_once('@').map_or("", |(_, domain)| domain);
        let is_match = |allowed: &String| {
            allowed.trim().trim_start_matches('@').to_lowercase() == domain.to_lowercase()
        };
        self.enabled
            && (self.allowed_domains.is_empty() || self.allowed_domains.iter().any(is_match))
    }
}
