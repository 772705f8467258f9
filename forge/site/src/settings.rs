//! Validates, changes and applies the stored settings.

use std::collections::BTreeMap;
use std::fmt::Debug;
use std::sync::Arc;

use async_trait::async_trait;
use domain::Live;
use frontend_core::AppState;
use frontend_core::api::ApiError;
use frontend_core::config::PasswordPolicy;
use platform_db::{Db, DbError, sql};
use serde_json::Value;
use tokio::sync::Mutex;

use crate::catalog::{PROVIDER_PREFIX, Section, Setting};
use crate::store::{self, Stored, Values};
use crate::value;

/// The configuration of this frontend's file and variables.
pub trait Configuration: Debug + Send + Sync {
    /// Returns the value or table that it has at a key such as `mail.host`.
    fn value(&self, key: &str) -> Option<Value>;

    /// Validates it together with stored values, which are given by their keys.
    fn validate(&self, stored: &BTreeMap<String, Value>) -> Result<Box<dyn Validated>, String>;
}

/// A valid configuration that is not in use yet.
#[async_trait]
pub trait Validated: Send + Sync {
    /// Makes this frontend use it.
    fn apply(self: Box<Self>);

    /// Contacts the server of a section, and returns a sentence about the result. Mail goes to `recipient`.
    async fn test(&self, section: &str, recipient: &str) -> Result<String, String>;
}

/// The sections that cannot be used, with the reason.
type Problems = BTreeMap<String, String>;

#[derive(Debug)]
pub(crate) struct Settings {
    pub(crate) state: Arc<AppState>,
    pub(crate) problems: Live<Problems>,
    configuration: Box<dyn Configuration>,
    /// The revision that is in use.
    applied: Mutex<i64>,
}

impl Settings {
    pub(crate) fn new(state: &Arc<AppState>, configuration: Box<dyn Configuration>) -> Self {
        Self {
            state: Arc::clone(state),
            problems: Live::default(),
            configuration,
            applied: Mutex::new(0),
        }
    }

    /// Returns all sections, the providers last.
    pub(crate) fn sections(&self, stored: &Stored) -> Vec<Section> {
        let in_file = self.configuration.value("sso").unwrap_or_default();
        let in_file = in_file
            .as_object()
            .into_iter()
            .flatten()
            .map(|it| format!("{PROVIDER_PREFIX}{}", it.0));
        let saved = stored
            .sections
            .iter()
            .filter(|it| !it.1.is_empty())
            .map(|it| it.0.clone());
        let ids = std::collections::BTreeSet::from_iter(in_file.chain(saved));
        let providers = ids
            .iter()
            .filter_map(|id| Section::find(id, ""))
            .filter(Section::is_provider);
        Section::fixed().into_iter().chain(providers).collect()
    }

    /// Returns whether a file or variable decides a setting. A connection is pinned as a whole, so that a stored address
    /// never receives a secret from a file.
    pub(crate) fn is_pinned(&self, section: &Section, setting: &Setting) -> bool {
        let is_set = |key: &str| self.configuration.value(key).is_some();
        if section.is_connection() {
            let mut keys = section.settings.iter().map(|it| section.key(it));
            return keys.any(|key| is_set(&key) || is_set(&format!("{key}_file")))
                || is_set(&format!("{}.oauth", section.id));
        }
        self.configured(section, setting).is_some()
    }

    fn configured(&self, section: &Section, setting: &Setting) -> Option<Value> {
        let public_url = self
            .configuration
            .value("frontend.public_url")
            .filter(|_| setting.name() == "link_url");
        public_url.or_else(|| self.configuration.value(&section.key(setting)))
    }

    /// Returns the values that hold on this frontend. A secret that is set is `true`.
    pub(crate) fn shown(&self, stored: &Stored, section: &Section) -> Values {
        let saved = stored.values(&section.id);
        let values = section.settings.iter().filter_map(|setting| {
            let value = match self.is_pinned(section, setting) {
                true => self.configured(section, setting)?,
                false => saved.get(setting.name())?.clone(),
            };
            Some((
                setting.name().to_owned(),
                if setting.is_secret() {
                    true.into()
                } else {
                    value
                },
            ))
        });
        values.collect()
    }

    /// Validates the sections in their order, and leaves out those that do not fit this frontend's configuration.
    fn resolve(&self, stored: &Stored) -> (Result<Box<dyn Validated>, String>, Problems) {
        let (mut problems, mut sections) = (stored.unreadable.clone(), self.sections(stored));
        sections.retain(|it| !problems.contains_key(&it.id));
        let layer = |section: &Section| {
            let (mut values, open) = (
                stored.values(&section.id),
                section
                    .settings
                    .iter()
                    .filter(|it| !self.is_pinned(section, it)),
            );
            Vec::from_iter(open.filter_map(|it| Some((section.key(it), values.remove(it.name())?))))
        };
        if let Ok(all) = self
            .configuration
            .validate(&sections.iter().flat_map(layer).collect())
        {
            return (Ok(all), problems);
        }
        let mut accepted = BTreeMap::new();
        for section in &sections {
            let more = accepted.clone().into_iter().chain(layer(section)).collect();
            match self.configuration.validate(&more) {
                Ok(_) => accepted = more,
                Err(reason) => drop(problems.insert(section.id.clone(), reason)),
            }
        }
        (self.configuration.validate(&accepted), problems)
    }

    /// Applies the stored settings if they have changed, or if a section that was left out has become usable.
    pub(crate) async fn reload(&self, db: &Db) -> Result<(), DbError> {
        let mut applied = self.applied.lock().await;
        if store::revision(db).await? <= *applied && self.problems.get().is_empty() {
            return Ok(());
        }
        let stored = Stored::load(&self.state.forge).await?;
        let (validated, problems) = self.resolve(&stored);
        if stored.revision != *applied || problems != *self.problems.get() {
            for (section, reason) in &problems {
                tracing::warn!(
                    section,
                    reason,
                    "stored settings cannot be used on this frontend"
                );
            }
            if let Ok(validated) = validated {
                validated.apply();
            }
            self.problems.set(problems);
            *applied = stored.revision;
        }
        Ok(())
    }

    /// Changes the named settings of a section, or resets all of them if `changes` is `None`.
    pub(crate) async fn update(&self, id: &str, changes: Option<Values>) -> Result<(), ApiError> {
        let (section, forge) = (
            Section::find(id, "").ok_or_else(ApiError::not_found)?,
            &self.state.forge,
        );
        let stored = Stored::load(forge).await?;
        let values = changes
            .map(|it| self.merge(&section, &stored.values(id), &it))
            .transpose();
        let values = values.map_err(ApiError::invalid)?.unwrap_or_default();
        if values == stored.values(id) {
            return Ok(());
        }
        if stored.unreadable.contains_key(id)
            && !values.is_empty()
            && !section
                .settings
                .iter()
                .any(|it| it.is_secret() && values.contains_key(it.name()))
        {
            return Err(ApiError::invalid(
                "this frontend cannot read the section's secrets: enter them again, or reset the section",
            ));
        }
        let mut changed = stored.clone();
        changed.sections.insert(id.to_owned(), values.clone());
        changed.unreadable.remove(id);
        let known = self.problems.get();
        if let Some((_, reason)) = self
            .resolve(&changed)
            .1
            .into_iter()
            .find(|it| it.0 == id || !known.contains_key(&it.0))
        {
            return Err(ApiError::invalid(reason));
        }
        // SAML's addresses derive from the site's.
        if section.is_provider() || values.get("link_url") != stored.values(id).get("link_url") {
            self.require_other_way_in().await?;
        }
        stored.replace(forge, &section, &values).await?;
        Ok(self.reload(&forge.db).await?)
    }

    fn merge(&self, section: &Section, old: &Values, changes: &Values) -> Result<Values, String> {
        let mut values = old.clone();
        for (name, value) in changes {
            let setting = section.settings.iter().find(|it| it.name() == name);
            let setting = setting
                .ok_or_else(|| format!("`{name}` is not a stored setting of {}", section.id))?;
            if self.is_pinned(section, setting) {
                return Err(format!(
                    "`{name}` is pinned by the configuration file or a variable"
                ));
            } else if setting.is_secret() && value.is_boolean() {
                continue;
            }
            values.remove(name);
            values.extend(value::parse(setting, value)?.map(|it| (name.clone(), it)));
        }
        let has_moved = [
            "host",
            "port",
            "encryption",
            "url",
            "type",
            "start_tls",
            "ca",
        ]
        .iter()
        .any(|it| old.get(*it) != values.get(*it));
        let mut secrets = section
            .settings
            .iter()
            .filter(|it| it.is_secret())
            .map(|it| it.name());
        match secrets.find(|it| {
            has_moved && values.contains_key(*it) && changes.get(*it).is_none_or(Value::is_boolean)
        }) {
            Some(name) => Err(format!(
                "the address has changed: enter `{name}` again, or reset this section"
            )),
            None => Ok(values),
        }
    }

    /// Refuses a change of single sign-on unless an administrator could still sign in if it is wrong.
    async fn require_other_way_in(&self) -> Result<(), ApiError> {
        let select = sql!(
            "SELECT id FROM users WHERE is_admin = 1 AND is_active = 1 AND password <> '' \
             AND id NOT IN (SELECT account_id FROM sso_grants WHERE organization_id = 0) LIMIT 1"
        );
        let has_password = self
            .state
            .forge
            .db
            .fetch_optional::<i64>(select)
            .await?
            .is_some();
        match (has_password, self.state.site().passwords) {
            (_, PasswordPolicy::Off) => Err(ApiError::invalid(
                "a mistake here could lock out every administrator: first set frontend.sign_in.passwords to \"administrators\"",
            )),
            (false, _) => Err(ApiError::invalid(
                "a mistake here could lock out every administrator: first give a password to one whose role does not come from a group",
            )),
            (true, _) => Ok(()),
        }
    }

    /// Contacts the server of a section with the saved settings.
    pub(crate) async fn test(
        &self,
        id: &str,
        recipient: &str,
    ) -> Result<Result<String, String>, ApiError> {
        Section::find(id, "")
            .filter(Section::is_connection)
            .ok_or_else(ApiError::not_found)?;
        let (validated, mut problems) = self.resolve(&Stored::load(&self.state.forge).await?);
        Ok(match (validated, problems.remove(id)) {
            (Ok(validated), None) => validated.test(id, recipient.trim()).await,
            (_, Some(reason)) | (Err(reason), _) => Err(reason),
        })
    }
}
