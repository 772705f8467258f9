//! Combines the stored settings with those of the file and the variables.

use std::collections::BTreeMap;

use figment::providers::Serialized;
use figment::value::{Dict, Value};
use figment::{Figment, Metadata};

use super::layer::Layer;
use super::{Config, choice};

/// The values of the file and the variables. They include secrets.
#[derive(Clone, Default)]
pub(crate) struct GivenValues(pub(super) Dict);

impl GivenValues {
    /// Returns the value or table at a key such as `mail.host`.
    pub(crate) fn get(&self, key: &str) -> Option<serde_json::Value> {
        let (section, rest) = key.split_once('.').unwrap_or((key, ""));
        serde_json::to_value(self.0.get(section)?.find_ref(rest)?).ok()
    }

    /// Returns the configuration in which stored values fill the keys that are not given.
    pub(crate) fn over(
        &self,
        stored: &BTreeMap<String, serde_json::Value>,
    ) -> anyhow::Result<Config> {
        let mut figment = Figment::new();
        for (key, value) in stored {
            let metadata =
                Metadata::named("the stored settings").interpolater(|_, keys| keys.join("."));
            let table = figment::util::nest(key, Value::serialize(value)?)
                .into_dict()
                .unwrap_or_default();
            figment = figment.merge(Layer::new(metadata, table)?);
        }
        let mut config: Config = choice::extract(figment.merge(Serialized::defaults(&self.0)))?;
        // Only the operator's file may name a server in any network.
        let allow = |key: &str| {
            stored
                .contains_key(key)
                .then(|| config.outbound.allow.clone())
        };
        config.mail.allow = allow("mail.host");
        for (name, provider) in &mut config.sso {
            provider.allow = allow(&format!("sso.{name}.url"));
        }
        Ok(config)
    }
}

impl std::fmt::Debug for GivenValues {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_list().entries(self.0.keys()).finish()
    }
}
