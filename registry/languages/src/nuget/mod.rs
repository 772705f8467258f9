//! NuGet feeds: the V3 and V2 protocols and a symbol server, at one address.

mod audit;
mod chocolatey;
mod filter;
mod manifest;
mod names;
mod push;
mod search;
mod upstream;
mod upstream_v2;
mod v2;
mod v3;

use std::cmp::Ordering;

use async_trait::async_trait;
use axum::response::{IntoResponse, Response};
use http::StatusCode;
use registry_protocol::{
    Context, DigestSet, Error, Format, Freshness, Inspector, Instruction, Package, PackageIndex,
    Release, Result, Setup, Upstream, VersionState,
};

pub(crate) use self::chocolatey::Chocolatey;
use self::names::Version;

#[derive(Debug)]
pub(crate) struct NuGet;

#[async_trait]
impl Format for NuGet {
    fn name(&self) -> &'static str {
        "nuget"
    }

    fn title(&self) -> &'static str {
        "NuGet"
    }

    fn canonical_name(&self, name: &str) -> Result<String> {
        names::check_id(name).map(|()| name.to_owned())
    }

    fn ignores_case(&self) -> bool {
        true
    }

    fn checksums(&self) -> DigestSet {
        DigestSet::SHA512
    }

    fn compare_versions(&self, a: &str, b: &str) -> Ordering {
        names::compare(a, b)
    }

    fn release_key(&self, version: &str) -> String {
        version.to_lowercase()
    }

    fn is_prerelease(&self, version: &str) -> bool {
        names::is_prerelease(version)
    }

    fn token_header(&self) -> Option<&'static str> {
        Some("x-nuget-apikey")
    }

    /// A client reads these before it sends its API key.
    fn is_open(&self, path: &[&str]) -> bool {
        matches!(path, [] | ["index.json" | "$metadata"])
    }

    fn removed_state(&self) -> Option<VersionState> {
        Some(VersionState::Yanked)
    }

    fn inspector(&self) -> Option<&'static dyn Inspector> {
        Some(&Self)
    }

    fn index_marks(&self) -> &'static [&'static str] {
        &[r#""resources""#, r#""items""#, "<feed"]
    }

    async fn handle(&self, context: &Context) -> Result<Response> {
        match (context.method(), &context.path()[..]) {
            ("GET", ["index.json"]) => {
                let has_audits = Box::pin(audit::is_offered(context)).await?;
                context
                    .respond(v3::service_index(context.site(), has_audits)?)
                    .await
            }
            ("GET", ["vulnerabilities", file]) => Box::pin(audit::handle(context, file)).await,
            (_, path) => route(context, path).await,
        }
    }

    fn instructions(&self, setup: &Setup<'_>) -> Vec<Instruction> {
        let (url, label) = (setup.read_url(), setup.label);
        let mut add = format!("dotnet nuget add source {url}/index.json --name {label}");
        if url.starts_with("http:") {
            add += " --allow-insecure-connections";
        }
        if setup.is_private {
            add += " \\\n    --username token --password \"$DEVFLOW_TOKEN\" --store-password-in-clear-text";
        }
        let package = setup
            .package
            .filter(|(_, release)| Version::parse(&release.version).is_some());
        let (id, version) = package.map_or(("PACKAGE", "VERSION"), |(id, it)| (id, &it.version));
        let push = format!(
            "dotnet pack\ndotnet nuget push \"bin/Release/*.nupkg\" --source {label} --api-key \"$DEVFLOW_TOKEN\""
        );
        vec![
            Instruction::commands("Set up", add),
            Instruction::commands(
                "Install",
                format!("dotnet add package {id} --version {version}"),
            ),
            Instruction::commands("Publish", push),
        ]
    }

    fn public_upstream(&self) -> Option<&'static str> {
        Some("https://api.nuget.org/v3/index.json")
    }

    async fn fetch_package(&self, upstream: &Upstream, name: &str) -> Result<Option<PackageIndex>> {
        upstream::fetch_package(upstream, name).await
    }
}

async fn route(context: &Context, path: &[&str]) -> Result<Response> {
    match (context.method(), path) {
        ("GET", ["index.json"]) => {
            context
                .respond(v3::service_index(context.site(), false)?)
                .await
        }
        ("GET", ["query"]) => search::query(context).await,
        ("GET", ["autocomplete"]) => search::autocomplete(context).await,
        ("GET", ["registration", id, rest @ ..]) => v3::registration(context, id, rest).await,
        ("GET", ["package", id, "index.json"]) => v3::versions(context, id).await,
        ("GET", ["package", id, version, file]) => download(context, id, version, file).await,
        ("GET", ["package", id, version]) => {
            download(context, id, version, &names::package_file(id, version)).await
        }
        ("GET", ["symbols", file, key, again]) if file.eq_ignore_ascii_case(again) => {
            symbols(context, file, key).await
        }
        ("GET", path) => v2::handle(context, path).await,
        ("PUT", []) => push::package(context).await,
        ("PUT", ["symbolpackage"]) => push::symbols(context).await,
        ("DELETE", [id, version]) => set_listed(context, id, version, false).await,
        ("POST", [id, version]) => set_listed(context, id, version, true).await,
        _ => Err(context.unknown_route()),
    }
}

/// Finds a version by any of its spellings.
fn find_release<'a>(package: &'a Package, version: &str) -> Result<&'a Release> {
    let wanted = Version::parse(version)
        .map(|it| it.to_string())
        .unwrap_or_default();
    let found = package
        .releases
        .iter()
        .find(|it| it.version.eq_ignore_ascii_case(&wanted));
    found.ok_or_else(|| Error::not_found(format!("{} has no version {version}", package.name)))
}

/// Asks an anonymous client that has found nothing to sign in if that might help, since NuGet sends
/// its credentials only after a challenge.
async fn challenge_if_empty(context: &Context, is_empty: bool) -> Result<()> {
    if is_empty && context.is_anonymous() && context.has_private_packages().await? {
        context.user_name()?;
    }
    Ok(())
}

/// Parses a query parameter.
fn parameter<T: std::str::FromStr>(context: &Context, name: &str) -> Result<Option<T>> {
    let parse = |text: String| {
        text.to_lowercase()
            .parse()
            .map_err(|_| Error::invalid(format!("the parameter {name} cannot be {text:?}")))
    };
    context
        .query(name)
        .filter(|text| !text.is_empty())
        .map(parse)
        .transpose()
}

async fn download(context: &Context, id: &str, version: &str, file: &str) -> Result<Response> {
    let package = context.package(id).await?;
    let release = find_release(&package, version)?;
    let name = match file.to_lowercase() {
        name if name == names::package_file(id, version) => {
            names::package_file(id, &release.version)
        }
        name => name,
    };
    match release.file(&name) {
        Some(file) if name.ends_with(".nupkg") => context.download(&package, file).await,
        Some(file) => {
            context
                .serve_file(&package, file, Freshness::Immutable)
                .await
        }
        None => Err(Error::not_found(format!("the version has no file {file}"))),
    }
}

/// Serves a portable PDB. A debugger's key for it is its GUID followed by `FFFFFFFF`.
async fn symbols(context: &Context, file: &str, key: &str) -> Result<Response> {
    let (key, missing) = (key.to_lowercase(), || {
        Error::not_found("symbol file not found")
    });
    let name = names::symbol_file(key.strip_suffix("ffffffff").ok_or_else(missing)?, file);
    let package = context
        .package_with_file(&name)
        .await?
        .ok_or_else(missing)?;
    let (_, file) = package.file(&name).ok_or_else(missing)?;
    context
        .serve_file(&package, file, Freshness::Immutable)
        .await
}

/// Unlists or relists a version.
async fn set_listed(
    context: &Context,
    id: &str,
    version: &str,
    is_listed: bool,
) -> Result<Response> {
    let package = context.writable_package(id).await?;
    let package = package.ok_or_else(|| Error::not_found(format!("package {id} not found")))?;
    let release = find_release(&package, version)?;
    let (state, status) = match is_listed {
        true => (VersionState::Active, StatusCode::OK),
        false => (VersionState::Yanked, StatusCode::NO_CONTENT),
    };
    if release.is_yanked() == is_listed {
        context.set_state(id, &release.version, state, "").await?;
    }
    Ok(status.into_response())
}
