//! RubyGems packages, for `gem` and Bundler.

mod attestations;
mod compact;
mod gem;
mod inspector;
mod legacy;
mod marshal;
mod routes;
mod spec;
mod upstream;
mod version;

use std::cmp::Ordering;

use async_trait::async_trait;
use axum::response::Response;
use registry_common::file_names::check_name;
use registry_protocol::{
    Context, Fetch, Format, Inspector, Instruction, OrInvalid, PackageIndex, Result, Setup,
    TargetOf, Upstream,
};

#[derive(Debug)]
pub(crate) struct RubyGems;

#[async_trait]
impl Format for RubyGems {
    fn name(&self) -> &'static str {
        "rubygems"
    }

    fn title(&self) -> &'static str {
        "RubyGems"
    }

    fn aliases(&self) -> &'static [&'static str] {
        &["gem"]
    }

    fn canonical_name(&self, name: &str) -> Result<String> {
        check_name(name)
    }

    fn compare_versions(&self, a: &str, b: &str) -> Ordering {
        version::compare(a, b)
    }

    fn target_of(&self) -> Option<TargetOf> {
        Some(|stored, _| Some(version::split(stored).1.to_owned()))
    }

    fn release_key(&self, version: &str) -> String {
        // The releases of an upstream's catalog are the numbers of its lines.
        match version.parse::<usize>() {
            Ok(_) => version.to_owned(),
            Err(_) => version::key(self.release_of(version)),
        }
    }

    fn release_of<'a>(&self, version: &'a str) -> &'a str {
        version::split(version).0
    }

    fn is_prerelease(&self, version: &str) -> bool {
        version::is_prerelease(version)
    }

    fn inspector(&self) -> Option<&'static dyn Inspector> {
        Some(&Self)
    }

    fn index_marks(&self) -> &'static [&'static str] {
        &["\n---"]
    }

    fn resolved_series(&self, _: &str) -> Option<String> {
        // Bundler resolves the gems of all groups and platforms.
        Some(String::new())
    }

    async fn handle(&self, context: &Context) -> Result<Response> {
        routes::handle(context).await
    }

    fn instructions(&self, setup: &Setup<'_>) -> Vec<Instruction> {
        let package = (setup.package).filter(|(_, release)| version::is_valid(&release.version));
        let (name, stored) = package.map_or(("NAME", "VERSION"), |(name, it)| {
            (name, it.version.as_str())
        });
        let (url, (number, platform)) = (setup.url, version::split(stored));
        let (mut steps, mut source) = (Vec::new(), format!("{url}/"));
        if setup.is_private {
            let text = format!("bundle config set --global {source} \"token:$DEVFLOW_TOKEN\"");
            steps.push(Instruction::commands("Set up", text));
            source = source.replacen("://", "://token:$DEVFLOW_TOKEN@", 1);
        }
        let gemfile = format!("source \"{url}/\" do\n  gem \"{name}\", \"{number}\"\nend");
        let mut install = format!("gem install {name} --version {number}");
        if platform != version::ANY_PLATFORM {
            install += &format!(" --platform {platform}");
        }
        let push = format!(
            "GEM_HOST_API_KEY=\"$DEVFLOW_TOKEN\" gem push --host {url} {name}-{stored}.gem"
        );
        steps.extend([
            Instruction::file("Install with Bundler", "Gemfile", gemfile),
            Instruction::commands(
                "Install",
                format!("{install} --clear-sources --source \"{source}\""),
            ),
            Instruction::commands("Publish", format!("gem build {name}.gemspec\n{push}")),
        ]);
        steps
    }

    fn public_upstream(&self) -> Option<&'static str> {
        Some("https://rubygems.org")
    }

    async fn fetch_package(&self, upstream: &Upstream, name: &str) -> Result<Option<PackageIndex>> {
        let Some(bytes) = upstream.get(Fetch::index(format!("info/{name}"))).await? else {
            return Ok(None);
        };
        let name = name.to_owned();
        upstream
            .blocking(move || upstream::parse_info(name, &bytes).map(Some))
            .await
    }

    async fn fetch_catalog(&self, upstream: &Upstream, _: &str) -> Result<Vec<PackageIndex>> {
        let bytes = upstream.get(upstream.root_index("versions")).await?;
        let bytes = bytes.or_invalid("it has no compact index at /versions")?;
        upstream
            .blocking(move || upstream::parse_versions(&bytes))
            .await
    }
}
