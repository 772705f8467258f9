//! Reading and changing the settings of a repository or an owner.

use domain::audit::Event;
use frontend_core::api::{ApiError, json};
use review_findings::{Holder, Settings};
use scan_secrets::{CustomRules, InvalidRule};
use serde_json::{Map, Value};

use crate::context::{Administration, Result};

/// The most licences in a list.
const LISTED_LICENSES: usize = 200;

/// The most custom secret patterns of a repository or an owner.
const SECRET_PATTERNS: usize = 50;

/// The most paths that may contain secrets.
const ALLOWED_PATHS: usize = 200;

fn validate_secret_rules(settings: &Settings) -> Result<()> {
    let patterns = settings.secret_patterns.as_deref().unwrap_or_default();
    let paths = settings.secret_allowed_paths.as_deref().unwrap_or_default();
    let (field, cause) = if patterns.len() > SECRET_PATTERNS {
        (
            "secret_patterns",
            format!("it has over {SECRET_PATTERNS} patterns"),
        )
    } else if paths.len() > ALLOWED_PATHS {
        (
            "secret_allowed_paths",
            format!("it has over {ALLOWED_PATHS} paths"),
        )
    } else {
        match CustomRules::new(patterns, paths) {
            Ok(_) => return Ok(()),
            Err(error @ InvalidRule::Pattern(..)) => ("secret_patterns", error.to_string()),
            Err(error @ InvalidRule::Path(..)) => ("secret_allowed_paths", error.to_string()),
        }
    };
    Err(ApiError::invalid(format!(
        "invalid field `{field}`: {cause}"
    )))
}

/// Replaces licences by their SPDX spelling, without duplicates.
fn normalize(field: &str, list: &mut Vec<String>) -> Result<()> {
    let invalid = |cause| ApiError::invalid(format!("invalid field `{field}`: {cause}"));
    if list.len() > LISTED_LICENSES {
        return Err(invalid(format!("it has over {LISTED_LICENSES} licences")));
    }
    for name in &mut *list {
        let mut all = spdx::identifiers::LICENSES.iter();
        let Some(license) = all.find(|it| it.name.eq_ignore_ascii_case(name.trim())) else {
            let name = scan_core::excerpt(name, 80);
            return Err(invalid(format!(
                "{name:?} is not an SPDX licence identifier"
            )));
        };
        license.name.clone_into(name);
    }
    list.sort();
    list.dedup();
    Ok(())
}

impl Administration {
    fn holder(&self) -> Holder {
        match &self.0.repository {
            Some(repository) => Holder::Repository(repository.key),
            None => Holder::Owner(self.0.namespace.owner.id),
        }
    }

    /// Returns its own settings, and those that it inherits, in which every value is set.
    pub(crate) async fn settings(&self) -> Result<(Settings, Settings)> {
        let (findings, owner) = (&self.0.findings, Holder::Owner(self.0.namespace.owner.id));
        let mut inherited = match self.holder() {
            Holder::Repository(_) => findings.settings(owner).await?,
            Holder::Owner(_) => Settings::default(),
        };
        let config = &findings.config;
        inherited.push_protection = inherited.push_protection.or(Some(config.push_protection));
        inherited.scanning.get_or_insert(config.scanning);
        inherited.unchecked_files.get_or_insert_default();
        inherited.dependency_updates.get_or_insert(false);
        inherited.version_updates.get_or_insert(false);
        inherited.stand_in_scanners.get_or_insert(false);
        inherited
            .unrated_severity
            .get_or_insert(scan_core::Severity::Medium);
        inherited.allowed_licenses.get_or_insert_default();
        inherited.denied_licenses.get_or_insert_default();
        inherited.secret_patterns.get_or_insert_default();
        inherited.secret_allowed_paths.get_or_insert_default();
        Ok((
            self.within_locks(findings.settings(self.holder()).await?)
                .await?,
            inherited,
        ))
    }

    /// Drops the values that a lock above this level overrules.
    async fn within_locks(&self, settings: Settings) -> Result<Settings> {
        Ok(
            match self
                .0
                .findings
                .locked_settings(&self.0.namespace.owner, self.holder())
                .await?
            {
                Some(locked) => settings.tightening(&locked),
                None => settings,
            },
        )
    }

    /// Changes the named settings. `null` inherits.
    pub(crate) async fn update(&self, changes: Map<String, Value>) -> Result<()> {
        let (findings, holder) = (&self.0.findings, self.holder());
        let old = self.within_locks(findings.settings(holder).await?).await?;
        let mut fields = serde_json::json!(old);
        for (name, value) in changes {
            let unknown = || ApiError::invalid(format!("`{name}` is not a setting"));
            *fields.get_mut(name.to_lowercase()).ok_or_else(unknown)? = value;
        }
        let mut new: Settings = json::parse(fields.to_string().as_bytes())?;
        validate_secret_rules(&new)?;
        let (mut none, mut nothing) = (Vec::new(), Vec::new());
        let allowed = new.allowed_licenses.as_mut().unwrap_or(&mut none);
        let denied = new.denied_licenses.as_mut().unwrap_or(&mut nothing);
        normalize("allowed_licenses", allowed)?;
        normalize("denied_licenses", denied)?;
        if let Some(name) = denied.iter().find(|name| allowed.contains(name)) {
            let message = format!("invalid field `denied_licenses`: {name} is also allowed");
            return Err(ApiError::invalid(message));
        } else if new == old {
            return Ok(());
        }
        let (wanted, allowed) = (
            serde_json::json!(new),
            serde_json::json!(self.within_locks(new.clone()).await?),
        );
        if let Some((name, _)) = wanted
            .as_object()
            .into_iter()
            .flatten()
            .find(|(name, value)| allowed[name] != **value)
        {
            let message = format!(
                "`{name}` is locked by the policy of the site or the organisation: it can only be made stricter"
            );
            return Err(ApiError::new(http::StatusCode::FORBIDDEN, message));
        }
        let (action, owner) = ("security_settings.update", &self.0.namespace.owner);
        let audit = match &self.0.repository {
            Some(repository) => Event::for_repository(action, repository),
            None => Event::new(action, &owner.name).owner(owner.id),
        };
        let audit = audit.detail("settings", serde_json::json!(new));
        Ok(findings.save_settings(holder, &new, audit).await?)
    }
}
