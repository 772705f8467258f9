//! The paths and file names of a Maven repository.

use registry_protocol::{Checksums, Error, Result};

use super::version::is_snapshot;

pub(super) const METADATA_FILE: &str = "maven-metadata.xml";

/// A hash algorithm, named by the extension of its checksum files.
#[derive(Clone, Copy, Debug)]
pub(super) struct Algorithm {
    pub(super) extension: &'static str,
    /// The header that carries such a hash beside a file's content.
    pub(super) header: &'static str,
    /// Selects the hash.
    pub(super) field: fn(&mut Checksums) -> &mut String,
}

pub(super) const ALGORITHMS: [Algorithm; 4] = [
    Algorithm {
        extension: ".md5",
        header: "x-checksum-md5",
        field: |it| &mut it.md5,
    },
    Algorithm {
        extension: ".sha1",
        header: "x-checksum-sha1",
        field: |it| &mut it.sha1,
    },
    Algorithm {
        extension: ".sha256",
        header: "x-checksum-sha256",
        field: |it| &mut it.sha256,
    },
    Algorithm {
        extension: ".sha512",
        header: "x-checksum-sha512",
        field: |it| &mut it.sha512,
    },
];

impl Algorithm {
    pub(super) fn of(self, checksums: &Checksums) -> String {
        std::mem::take((self.field)(&mut checksums.clone()))
    }
}

/// The target of a path, apart from a checksum extension.
pub(super) enum Resource {
    /// A file of a version.
    File(FilePath),
    /// The metadata of a snapshot version.
    Snapshot(FilePath),
    /// The metadata of an artifact, of a group, or of both.
    Directory(Directory),
}

#[derive(Clone)]
pub(super) struct FilePath {
    pub(super) group: String,
    pub(super) artifact: String,
    pub(super) version: String,
    pub(super) file: String,
}

/// The two meanings of a directory: `a/b/c` holds the artifact `a.b:c` and the group `a.b.c`.
pub(super) struct Directory {
    pub(super) artifact: Option<String>,
    pub(super) group: Option<String>,
}

/// The parts of a file name of the form `artifact-version[-classifier].extension`.
pub(super) struct FileName<'a> {
    /// The build number and the time, as `20260102.030405`, of a timestamped snapshot.
    pub(super) build: Option<(u32, &'a str)>,
    /// The version as the name spells it.
    pub(super) version: &'a str,
    pub(super) classifier: &'a str,
    pub(super) extension: &'a str,
}

/// Whether a text can be a part of a group, an artifact, a version or a file name.
pub(super) fn is_segment(text: &str) -> bool {
    let is_allowed = |c: char| c.is_ascii_alphanumeric() || "-_.+~".contains(c);
    !matches!(text, "" | "." | "..") && text.chars().all(is_allowed)
}

fn group_of(segments: &[&str]) -> Option<String> {
    (!segments.is_empty() && !segments.iter().any(|it| it.contains('.')))
        .then(|| segments.join("."))
}

/// Parses a path. The algorithm is that of a checksum file.
pub(super) fn parse(path: &[&str]) -> Result<(Resource, Option<Algorithm>)> {
    if let Some(segment) = path.iter().find(|segment| !is_segment(segment)) {
        return Err(Error::invalid(format!(
            "{segment:?} is not valid in a Maven path: use letters, digits, '-', '_', '.', '+' and '~'"
        )));
    }
    let malformed = || {
        Error::invalid(
            "the path must be group/artifact/version/artifact-version.extension, with '/' for each '.' of the group",
        )
    };
    let (last, directories) = path.split_last().ok_or_else(malformed)?;
    let checksum = ALGORITHMS
        .into_iter()
        .find(|it| last.ends_with(it.extension));
    let file = &last[..last.len() - checksum.map_or(0, |it| it.extension.len())];
    let file_path = match directories {
        [group @ .., artifact, version] => group_of(group).map(|group| FilePath {
            group,
            artifact: (*artifact).to_owned(),
            version: (*version).to_owned(),
            file: file.to_owned(),
        }),
        _ => None,
    };
    let resource = match (file_path, directories) {
        (Some(path), _) if file == METADATA_FILE && is_snapshot(&path.version) => {
            Resource::Snapshot(path)
        }
        (_, [parents @ .., artifact]) if file == METADATA_FILE => Resource::Directory(Directory {
            artifact: group_of(parents).map(|group| format!("{group}:{artifact}")),
            group: group_of(directories),
        }),
        // Only the version is required, since sbt's plugins omit a suffix of the artifact.
        (Some(path), _)
            if file.contains(&format!("-{}", path.version.trim_end_matches("SNAPSHOT"))) =>
        {
            Resource::File(path)
        }
        _ => return Err(malformed()),
    };
    Ok((resource, checksum))
}

/// Splits `20260102.030405-7` off the start of a text.
fn split_build(text: &str) -> Option<((u32, &str), &str)> {
    let (time, rest) = text.split_once('-')?;
    let is_expected = |(at, c): (usize, char)| {
        if at == 8 {
            c == '.'
        } else {
            c.is_ascii_digit()
        }
    };
    let (number, rest) = rest.split_at(rest.find(|c: char| !c.is_ascii_digit())?);
    let is_time = time.len() == 15 && time.char_indices().all(is_expected);
    is_time.then_some(((number.parse().ok()?, time), rest))
}

impl FilePath {
    /// Returns the package's name.
    pub(super) fn name(&self) -> String {
        format!("{}:{}", self.group, self.artifact)
    }

    /// Parses the name of a file of this version, if it has the usual form.
    pub(super) fn split<'a>(&self, file: &'a str) -> Option<FileName<'a>> {
        let versioned = file.strip_prefix(&self.artifact)?.strip_prefix('-')?;
        let (build, rest) = match versioned.strip_prefix(&self.version) {
            Some(rest) => (None, rest),
            None => {
                let rest = versioned.strip_prefix(self.version.strip_suffix("SNAPSHOT")?)?;
                split_build(rest).map(|(build, rest)| (Some(build), rest))?
            }
        };
        let (classifier, extension) = rest.split_once('.')?;
        Some(FileName {
            build,
            version: &versioned[..versioned.len() - rest.len()],
            classifier: if classifier.is_empty() {
                ""
            } else {
                classifier.strip_prefix('-')?
            },
            extension,
        })
    }

    /// Whether the file belongs to a timestamped build of a snapshot.
    pub(super) fn is_timestamped(&self) -> bool {
        self.split(&self.file).is_some_and(|it| it.build.is_some())
    }

    /// Whether the file can be replaced: it is of a snapshot and has no timestamp.
    pub(super) fn is_mutable(&self) -> bool {
        is_snapshot(&self.version) && self.file.contains(&self.version)
    }

    /// Returns the file's extension if it has no classifier.
    pub(super) fn main_extension(&self) -> Option<&str> {
        self.split(&self.file)
            .filter(|name| name.classifier.is_empty())
            .map(|name| name.extension)
    }
}
