//! Vagrant boxes, at Gitea's paths and in the catalogue format of Vagrant Cloud.

mod catalog;
mod file;
mod version;

use std::cmp::Ordering;

use async_trait::async_trait;
use axum::Json;
use axum::response::{IntoResponse, Response};
use http::StatusCode;
use registry_common::file_names::{is_name, is_plain};
use registry_protocol::{
    Context, DigestSet, Error, Fetch, Format, Instruction, PackageIndex, Result, Setup, TargetOf,
    Upstream,
};
use serde_json::json;

use self::file::Target;

#[derive(Debug)]
pub(crate) struct Vagrant;

#[async_trait]
impl Format for Vagrant {
    fn name(&self) -> &'static str {
        "vagrant"
    }

    fn title(&self) -> &'static str {
        "Vagrant"
    }

    fn canonical_name(&self, name: &str) -> Result<String> {
        let is_route = name == "authenticate" || name.starts_with("api/");
        match !is_route && name.splitn(2, '/').all(is_name) {
            true => Ok(name.to_owned()),
            false => Err(Error::invalid(format!(
                "the name {name:?} is invalid: use NAME or ORGANIZATION/NAME of letters, digits, \
                 '.', '_' and '-', other than authenticate and api/NAME"
            ))),
        }
    }

    fn ignores_case(&self) -> bool {
        true
    }

    fn checksums(&self) -> DigestSet {
        DigestSet::SHA512
    }

    fn compare_versions(&self, a: &str, b: &str) -> Ordering {
        version::compare(a, b)
    }

    fn target_of(&self) -> Option<TargetOf> {
        Some(|_, file| Some(file.to_owned()))
    }

    fn release_key(&self, version: &str) -> String {
        version::key(version)
    }

    fn is_prerelease(&self, version: &str) -> bool {
        version.contains(|c: char| c != '.' && !c.is_ascii_digit())
    }

    fn token_parameter(&self) -> Option<&'static str> {
        Some("access_token")
    }

    fn index_marks(&self) -> &'static [&'static str] {
        &[r#""versions""#]
    }

    async fn handle(&self, context: &Context) -> Result<Response> {
        match (context.method(), &context.path()[..]) {
            ("GET", ["authenticate"] | ["api", "v1" | "v2", "authenticate"]) => {
                Ok(Json(json!({"user": {"username": context.user_name()?}})).into_response())
            }
            ("GET", ["api", "v2", "vagrant", name @ ..]) => describe(context, name).await,
            (_, ["api", "v1" | "v2", ..]) => Err(Error::invalid(
                "`vagrant cloud` does not work here; upload with PUT to NAME/VERSION/PROVIDER.box",
            )),
            ("GET", name @ ([_] | [_, _])) => describe(context, name).await,
            (_, [name @ .., version, file]) if !name.is_empty() => {
                Box::pin(handle_file(context, &name.join("/"), version, file)).await
            }
            _ => Err(context.unknown_route()),
        }
    }

    fn error_response(&self, error: &Error) -> Response {
        (error.status, Json(json!({"errors": [error.message]}))).into_response()
    }

    fn instructions(&self, setup: &Setup<'_>) -> Vec<Instruction> {
        let (name, version) = (setup.package).map_or(("NAME", "VERSION"), |(name, it)| {
            (name, it.version.as_str())
        });
        let file = setup.package.and_then(|(_, it)| it.files.first());
        let provider = file.map(|it| Target::of(it).provider);
        let provider = provider.filter(|it| is_plain(it)).unwrap_or("PROVIDER");
        let url = setup.url;
        let mut variables = format!("VAGRANT_SERVER_URL={url}");
        if setup.is_private {
            variables += " VAGRANT_CLOUD_TOKEN=\"$DEVFLOW_TOKEN\"";
        }
        let mut install =
            format!("vagrant box add {url}/{name} --box-version {version} --provider {provider}");
        let mut steps = Vec::new();
        if !setup.is_hosted() {
            steps.push(Instruction::commands(
                "Set up",
                format!("export {variables}"),
            ));
        } else if setup.is_private {
            install = format!("{variables} \\\n    {install}");
        }
        let settings = format!("config.vm.box = \"{name}\"\nconfig.vm.box_url = \"{url}/{name}\"");
        let publish = format!(
            "echo \"Authorization: Bearer $DEVFLOW_TOKEN\" | curl --fail-with-body -H @- \\\n    \
             --upload-file package.box {url}/{name}/{version}/{provider}.box"
        );
        steps.extend([
            Instruction::commands("Install", install),
            Instruction::file("Use in a project", "Vagrantfile", settings),
            Instruction::commands("Publish", publish),
        ]);
        steps
    }

    fn public_upstream(&self) -> Option<&'static str> {
        Some("https://vagrantcloud.com")
    }

    async fn fetch_package(&self, upstream: &Upstream, name: &str) -> Result<Option<PackageIndex>> {
        let cloud = name.contains('/').then(|| format!("api/v2/vagrant/{name}"));
        for path in cloud.into_iter().chain([name.to_owned()]) {
            let fetch = Fetch::index(path).accept("application/json");
            if let Some(bytes) = upstream.get(fetch).await? {
                let name = name.to_owned();
                let read = move || catalog::parse(name, &bytes).map(Some);
                return upstream.blocking(read).await;
            }
        }
        Ok(None)
    }
}

async fn describe(context: &Context, name: &[&str]) -> Result<Response> {
    let package = context.package(&name.join("/")).await?;
    context.document(&package, "", catalog::render).await
}

async fn handle_file(context: &Context, name: &str, version: &str, file: &str) -> Result<Response> {
    match context.method() {
        "GET" => {
            let package = context.package(name).await?;
            let found = package.release(version).and_then(|it| file::find(it, file));
            let missing = || Error::not_found(format!("{name} {version} has no file {file}"));
            context.download(&package, found.ok_or_else(missing)?).await
        }
        "PUT" => {
            context.check_write(name).await?;
            let address = file::Address::parse(name, version, file)?;
            let upload = context.upload().await?;
            let publication = context.blocking(move || address.read(upload)).await?;
            context.publish(publication).await?;
            Ok(StatusCode::CREATED.into_response())
        }
        "DELETE" => {
            context.delete_files(name, version, &[file.into()]).await?;
            Ok(StatusCode::NO_CONTENT.into_response())
        }
        _ => Err(context.unknown_route()),
    }
}
