//! Go module proxies, which serve uploaded modules, tagged repositories and upstreams.

mod archive;
mod inspector;
mod manifest;
mod names;
mod repository;
mod routes;
mod upstream;

use std::cmp::Ordering;

use async_trait::async_trait;
use axum::response::Response;
use registry_protocol::{
    Context, Format, Inspector, Instruction, PackageIndex, Result, Setup, Upstream, VersionState,
};

#[derive(Debug)]
pub(crate) struct Go;

/// Returns a URL without its scheme and port, which a module path cannot have.
fn module_prefix(url: &str) -> String {
    let prefix =
        url::Url::parse(url).map(|it| [it.host_str().unwrap_or_default(), it.path()].concat());
    prefix.unwrap_or_default().trim_end_matches('/').to_owned()
}

#[async_trait]
impl Format for Go {
    fn name(&self) -> &'static str {
        "go"
    }

    fn title(&self) -> &'static str {
        "Go"
    }

    fn canonical_name(&self, name: &str) -> Result<String> {
        names::check_path(name).map(|()| name.to_owned())
    }

    fn compare_versions(&self, a: &str, b: &str) -> Ordering {
        (names::parse_version(a), a).cmp(&(names::parse_version(b), b))
    }

    fn default_prereleases<'a>(&self, offered: &[&'a str]) -> Vec<&'a str> {
        Vec::from_iter(names::latest(offered.iter().copied()))
    }

    fn is_prerelease(&self, version: &str) -> bool {
        version.contains('-')
    }

    fn removed_state(&self) -> Option<VersionState> {
        Some(VersionState::Yanked)
    }

    fn version_at(&self, path: &[&str]) -> Option<(String, String)> {
        if let ["sumdb", _, "lookup", module @ ..] = path {
            let module = names::unescape(&module.join("/"))?;
            let (name, version) = module.split_once('@')?;
            return Some((name.to_owned(), version.to_owned()));
        }
        let (name, resource) = routes::Resource::parse(path)?;
        Some((name, resource.version()?.to_owned()))
    }

    fn is_exempt_from_refusal(&self, path: &[&str]) -> bool {
        // The go command reads the go.mod of required versions that it does not select.
        path.last().is_some_and(|file| file.ends_with(".mod"))
    }

    fn inspector(&self) -> Option<&'static dyn Inspector> {
        Some(&Self)
    }

    fn index_marks(&self) -> &'static [&'static str] {
        &[
            "\nv0",
            "\nv1",
            "\nv2",
            "\nv3",
            "\nv4",
            "\nv5",
            "\nv6",
            "\nv7",
            "\nv8",
            "\nv9",
            r#""Version""#,
            "go.sum database tree",
        ]
    }

    fn is_installable(&self, files: &[&str]) -> bool {
        [".info", ".mod"]
            .iter()
            .all(|end| files.iter().any(|it| it.ends_with(*end)))
    }

    async fn handle(&self, context: &Context) -> Result<Response> {
        routes::handle(context).await
    }

    fn instructions(&self, setup: &Setup<'_>) -> Vec<Instruction> {
        let package = (setup.package).filter(|(name, it)| {
            names::check_path(name).is_ok() && names::is_version_of(name, &it.version)
        });
        let (name, version) = package.map_or(("MODULE", "VERSION"), |(name, it)| {
            (name, it.version.as_str())
        });
        let (url, prefix) = (setup.url, module_prefix(setup.url));
        let (scheme, address) = url.split_once("://").unwrap_or_default();
        // An owner's registry has no upstreams, so the proxies that were set before follow it.
        let others = if setup.is_hosted() {
            ",$(go env GOPROXY)"
        } else {
            ""
        };
        let mut unlisted = vec![prefix.split('/').next().unwrap_or_default()];
        unlisted.extend(package.map(|(name, _)| name));
        let mut set_up = format!(
            "go env -w GOPROXY=\"{url}{others}\"\n\
             # Modules that the public checksum database does not have:\n\
             go env -w GONOSUMDB=\"{},$(go env GONOSUMDB)\"",
            unlisted.join(",")
        );
        if setup.is_private {
            set_up += &format!(
                "\nprintf '\\nmachine %s login token password %s\\n' {address} \"$DEVFLOW_TOKEN\" >>~/.netrc\n\
                 chmod 600 ~/.netrc"
            );
            if scheme != "https" {
                set_up += "\n# The go command sends the token only over https, which this address does not use.";
            }
        }
        let publish = format!(
            "git archive --prefix {name}@{version}/ --output module.zip HEAD\n\
             zip --quiet --delete module.zip '*/'\n\
             echo \"Authorization: Bearer $DEVFLOW_TOKEN\" | curl --fail-with-body -H @- --upload-file module.zip {url}/upload"
        );
        vec![
            Instruction::commands("Set up", set_up),
            Instruction::commands("Install", format!("go get {name}@{version}")),
            Instruction::commands("Publish", publish),
        ]
    }

    fn public_upstream(&self) -> Option<&'static str> {
        Some(upstream::PUBLIC_PROXY)
    }

    async fn fetch_package(&self, upstream: &Upstream, name: &str) -> Result<Option<PackageIndex>> {
        upstream::fetch(upstream, name).await
    }
}
