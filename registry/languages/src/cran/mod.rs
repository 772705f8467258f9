//! R packages, served as a CRAN-like repository of sources and binaries.

mod description;
mod index;
mod names;
mod rds;
mod routes;

use std::cmp::Ordering;

use async_trait::async_trait;
use axum::response::Response;
use registry_protocol::{
    Context, DigestSet, Format, Instruction, PackageIndex, ReleaseFile, Result, Setup, TargetOf,
    Upstream,
};

const CRAN: &str = "https://cloud.r-project.org";

/// Makes R download with curl and a file of its own for the token. In `~/.netrc`, git would use it too.
const CURL_OPTIONS: &str = r#"options(download.file.method = "curl")
options(download.file.extra = paste("-fsSL --netrc-file", shQuote(path.expand("~/.Rnetrc"))))
"#;

#[derive(Debug)]
pub(crate) struct Cran;

#[async_trait]
impl Format for Cran {
    fn name(&self) -> &'static str {
        "cran"
    }

    fn title(&self) -> &'static str {
        "CRAN"
    }

    fn canonical_name(&self, name: &str) -> Result<String> {
        names::check_name(name)
    }

    fn checksums(&self) -> DigestSet {
        DigestSet::MD5
    }

    fn is_replaceable(&self, file: &ReleaseFile) -> bool {
        file.checksums.md5.is_empty() && file.checksums.sha256.is_empty()
    }

    fn compare_versions(&self, a: &str, b: &str) -> Ordering {
        (names::parse_version(a), a).cmp(&(names::parse_version(b), b))
    }

    fn target_of(&self) -> Option<TargetOf> {
        Some(|_, file| Some(file.rsplit_once('+').unwrap_or_default().0.to_owned()))
    }

    fn version_at(&self, path: &[&str]) -> Option<(String, String)> {
        let file = path.last()?;
        let stem = [".tar.gz", ".tgz", ".zip"]
            .iter()
            .find_map(|it| file.strip_suffix(it))?;
        let (name, version) = stem.split_once('_')?;
        Some((name.to_owned(), version.to_owned()))
    }

    fn index_marks(&self) -> &'static [&'static str] {
        &["\nPackage:"]
    }

    async fn handle(&self, context: &Context) -> Result<Response> {
        routes::handle(context).await
    }

    fn instructions(&self, setup: &Setup<'_>) -> Vec<Instruction> {
        let Setup { url, label, .. } = *setup;
        let package = (setup.package).filter(|(_, it)| names::parse_version(&it.version).is_some());
        let (name, version) = package.map_or(("NAME", "VERSION"), |(name, it)| (name, &it.version));
        // R takes the highest version from any repository, so one with upstreams stands alone.
        let mut profile = match setup.is_hosted() {
            true => format!(
                "options(repos = c(\"{label}\" = \"{url}\", getOption(\"repos\", c(CRAN = \"{CRAN}\"))))\n"
            ),
            false => format!("options(repos = c(CRAN = \"{url}\"))\n"),
        };
        let mut netrc = String::new();
        // R prints the URLs that it reads, so the token cannot be part of them.
        if setup.is_private {
            profile += CURL_OPTIONS;
            let url = url::Url::parse(url).ok();
            let host = url.as_ref().and_then(|it| it.host_str()).unwrap_or("HOST");
            netrc = format!(
                "\n(umask 077; printf '\\nmachine {host} login token password %s\\n' \"$DEVFLOW_TOKEN\" >> ~/.Rnetrc)"
            );
        }
        let exact = format!("Rscript -e 'remotes::install_version(\"{name}\", \"{version}\")'");
        let publish = format!(
            "R CMD build {name}\ncurl --fail-with-body --user \"token:$DEVFLOW_TOKEN\" \
             --upload-file {name}_{version}.tar.gz {url}/src"
        );
        vec![
            Instruction::commands(
                "Set up",
                format!("cat >> ~/.Rprofile <<'END'\n\n{profile}END{netrc}"),
            ),
            Instruction::commands(
                "Install",
                format!("Rscript -e 'install.packages(\"{name}\")'"),
            ),
            Instruction::commands("Install one version", exact),
            Instruction::commands("Publish", publish),
        ]
    }

    fn public_upstream(&self) -> Option<&'static str> {
        Some(CRAN)
    }

    /// Shows which remote a name belongs to, when a file is looked for in their archives.
    async fn fetch_package(&self, upstream: &Upstream, name: &str) -> Result<Option<PackageIndex>> {
        let packages = index::fetch(upstream, names::SOURCES).await?;
        Ok(packages.into_iter().find(|it| it.name == name))
    }

    async fn fetch_catalog(&self, upstream: &Upstream, section: &str) -> Result<Vec<PackageIndex>> {
        index::fetch(upstream, section).await
    }
}
