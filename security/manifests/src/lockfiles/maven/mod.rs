//! Maven projects. Build plugins and their dependencies are not read.

mod graph;
mod model;
mod pom;

use std::collections::BTreeSet;

use scan_core::TextFile;

pub(super) use self::graph::{Mediation, is_exact};
pub(super) use self::model::{Model, Models};
pub(super) use self::pom::Declaration;
pub use self::pom::{Coordinates, PublishedPom, PublishedPoms};
use super::Parsed;
use super::files::Files;
use super::resolver::{Gap, Listing};

/// The most profiles of one module that are resolved.
const MAX_PROFILES: usize = 32;

impl Models<'_> {
    /// Lists the dependencies of a module's default build, and of the build with each of its profiles.
    pub(super) fn read(&mut self, path: &str) -> Parsed<Listing> {
        let pom = self.local(path)?;
        let line = pom.parent.as_ref().map_or(1, |it| it.line);
        let (mut lineage, mut listing) = (self.lineage(pom), Listing::default());
        let default = self.build(&lineage);
        self.resolve(&default, Mediation::Nearest, line, &mut listing);
        let sections = lineage
            .poms
            .iter()
            .filter(|it| it.path.is_some())
            .flat_map(|it| &it.sections);
        let profiles = sections.filter(|it| !it.is_active).filter(|it| {
            !it.dependencies.is_empty()
                || !it.managed.is_empty()
                || it
                    .properties
                    .keys()
                    .any(|name| default.used_properties.contains(name))
        });
        for (index, profile) in BTreeSet::from_iter(profiles.map(|it| it.id.clone()))
            .into_iter()
            .enumerate()
        {
            if index >= MAX_PROFILES || listing.entries.len() > super::MAX_ENTRIES {
                listing.gap(Gap::Expression, &format!("the profile {profile}"));
                continue;
            }
            lineage.profile = Some(profile);
            let model = self.build(&lineage);
            self.resolve(&model, Mediation::Nearest, line, &mut listing);
        }
        Ok(listing)
    }
}

/// Lists the dependencies of a POM without any other file.
pub(super) fn parse(file: &TextFile) -> Parsed {
    let (paths, load) = (BTreeSet::from([file.path.clone()]), |_: &str| {
        Ok(file.clone())
    });
    let (files, mut published) = (Files::new(&paths, &load), PublishedPoms::default());
    Ok(Models::new(&files, &mut published)
        .read(&file.path)?
        .entries)
}
