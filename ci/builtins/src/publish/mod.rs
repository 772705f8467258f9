//! `devflow/registry-publish`: publishes to the registry of the repository's owner with the job's token.

mod access;
mod clients;
mod upload;

use std::collections::BTreeMap;

use async_trait::async_trait;

use crate::programs::{input, variable};
use crate::{Builtin, Error, Invocation};

/// The advice for a refusal by the registry.
const RIGHTS: &str = "The job needs `permissions: packages: write`, and an existing package must be linked to this repository.";

/// The types, and their inputs besides `type`, `path` and `access`.
const TYPES: [(&str, &[&str]); 9] = [
    ("cargo", &["registry"]),
    ("debian", &["suite", "component"]),
    ("helm", &[]),
    ("maven", &[]),
    ("npm", &["tag"]),
    ("nuget", &[]),
    ("pypi", &[]),
    ("rpm", &["group"]),
    ("rubygems", &[]),
];

pub(crate) struct Publish;

/// A step that publishes.
struct Publication<'a> {
    call: &'a Invocation<'a>,
    package_type: &'static str,
    owner: &'a str,
    /// The registry's URL, without a trailing slash.
    url: String,
    /// The visibility that the packages must have, if the step names one.
    access: Option<&'static str>,
}

impl Publication<'_> {
    fn input_or<'a>(&'a self, name: &str, default: &'a str) -> &'a str {
        Some(input(self.call, name))
            .filter(|it| !it.is_empty())
            .unwrap_or(default)
    }
}

#[async_trait]
impl Builtin for Publish {
    /// There is no real action to fall back to, so `run` refuses unknown inputs.
    fn unsupported_input(&self, _: &BTreeMap<String, String>) -> Option<String> {
        None
    }

    async fn run(&self, call: &Invocation<'_>) -> Result<(), Error> {
        let known = TYPES
            .into_iter()
            .find(|(name, _)| *name == input(call, "type"));
        let names = TYPES.map(|(name, _)| name).join(", ");
        let (package_type, inputs) =
            known.ok_or_else(|| Error(format!("the input 'type' must be one of {names}")))?;
        let inputs = [&["type", "path", "access"], inputs].concat();
        let is_unknown =
            |name: &&String| !inputs.contains(&name.as_str()) && !input(call, name).is_empty();
        if let Some(name) = call.inputs.keys().find(is_unknown) {
            return Err(Error(format!(
                "{package_type} has no input '{name}', only {}",
                inputs.join(", ")
            )));
        }
        let access = match input(call, "access") {
            "" => None,
            "public" => Some("public"),
            "internal" => Some("internal"),
            "private" | "restricted" => Some("private"),
            _ => {
                return Err(Error(
                    "the input 'access' must be public, internal or private".into(),
                ));
            }
        };
        let owner = variable(call, "GITHUB_REPOSITORY")
            .split('/')
            .next()
            .unwrap_or_default();
        let url = format!(
            "{}/api/packages/{}/{package_type}",
            call.server_url,
            encode(owner)
        );
        let publication = Publication {
            call,
            package_type,
            owner,
            url,
            access,
        };
        let packages = match package_type {
            "npm" => vec![Box::pin(publication.npm()).await?],
            "cargo" => vec![Box::pin(publication.cargo()).await?],
            _ => Box::pin(publication.upload_files()).await?,
        };
        for package in &packages {
            publication.check_result(package).await?;
        }
        Ok(())
    }
}

/// Encodes one segment of a URL's path.
fn encode(segment: &str) -> String {
    String::from_iter(url::form_urlencoded::byte_serialize(segment.as_bytes())).replace('+', "%20")
}
