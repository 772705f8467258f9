//! The order of a snapshot's timestamped builds.
//!
//! The build that was deployed last is the newest. Neither part of its name says which that is: numbers
//! start again when a repository loses its metadata, and timestamps come from the clients' clocks.

use std::collections::{BTreeMap, HashSet};
use std::time::Duration;

use registry_common::parse;
use registry_protocol::Build;
use runtime::Timestamp;

use super::layout::{FileName, FilePath};

/// The extension of the file that marks the build which an import's source served. No path can name it.
pub(super) const SERVED: &str = "served by the source";

/// A build that arrives this long after its timestamp is a copy, so its time of arrival says nothing.
const MAX_DEPLOYMENT_DELAY: Duration = Duration::from_secs(24 * 60 * 60);

/// The parsed names of one build's files, with their positions in the version's list. It is not empty.
pub(super) type Files<'a> = Vec<(usize, FileName<'a>)>;

/// Parses a time such as `20260102.030405`.
fn parse_time(text: &str) -> Option<Timestamp> {
    parse::parse_time(&format!("{}Z", text.replace('.', "T")))
}

/// Groups a version's files, given with their upload times, into builds. The oldest comes first.
pub(super) fn ordered<'a>(path: &FilePath, files: &[(&'a str, Timestamp)]) -> Vec<Files<'a>> {
    let (mut builds, mut served) = (BTreeMap::<_, Files<'a>>::new(), BTreeMap::new());
    for (at, &(file, uploaded)) in files.iter().enumerate() {
        if let Some(name) = path.split(file)
            && let Some(build) = name.build
        {
            if name.extension == SERVED {
                served.insert(build, uploaded);
            } else {
                builds.entry(build).or_default().push((at, name));
            }
        }
    }
    let mut builds = Vec::from_iter(builds);
    // The sort is stable, so builds of the same time stay in the order of their numbers.
    builds.sort_by_cached_key(|(build, names)| {
        let uploads = names.iter().map(|(at, _)| files[*at].1);
        let latest = parse_time(build.1).map(|it| it.plus(MAX_DEPLOYMENT_DELAY));
        match served.get(build) {
            Some(marked) => (Some(*marked), true),
            None => (uploads.chain(latest).min(), false),
        }
    });
    builds.into_iter().map(|(_, names)| names).collect()
}

/// Lists a version's builds, newest first.
pub(super) fn list(path: &FilePath, files: &[(&str, Timestamp)]) -> Vec<Build> {
    let (mut builds, mut roles) = (Vec::new(), HashSet::new());
    for names in ordered(path, files).into_iter().rev() {
        let before = roles.len();
        roles.extend(names.iter().map(|(_, it)| (it.classifier, it.extension)));
        builds.push(Build {
            name: names[0].1.version.to_owned(),
            files: names.iter().map(|(at, _)| *at).collect(),
            is_current: roles.len() > before,
        });
    }
    builds
}
