//! The settings that administrators can change while the server runs.

use std::sync::Arc;

use async_trait::async_trait;
use domain::{DbError, Viewer};
use platform_outbound::Mailer;

use crate::AppState;
use crate::auth::PasswordDirectory;
use crate::config::{CheckedConfig, PasswordPolicy, SignUpConfig};

/// The live part of the configuration. Read these values here, never from [`AppState::config`].
#[derive(Clone, Debug)]
pub struct SiteSettings {
    /// Sends mail, if that is set up.
    pub mailer: Option<Mailer>,
    /// The address with which links in mail begin.
    pub link_url: Option<String>,
    /// The sign-up policy. It is not enabled while it needs mail that is not set up.
    pub sign_up: SignUpConfig,
    /// The policy for password sign-in.
    pub passwords: PasswordPolicy,
    /// Whether anonymous clients are refused everything.
    pub requires_sign_in: bool,
    /// The text at the top of every page.
    pub announcement: String,
}

/// The single sign-on options of the sign-in page.
#[derive(Debug, Default)]
pub struct SignInMethods {
    /// Checks passwords that are not stored here.
    pub directory: Option<Arc<dyn PasswordDirectory>>,
    /// The label and path of each provider's button.
    pub providers: Vec<(String, String)>,
}

/// An item of the checklist on the administrators' overview.
#[derive(Clone, Debug)]
pub struct SetupStep {
    /// The name of the step.
    pub title: &'static str,
    /// The reason for the step.
    pub purpose: &'static str,
    /// The page on which it is set up.
    pub path: &'static str,
    /// Whether it is set up.
    pub is_done: bool,
}

/// The source of the checklist.
#[async_trait]
pub trait Checklist: std::fmt::Debug + Send + Sync {
    /// Returns all steps, in the order in which to take them.
    async fn steps(&self) -> Result<Vec<SetupStep>, DbError>;
}

impl SignInMethods {
    /// Returns whether there is no identity provider.
    pub fn is_empty(&self) -> bool {
        self.directory.is_none() && self.providers.is_empty()
    }
}

impl SiteSettings {
    pub(crate) fn of(config: &CheckedConfig) -> Self {
        // An error would stop the server, or discard the stored settings beside these.
        let mut sign_up = config.sign_up.clone();
        if sign_up.enabled && sign_up.needs_confirmation() && config.mailer.is_none() {
            tracing::warn!(
                "sign-up is closed until mail is set up, because frontend.sign_up.allowed_domains admits only confirmed addresses"
            );
            sign_up.enabled = false;
        }
        Self {
            mailer: config.mailer.clone(),
            link_url: config.link_url.clone(),
            sign_up,
            passwords: config.sign_in.passwords,
            requires_sign_in: config.sign_in.required,
            announcement: config.announcement.trim().to_owned(),
        }
    }
}

impl AppState {
    /// Returns the current site settings.
    pub fn site(&self) -> Arc<SiteSettings> {
        self.site.get()
    }

    /// Adopts the live part of a configuration.
    pub fn apply_settings(&self, config: &CheckedConfig) {
        self.site.set(SiteSettings::of(config));
        self.forge.quotas.defaults.set(config.quotas);
        self.forge.policies.site.set(config.policy);
    }

    /// Returns whether the site refuses this viewer everything until it signs in. Every protocol checks this.
    pub fn must_sign_in(&self, viewer: &Viewer) -> bool {
        matches!(viewer, Viewer::Anonymous) && self.site().requires_sign_in
    }
}
