//! Python packages: the upload API, the simple index and the JSON API.

mod audit;
mod index;
mod metadata;
mod names;
mod provenance;
mod routes;
mod upload;
mod upstream;

use std::cmp::Ordering;

use async_trait::async_trait;
use axum::response::Response;
use registry_protocol::{
    Context, DigestSet, Format, Inspector, Instruction, PackageIndex, Result, Setup, TargetOf,
    Upstream, VersionState,
};

use names::parse_version;

#[derive(Debug)]
pub(crate) struct PyPi;

#[async_trait]
impl Format for PyPi {
    fn name(&self) -> &'static str {
        "pypi"
    }

    fn title(&self) -> &'static str {
        "PyPI"
    }

    fn aliases(&self) -> &'static [&'static str] {
        &["pip"]
    }

    fn canonical_name(&self, name: &str) -> Result<String> {
        names::normalize(name)
    }

    fn checksums(&self) -> DigestSet {
        DigestSet::MD5
    }

    fn compare_versions(&self, a: &str, b: &str) -> Ordering {
        (parse_version(a).ok().cmp(&parse_version(b).ok())).then_with(|| a.cmp(b))
    }

    /// The tags of a wheel.
    fn target_of(&self) -> Option<TargetOf> {
        Some(|_, file| {
            let tags = file.strip_suffix(".whl")?.rsplit('-');
            Some(Vec::from_iter(tags.take(3)).join("-"))
        })
    }

    fn release_key(&self, version: &str) -> String {
        parse_version(version).map_or_else(|_| version.to_owned(), |it| names::version_key(&it))
    }

    fn is_prerelease(&self, version: &str) -> bool {
        parse_version(version).is_ok_and(|version| version.any_prerelease())
    }

    fn removed_state(&self) -> Option<VersionState> {
        Some(VersionState::Yanked)
    }

    fn inspector(&self) -> Option<&'static dyn Inspector> {
        Some(&Self)
    }

    fn translate_path(&self, path: &[&str]) -> Option<Vec<String>> {
        routes::translate(path)
    }

    fn index_marks(&self) -> &'static [&'static str] {
        &[
            r#""files""#,
            r#""vulnerabilities""#,
            "Links for",
            "pypi:repository-version",
            "#sha256=",
            ".whl",
            ".tar.",
            ".zip",
            ".egg",
        ]
    }

    async fn handle(&self, context: &Context) -> Result<Response> {
        routes::handle(context).await
    }

    fn instructions(&self, setup: &Setup<'_>) -> Vec<Instruction> {
        let url = setup.url;
        let index = match setup.is_private {
            true => url.replacen("://", "://__token__:$DEVFLOW_TOKEN@", 1),
            false => setup.read_url(),
        };
        let wanted = setup.package.and_then(|(name, release)| {
            let version = parse_version(&release.version).ok()?;
            Some(format!("'{name}=={version}'"))
        });
        let wanted = wanted.as_deref().unwrap_or("NAME");
        let login = "-u __token__";
        let (mut steps, mut pip) = (
            Vec::new(),
            format!("pip install --index-url \"{index}/simple/\" {wanted}"),
        );
        if setup.is_hosted() {
            pip.insert_str(0, "# Dependencies come from here too. To get public ones as well, use a virtual registry.\n");
        } else {
            let text = format!("pip config --user set global.index-url \"{index}/simple/\"");
            steps.push(Instruction::commands("Set up", text));
        }
        steps.push(Instruction::commands("Install", pip));
        // uv saves the index without the token, tries it first for every package, and stops at a 401.
        if setup.is_private {
            let text = format!("echo \"$DEVFLOW_TOKEN\" | uv auth login {url} --token -");
            steps.push(Instruction::commands("Set up uv", text));
        }
        let others = [
            (
                "Install with uv",
                format!("uv add --index \"{index}/simple/\" {wanted}"),
            ),
            (
                "Publish",
                format!(
                    "TWINE_PASSWORD=\"$DEVFLOW_TOKEN\" twine upload --repository-url {url} {login} dist/*"
                ),
            ),
            (
                "Publish with uv",
                format!(
                    "UV_PUBLISH_PASSWORD=\"$DEVFLOW_TOKEN\" uv publish --publish-url {url} {login}"
                ),
            ),
        ];
        steps.extend(others.map(|(title, text)| Instruction::commands(title, text)));
        steps
    }

    fn public_upstream(&self) -> Option<&'static str> {
        Some("https://pypi.org/simple")
    }

    async fn fetch_package(&self, upstream: &Upstream, name: &str) -> Result<Option<PackageIndex>> {
        upstream::fetch(upstream, name).await
    }
}
