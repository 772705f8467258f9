//! The types whose client builds the package while it publishes.

use std::io::Read;

use serde_json::Value;

use super::{Publication, RIGHTS};
use crate::Error;
use crate::programs::{Client, file_error, workspace};

/// The most that is read of a manifest.
const MAX_MANIFEST_BYTES: u64 = 8 << 20;

/// The variable from which npm reads the token.
const NPM_TOKEN: &str = "DEVFLOW_PUBLISH_TOKEN";

impl<'a> Publication<'a> {
    /// Returns a client in the package's directory, and the text of the manifest there.
    async fn client(
        &self,
        name: &'static str,
        manifest: &str,
        env: Vec<(String, String)>,
    ) -> Result<(Client<'a>, String), Error> {
        let directory = self.call.workspace.join(self.input_or("path", "."));
        let (path, mut text) = (directory.join(manifest), String::new());
        let file = workspace(self.call).and_then(|workspace| workspace.open(&path));
        file.and_then(|file| file.take(MAX_MANIFEST_BYTES).read_to_string(&mut text))
            .map_err(file_error(&path))?;
        let client = Client {
            call: self.call,
            name,
            directory,
            env,
        };
        client.require(name, &["--version"]).await?;
        Ok((client, text.trim_start_matches('\u{feff}').to_owned()))
    }

    /// Runs `npm publish`, and returns the package's name.
    pub(super) async fn npm(&self) -> Result<String, Error> {
        let env = vec![(NPM_TOKEN.to_owned(), self.call.token.clone())];
        let (npm, manifest) = self.client("npm", "package.json", env).await?;
        let manifest: Value = serde_json::from_str(&manifest)
            .map_err(|error| Error(format!("package.json: {error}")))?;
        let name = manifest["name"]
            .as_str()
            .ok_or_else(|| Error("package.json has no name".into()))?;
        // Before version 11, npm prefers these to its options.
        for (key, value) in manifest["publishConfig"].as_object().into_iter().flatten() {
            let value = value.as_str().unwrap_or_default();
            let is_elsewhere = key.ends_with("registry") && value.trim_end_matches('/') != self.url;
            let is_other_access = key == "access"
                && self
                    .access
                    .is_some_and(|it| it != value.replace("restricted", "private"));
            if is_elsewhere || is_other_access {
                return Err(Error(format!(
                    "publishConfig.{key} in package.json contradicts this step; remove it"
                )));
            }
        }
        let (url, location) = (&self.url, self.url.split_once(':').unwrap_or_default().1);
        let mut args = vec![
            format!("--registry={url}/"),
            format!("--{location}/:_authToken=${{{NPM_TOKEN}}}"),
        ];
        let scope = name
            .split_once('/')
            .map(|(scope, _)| scope)
            .filter(|scope| scope.starts_with('@'));
        args.extend(scope.map(|scope| format!("--{scope}:registry={url}/")));
        args.extend(
            Some(self.input_or("tag", ""))
                .filter(|tag| !tag.is_empty())
                .map(|tag| format!("--tag={tag}")),
        );
        // npm can ask only for "not public", so the user agent tells the registry that it means private.
        match (self.access, scope) {
            (Some("public"), _) => args.push("--access=public".into()),
            (Some("private"), Some(_)) => {
                args.push("--access=restricted".into());
                args.push("--user-agent=devflow-registry-publish access/private".into());
            }
            _ => self.check_ahead(name).await?,
        }
        let args = ["publish", "--no-update-notifier"]
            .into_iter()
            .chain(args.iter().map(String::as_str));
        npm.run(&Vec::from_iter(args)).await.map_err(advise)?;
        Ok(name.to_owned())
    }

    /// Runs `cargo publish`, and returns the crate's name.
    pub(super) async fn cargo(&self) -> Result<String, Error> {
        // Cargo's names start with a letter or `_`, and have no dots.
        let prefix = if self.owner.starts_with(|it: char| it.is_ascii_digit()) {
            "_"
        } else {
            ""
        };
        let default = format!("{prefix}{}", self.owner.replace('.', "-"));
        let registry = self.input_or("registry", &default);
        if registry == "crates-io"
            || !registry
                .chars()
                .all(|it| it.is_ascii_alphanumeric() || "-_".contains(it))
        {
            return Err(Error(format!(
                "the input 'registry' cannot be {registry:?}"
            )));
        }
        let key = registry.to_uppercase().replace('-', "_");
        let env = [
            ("INDEX", format!("sparse+{}/", self.url)),
            ("TOKEN", self.call.token.clone()),
            ("CREDENTIAL_PROVIDER", "cargo:token".to_owned()),
        ];
        let env = env.map(|(name, value)| (format!("CARGO_REGISTRIES_{key}_{name}"), value));
        let (cargo, manifest) = self.client("cargo", "Cargo.toml", env.into()).await?;
        let manifest: toml::Table = manifest
            .parse()
            .map_err(|error| Error(format!("Cargo.toml: {error}")))?;
        let name = manifest
            .get("package")
            .and_then(|package| package.get("name")?.as_str());
        let name = name.ok_or_else(|| {
            Error("Cargo.toml has no package; set 'path' to the directory of one crate".into())
        })?;
        self.check_ahead(name).await?;
        let (registry, package) = (
            format!("--registry={registry}"),
            format!("--package={name}"),
        );
        cargo
            .run(&["publish", &registry, &package])
            .await
            .map_err(advise)?;
        Ok(name.to_owned())
    }
}

fn advise(Error(cause): Error) -> Error {
    Error(format!("{cause}. Its output has the cause. {RIGHTS}"))
}
