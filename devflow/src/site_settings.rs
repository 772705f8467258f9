//! Connects the stored settings with the features that they configure.

use std::collections::BTreeMap;
use std::sync::Arc;

use async_trait::async_trait;
use domain::quotas::QuotaKind;
use domain::{DbError, Live};
use frontend_core::AppState;
use frontend_core::config::CheckedConfig;
use frontend_core::site::{Checklist, SetupStep};
use frontend_site::{Configuration, Validated};
use frontend_sso::{Providers, SsoModule};
use integrations_backups::BackupsModule;
use platform_outbound::{HttpClient, Mail, Mailer};
use review_model::Model;
use serde_json::Value;

use crate::config::GivenValues;

/// The features whose settings can change while the server runs.
#[derive(Clone, Debug)]
pub(crate) struct Site {
    pub(crate) given: GivenValues,
    pub(crate) state: Arc<AppState>,
    pub(crate) http: HttpClient,
    pub(crate) sso: SsoModule,
    pub(crate) model: Live<Option<Model>>,
    pub(crate) backups: BackupsModule,
}

struct Candidate {
    site: Site,
    frontend: CheckedConfig,
    providers: Providers,
    model: Option<Model>,
}

impl Site {
    fn candidate(&self, stored: &BTreeMap<String, Value>) -> anyhow::Result<Candidate> {
        let config = self.given.over(stored)?;
        let frontend = frontend::Config {
            mail: config.read_mail()?,
            cache_directory: self.state.config.cache_directory.clone(),
            ..config.frontend.clone()
        }
        .validate()?;
        let providers =
            self.sso
                .validate(config.read_sso()?, frontend.link_url.as_deref(), &self.http);
        let model = Model::new(
            &config.read_review()?,
            self.http.clone(),
            self.state.runtime.clone(),
        );
        Ok(Candidate {
            site: self.clone(),
            frontend,
            providers: providers.map_err(anyhow::Error::msg)?,
            model: model.map_err(anyhow::Error::msg)?,
        })
    }
}

impl Configuration for Site {
    fn value(&self, key: &str) -> Option<Value> {
        self.given.get(key)
    }

    fn validate(&self, stored: &BTreeMap<String, Value>) -> Result<Box<dyn Validated>, String> {
        Ok(Box::new(
            self.candidate(stored)
                .map_err(|error| format!("{error:#}"))?,
        ))
    }
}

#[async_trait]
impl Validated for Candidate {
    fn apply(self: Box<Self>) {
        self.site.state.apply_settings(&self.frontend);
        self.site.sso.apply(self.providers);
        self.site.model.set(self.model);
    }

    async fn test(&self, section: &str, recipient: &str) -> Result<String, String> {
        if let Some(name) = section.strip_prefix("sso.") {
            self.providers.test(name, &self.site.state).await?;
            return Ok("The provider responds. Try a sign-in under Single sign-on.".to_owned());
        } else if section == "model" {
            self.model
                .as_ref()
                .ok_or("no endpoint is set")?
                .test()
                .await?;
            return Ok("The model responds.".to_owned());
        }
        let mailer = Mailer::new(&self.frontend.mail)
            .map_err(|error| error.to_string())?
            .ok_or("no mail server is set")?;
        let mail = Mail {
            to: recipient.to_owned(),
            subject: "Test mail from DevFlow Code".to_owned(),
            body: "This site can send mail.\n".to_owned(),
            ..Mail::default()
        };
        mailer
            .send(&self.site.state.runtime, &mail)
            .await
            .map_err(|error| error.to_string())?;
        Ok(format!("The server accepted a mail to {recipient}."))
    }
}

#[async_trait]
impl Checklist for Site {
    async fn steps(&self) -> Result<Vec<SetupStep>, DbError> {
        let (state, site) = (&self.state, self.state.site());
        let step = |title, purpose, path, is_done| SetupStep {
            title,
            purpose,
            path,
            is_done,
        };
        Ok(vec![
            step(
                "Address",
                "Links in mail and SAML need it.",
                "/-/admin/settings/general",
                site.link_url.is_some(),
            ),
            step(
                "Backups",
                "Replication does not undo a deletion.",
                "/-/admin/backups",
                self.backups.is_current().await?,
            ),
            step(
                "Mail",
                "It carries notifications, invitations and password resets.",
                "/-/admin/settings/mail",
                site.mailer.is_some(),
            ),
            step(
                "Single sign-on or sign-up",
                "Without either, administrators create or invite every account.",
                "/-/admin/settings#providers",
                site.sign_up.enabled || !state.sign_in_methods.get().is_empty(),
            ),
            step(
                "Default quotas",
                "They keep one account from filling the storage.",
                "/-/admin/settings/quotas",
                QuotaKind::ALL
                    .iter()
                    .any(|it| state.forge.quotas.defaults.get().of(*it).is_some()),
            ),
            step(
                "Model",
                "Without one, the automated review applies only its rules.",
                "/-/admin/settings/model",
                self.model.get().is_some(),
            ),
        ])
    }
}
