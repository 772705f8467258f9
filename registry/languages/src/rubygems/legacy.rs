//! The Marshal indexes, which `gem search` reads, and the specification that `gem install` reads.

use std::collections::BTreeMap;
use std::io::Write;

use flate2::Compression;
use flate2::write::ZlibEncoder;
use registry_common::parse;
use registry_protocol::{Catalog, Document, Error, Release, Result};

use super::compact;
use super::marshal::Marshal;
use super::spec::{ANY_VERSION, Spec};
use super::version::{self, ANY_PLATFORM};

/// The version of the layout in which [`specification`] writes its fields.
const SPECIFICATION_VERSION: usize = 4;

/// The versions that a list has.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Selection {
    Released,
    /// The highest released version for each platform.
    Latest,
    Prerelease,
}

/// Renders a list of names, numbers and platforms.
pub(super) fn list(catalog: &Catalog, selection: Selection) -> Result<Document> {
    let mut gems = Vec::new();
    for package in &catalog.packages {
        let mut versions = compact::offered(package);
        versions.retain(|it| version::is_prerelease(it) == (selection == Selection::Prerelease));
        if selection == Selection::Latest {
            let mut latest = BTreeMap::new();
            for candidate in versions {
                let best = latest
                    .entry(version::split(candidate).1)
                    .or_insert(candidate);
                *best = std::cmp::max_by(*best, candidate, |a, b| version::compare(a, b));
            }
            versions = latest.into_values().collect();
        }
        gems.extend(versions.into_iter().map(|it| (package.name.as_str(), it)));
    }
    let mut out = Marshal::new();
    out.array(gems.len());
    for (name, stored) in gems {
        let (number, platform) = version::split(stored);
        out.array(3).string(name);
        out.wrapper("Gem::Version").string(number).string(platform);
    }
    Ok(Document::new("application/gzip", parse::gzip(out.bytes())?))
}

fn write_requirement(out: &mut Marshal, constraints: &[String]) {
    let any = [ANY_VERSION.to_owned()];
    let constraints = if constraints.is_empty() {
        &any[..]
    } else {
        constraints
    };
    out.wrapper("Gem::Requirement").array(constraints.len());
    for constraint in constraints {
        let (operator, number) = constraint.split_once(' ').unwrap_or_default();
        out.array(2).string(operator);
        out.wrapper("Gem::Version").string(number);
    }
}

fn write_platform(out: &mut Marshal, platform: &str) {
    if platform == ANY_PLATFORM {
        out.string(platform);
        return;
    }
    let (cpu, system) = platform.split_once('-').unwrap_or(("", platform));
    let (os, os_version) = system.split_once('-').unwrap_or((system, ""));
    out.object("Gem::Platform", 3);
    for (variable, value) in [("@cpu", cpu), ("@os", os), ("@version", os_version)] {
        out.symbol(variable).optional(value);
    }
}

/// Renders a version's `.gemspec.rz`, with the fields in the order of `Gem::Specification._load`.
pub(super) fn specification(name: &str, release: &Release) -> Result<Document> {
    let spec: Spec = parse::from_metadata(&release.metadata);
    spec.check()?;
    let (number, platform) = version::split(&release.version);
    let date = spec
        .date
        .get(..10)
        .and_then(|day| day.parse::<jiff::civil::Date>().ok());
    let mut out = Marshal::new();
    out.array(19)
        .string(&spec.built_with)
        .integer(SPECIFICATION_VERSION);
    out.string(name).wrapper("Gem::Version").string(number);
    out.optional(&date.map(|date| date.to_string()).unwrap_or_default());
    out.string(&spec.summary);
    write_requirement(&mut out, &spec.ruby);
    write_requirement(&mut out, &spec.rubygems);
    out.string(platform).array(spec.dependencies.len());
    for dependency in &spec.dependencies {
        out.object("Gem::Dependency", 4);
        out.symbol("@name").string(&dependency.name);
        out.symbol("@type").symbol(dependency.kind());
        out.symbol("@prerelease").boolean(false);
        write_requirement(out.symbol("@requirement"), &dependency.constraints);
    }
    // `rubyforge_project` and `has_rdoc`, before and after these fields, are no longer used.
    out.nil().strings(&spec.email).strings(&spec.authors);
    out.optional(&spec.description)
        .optional(&spec.homepage)
        .nil();
    write_platform(&mut out, platform);
    out.strings(&spec.licenses).hash(spec.metadata.len());
    for (key, value) in &spec.metadata {
        out.string(key).string(value);
    }
    let mut encoder = ZlibEncoder::new(Vec::new(), Compression::default());
    let written = encoder.write_all(Marshal::new().nested("Gem::Specification", &out).bytes());
    let body = written
        .and_then(|()| encoder.finish())
        .map_err(Error::internal)?;
    Ok(Document::new("application/octet-stream", body))
}
