//! The sources of settings: a file, or environment variables.

use std::path::{Path, PathBuf};

use anyhow::{anyhow, ensure};
use figment::providers::{Format, Toml};
use figment::value::{Dict, Map, Value};
use figment::{Metadata, Profile, Provider};

use super::{parse_rate, parse_size, read_text};

const PREFIX: &str = "DEVFLOW_";

/// Variables with the prefix that are not settings.
const UNRELATED: &[&str] = &[
    "BINARY",
    "CONFIG",
    "TOKEN",
    // CI jobs have these, and a job may run `devflow`.
    "API_URL",
    "FORWARD_PORTS",
    "GH_HOST",
    "GH_TOKEN",
    "PUBLISH_TOKEN",
    "STEP",
];

/// Settings whose variables are never parsed as quoted strings, lists or tables.
const VERBATIM: &[&str] = &[
    "admin.name",
    "admin.password",
    "backup.passphrase",
    "frontend.announcement",
    "mail.from",
    "mail.password",
    "mail.user",
    "metrics.token",
    "neo4j.password",
    "neo4j.username",
    "platform.analytics.token",
    "platform.hub.token",
    "platform.runtime.token",
    "runner.token",
];

/// The settings of one source, with sizes converted to bytes.
pub(super) struct Layer {
    metadata: Metadata,
    settings: Dict,
}

impl Layer {
    /// Reads a TOML file.
    pub(super) fn from_file(path: &Path) -> anyhow::Result<Self> {
        let name = path.display().to_string();
        ensure!(
            path.exists(),
            "the configuration file {name} does not exist"
        );
        let text = read_text(path)?;
        // The parser's own display quotes the line, which may hold a secret.
        let settings = Toml::from_str(&text).map_err(|error| {
            let before = text.bytes().take(error.span().map_or(0, |span| span.start));
            let line = before.filter(|byte| *byte == b'\n').count() + 1;
            anyhow!(
                "{name} is not valid TOML (text, sizes and durations need quotes): line {line}: {}",
                error.message()
            )
        })?;
        let metadata = Metadata::named(name).interpolater(|_, keys| keys.join("."));
        Self::new(metadata, settings)
    }

    /// Returns one layer for each `DEVFLOW_SECTION__KEY` variable, and the names of the variables
    /// that were ignored although a person seems to have set them.
    pub(super) fn from_environment(
        variables: impl IntoIterator<Item = (String, String)>,
    ) -> anyhow::Result<(Vec<Self>, Vec<String>)> {
        let metadata = Metadata::named("the environment (DEVFLOW_SECTION__KEY)")
            .interpolater(|_, keys| format!("{PREFIX}{}", keys.join("__").to_ascii_uppercase()));
        let (mut layers, mut ignored) = (Vec::new(), Vec::new());
        for (name, text) in variables {
            let name = name.trim().to_ascii_uppercase();
            let Some(key) = name.strip_prefix(PREFIX) else {
                continue;
            };
            if UNRELATED.contains(&key)
                || key.split("__").any(str::is_empty)
                || is_injected(key, &text)
            {
                continue;
            }
            // Injected port variables hold URLs, so this one is not injected.
            if !key.contains("__") && key.rsplit('_').next() == Some("PORT") {
                ignored.push(name);
                continue;
            }
            let key = key.to_ascii_lowercase().replace("__", ".");
            // Scalars stay text until the setting's type is known: a zone named `1` is no number.
            let text = text.trim();
            let is_verbatim =
                VERBATIM.contains(&&*key) || key.ends_with("_secret") || key.ends_with("_password");
            let value = match text.starts_with(['[', '{', '"', '\'']) && !is_verbatim {
                true => text.parse()?,
                false => Value::from(text),
            };
            let settings = figment::util::nest(&key, value).into_dict();
            layers.push(Self::new(metadata.clone(), settings.unwrap_or_default())?);
        }
        Ok((layers, ignored))
    }

    pub(super) fn new(metadata: Metadata, mut settings: Dict) -> anyhow::Result<Self> {
        let mut path = Vec::new();
        normalize(&mut settings, &mut path).map_err(|error| {
            let key = metadata.interpolate(&Profile::Default, &path);
            anyhow!("{error} for key {key:?} in {}", metadata.name)
        })?;
        Ok(Self { metadata, settings })
    }
}

/// Reports whether Kubernetes or a Docker link set this variable, given without its prefix, for a
/// service named `devflow` or `devflow-…`.
fn is_injected(key: &str, value: &str) -> bool {
    let section = key.split("__").next().unwrap_or(key);
    let words: Vec<&str> = section.split('_').collect();
    // A Docker link copies the other container's variables, with any `__` in their names.
    if words
        .split_last()
        .is_some_and(|(_, head)| head.contains(&"ENV"))
    {
        return true;
    }
    let is_match = |start: usize| match &words[start..] {
        ["SERVICE", "HOST"] | ["SERVICE", "PORT", ..] => true,
        ["PORT"] => value.contains("://"),
        ["PORT", number, "TCP" | "UDP" | "SCTP", ..] => number.parse::<u16>().is_ok(),
        ["NAME"] => value.starts_with('/'),
        _ => false,
    };
    section == key && (0..words.len()).any(is_match)
}

/// Converts sizes to numbers and object store options to text. A size is any setting with the word
/// `bytes` in its name. After an error, `path` is the setting's key.
fn normalize(table: &mut Dict, path: &mut Vec<String>) -> Result<(), String> {
    let is_options = *path == ["node", "cold", "options"] || *path == ["backup", "options"];
    for (key, value) in table {
        path.push(key.clone());
        match value {
            Value::Dict(_, table) => normalize(table, path)?,
            // `DEVFLOW_DATABASE`, like the flag. A type error would print the password.
            Value::String(..) if *path == ["database"] => {
                *value = figment::util::nest("url", value.clone());
            }
            Value::Bool(_, flag) if is_options => *value = flag.to_string().into(),
            Value::String(_, text) if key.ends_with("bytes_per_second") => {
                *value = parse_rate(text)?.into();
            }
            Value::String(_, text) if key.split('_').any(|word| word == "bytes") => {
                *value = parse_size(text)?.into();
            }
            _ => {}
        }
        path.pop();
    }
    Ok(())
}

/// Returns the paths in all settings that end in `_file`, except for certificates.
pub(super) fn secret_files(key: &str, value: &Value) -> Vec<PathBuf> {
    let is_secret = key.ends_with("_file") && !["ca_file", "certificate_file"].contains(&key);
    match value {
        Value::String(_, path) if is_secret => vec![path.into()],
        Value::Dict(_, table) => table
            .iter()
            .flat_map(|(key, value)| secret_files(key, value))
            .collect(),
        Value::Array(_, items) => items
            .iter()
            .flat_map(|item| secret_files(key, item))
            .collect(),
        _ => Vec::new(),
    }
}

impl Provider for Layer {
    fn metadata(&self) -> Metadata {
        self.metadata.clone()
    }

    fn data(&self) -> figment::Result<Map<Profile, Dict>> {
        Ok(Profile::Default.collect(self.settings.clone()))
    }
}
