use serde::Deserialize;

/// The `[frontend.sign_up]` settings.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct SignUpConfig {
    /// Whether visitors may create accounts without an invitation.
    pub enabled: bool,
    /// Whether an account is created only after a link in a mail was opened.
    pub confirm_email: bool,
    /// The domains of the addresses that may sign up; empty for all.
    pub allowed_domains: Vec<String>,
}

impl SignUpConfig {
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
