//! Reading a crate from another sparse index.

use std::collections::HashSet;

use registry_common::parse::{self, parse_time};
use registry_protocol::{
    Checksums, Fetch, FileSource, OrInvalid, PackageIndex, Release, ReleaseFile, Result, Upstream,
    VersionState,
};
use serde::Deserialize;

use super::index::{Line, is_index_at, prefix};

#[derive(Deserialize)]
struct Config {
    /// The address of downloads, or a template for it.
    dl: String,
}

pub(super) async fn fetch(upstream: &Upstream, name: &str) -> Result<Option<PackageIndex>> {
    let config = upstream.get(upstream.root_index("config.json")).await?;
    let config = config.or_invalid("it has no config.json, so it is not a sparse index")?;
    let config: Config = parse::json("config.json", &config)?;
    let (mut name, url) = (name.to_ascii_lowercase(), upstream.url().to_owned());
    let path = format!("{}/{name}", prefix(&name));
    let Some(body) = upstream.get(Fetch::index(path)).await? else {
        return Ok(None);
    };
    let parse = move || {
        let (mut releases, mut seen) = (Vec::new(), HashSet::new());
        let lines = body.split(|byte| *byte == b'\n');
        for line in lines.filter_map(|line| serde_json::from_slice::<Line>(line).ok()) {
            if line.name.eq_ignore_ascii_case(&name)
                && is_valid(&line)
                && seen.insert(line.vers.clone())
            {
                name.clone_from(&line.name);
                releases.push(to_release(line, &config.dl, &url)?);
            }
        }
        Ok(Some(PackageIndex {
            name,
            releases,
            ..PackageIndex::default()
        }))
    };
    upstream.blocking(parse).await
}

fn is_valid(line: &Line) -> bool {
    let mut registries = (line.metadata.deps.iter()).filter_map(|it| it.registry.as_ref());
    semver::Version::parse(&line.vers).is_ok()
        && hex::decode(&line.cksum).is_ok_and(|digest| digest.len() == 32)
        && registries.all(|index| url::Url::parse(index).is_ok())
}

fn to_release(mut line: Line, template: &str, url: &str) -> Result<Release> {
    for dependency in &mut line.metadata.deps {
        dependency.registry.take_if(|index| is_index_at(index, url));
    }
    let (name, version) = (&line.name, &line.vers);
    let location = match template.contains('{') {
        true => template
            .replace("{crate}", name)
            .replace("{version}", version)
            .replace("{prefix}", &prefix(name))
            .replace("{lowerprefix}", &prefix(name).to_ascii_lowercase())
            .replace("{sha256-checksum}", &line.cksum),
        false => format!(
            "{}/{name}/{version}/download",
            template.trim_end_matches('/')
        ),
    };
    let file = ReleaseFile {
        name: format!("{name}-{version}.crate"),
        checksums: Checksums {
            sha256: line.cksum.to_ascii_lowercase(),
            ..Checksums::default()
        },
        source: FileSource::Upstream(location),
        ..ReleaseFile::default()
    };
    Ok(Release {
        state: match line.yanked {
            Some(true) => VersionState::Yanked,
            _ => VersionState::Active,
        },
        metadata: parse::to_metadata(&line.metadata)?,
        published: line.pubtime.as_deref().and_then(parse_time),
        files: vec![file],
        version: line.vers,
        ..Release::default()
    })
}
