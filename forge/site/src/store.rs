//! The rows of stored settings. A section's secrets are kept encrypted, apart from its other values.

use std::collections::BTreeMap;

use domain::Forge;
use domain::audit::Event;
use domain::secrets::{SecretError, Secrets};
use frontend_core::api::ApiError;
use http::StatusCode;
use platform_db::{Batch, Db, DbError, Guard, Schema, sql};
use serde_json::{Value, json};

use crate::catalog::Section;

pub(crate) const TOPIC: &str = "site_settings";
const SECRET_KIND: &str = "site_settings";

/// Rows are emptied but never deleted, so the highest revision identifies the state of all settings.
pub(crate) const SCHEMA: Schema = Schema {
    module: "site_settings",
    migrations: &[(
        "settings",
        "CREATE TABLE site_settings (section TEXT NOT NULL PRIMARY KEY, revision BIGINT NOT NULL, settings TEXT NOT NULL, \
         has_secrets BIGINT NOT NULL)",
    )],
};

/// The values of a section, by their names.
pub(crate) type Values = BTreeMap<String, Value>;

/// All stored settings at one revision.
#[derive(Clone, Default)]
pub(crate) struct Stored {
    pub(crate) revision: i64,
    pub(crate) sections: BTreeMap<String, Values>,
    /// The sections whose secrets cannot be read, with the reason.
    pub(crate) unreadable: BTreeMap<String, String>,
}

pub(crate) async fn revision(db: &Db) -> Result<i64, DbError> {
    let revisions = db
        .fetch_all::<i64>(sql!("SELECT revision FROM site_settings"))
        .await?;
    Ok(revisions.into_iter().max().unwrap_or(0))
}

fn decode(json: &str) -> Result<Values, DbError> {
    serde_json::from_str(json)
        .map_err(|_| DbError::Decode("stored settings are not valid JSON".into()))
}

impl Stored {
    pub(crate) async fn load(forge: &Forge) -> Result<Self, DbError> {
        let select = sql!(
            "SELECT section, revision, settings, has_secrets FROM site_settings ORDER BY section"
        );
        let (rows, mut stored) = (
            forge
                .db
                .fetch_all::<(String, i64, String, bool)>(select)
                .await?,
            Self::default(),
        );
        for (section, revision, json, has_secrets) in rows {
            let mut values = decode(&json)?;
            // Secrets are stored under their revision, so they never meet the address of another one.
            if has_secrets {
                match forge.secrets.load(SECRET_KIND, revision).await {
                    Ok(Some(secrets)) => values.extend(decode(&secrets)?),
                    Ok(None) => drop(stored.unreadable.insert(
                        section.clone(),
                        "its secrets are missing: enter them again".into(),
                    )),
                    Err(SecretError::Db(error)) => return Err(error),
                    Err(error) => {
                        drop(stored.unreadable.insert(section.clone(), error.to_string()))
                    }
                }
            }
            stored.revision = stored.revision.max(revision);
            stored.sections.insert(section, values);
        }
        Ok(stored)
    }

    pub(crate) fn values(&self, id: &str) -> Values {
        self.sections.get(id).cloned().unwrap_or_default()
    }

    /// Replaces a section and records that, unless any section has changed since `self` was loaded.
    pub(crate) async fn replace(
        &self,
        forge: &Forge,
        section: &Section,
        values: &Values,
    ) -> Result<(), ApiError> {
        let (old, revision) = (self.values(&section.id), self.revision + 1);
        let (mut plain, mut secrets, mut event) = (
            values.clone(),
            Values::new(),
            Event::new("site_settings.update", &section.id),
        );
        for setting in &section.settings {
            let name = setting.name();
            if setting.is_secret() {
                secrets.extend(plain.remove_entry(name));
            }
            if old.get(name) != values.get(name) {
                let absent = if values.contains_key(name) {
                    "(secret)"
                } else {
                    "(default)"
                };
                event = event.detail(
                    name,
                    plain
                        .get(name)
                        .map_or(absent.to_owned(), crate::value::to_text),
                );
            }
        }
        let upsert = "INSERT INTO site_settings (section, revision, settings, has_secrets) VALUES ($1, $2, $3, $4) \
             ON CONFLICT (section) DO UPDATE SET revision = excluded.revision, settings = excluded.settings, \
             has_secrets = excluded.has_secrets";
        let mut batch = Batch::from(vec![
            sql!(
                "SELECT section FROM site_settings WHERE revision >= $1",
                revision
            )
            .guarded(Guard::Rows(0)),
            Secrets::delete_selected(
                SECRET_KIND,
                sql!(
                    "SELECT revision FROM site_settings WHERE section = $1",
                    section.id
                ),
            ),
            sql!(
                upsert,
                section.id,
                revision,
                json!(plain).to_string(),
                !secrets.is_empty()
            ),
            event.statement(&forge.db),
        ]);
        if !secrets.is_empty() {
            let store = forge
                .secrets
                .store(SECRET_KIND, revision, &json!(secrets).to_string())
                .await;
            batch.push(store.map_err(|error| {
                ApiError::new(StatusCode::SERVICE_UNAVAILABLE, error.to_string())
            })?);
        }
        batch.notify(TOPIC);
        match forge.db.execute(batch).await {
            Err(error) if error.failed_guard() == Some(0) => Err(ApiError::new(
                StatusCode::CONFLICT,
                "the settings were changed at the same time; try again",
            )),
            result => Ok(result.map(drop)?),
        }
    }
}
