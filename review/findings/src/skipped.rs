//! The files that a scan skipped, and which of them count as not checked.

use std::collections::{BTreeMap, HashSet};
use std::ffi::OsStr;
use std::path::Path;

use domain::DbError;
use git_services::Services;
use git_store::ViewError;
use scan_core::{SkipReason, Skipped, excerpt, is_vendored_path};
use serde::{Deserialize, Deserializer, Serialize};
use sha2::{Digest, Sha256};

use crate::files::tree_of;
use crate::limits::{LISTED_SKIPS, PATH_CHARS};
use crate::model::{from_json, to_json};
use crate::{Scan, Scope, Target};

/// The extensions of files that no scanner would read at any size.
const ASSETS: &str = "7z a aar ai apk avi avif bin bmp bz2 dll dmg docx dylib eot exe flac gif glb gz heic \
    icns ico iso jar jpeg jpg map mkv mov mp3 mp4 npy ogg onnx otf parquet pdf png pptx psd pt safetensors so \
    svg tar tgz tif tiff ttf war wasm wav webm webp whl woff woff2 xlsx xz zip zst";

/// Returns whether a source should have checked a file that it skipped.
fn is_unchecked(source: &str, file: &Skipped) -> bool {
    let extension = file.path.rsplit_once('.').map_or("", |it| it.1);
    let is_asset = || {
        ASSETS
            .split(' ')
            .any(|it| it.eq_ignore_ascii_case(extension))
    };
    match file.reason {
        SkipReason::Generated | SkipReason::Minified => false,
        // These two open only code and manifests.
        SkipReason::Binary => matches!(source, "sast" | "dependencies"),
        SkipReason::TooLarge => !is_asset() && !is_vendored_path(&file.path),
        _ => true,
    }
}

/// Returns whether two versions of a file were skipped alike. A rename that changes the kind of a file
/// creates a gap.
pub fn is_same_gap(old: &Skipped, new: &Skipped) -> bool {
    let [old, new] = [old, new].map(|it| {
        let extension = Path::new(&it.path)
            .extension()
            .map(OsStr::to_ascii_lowercase);
        (it.reason, extension, is_vendored_path(&it.path))
    });
    old == new
}

fn is_unsupported(file: &Skipped) -> bool {
    file.reason == SkipReason::UnsupportedLanguage
}

/// Returns whether a file is a shell script without rules. Projects in every language have some.
pub(crate) fn is_shell_script(file: &Skipped) -> bool {
    is_unsupported(file)
        && [".sh", ".bash", ".zsh", ".ps1", ".psm1"]
            .iter()
            .any(|it| file.path.ends_with(it))
}

impl Scan {
    /// Returns whether `skipped` has every file of a supported language that could not be checked.
    pub fn names_all_failures(&self) -> bool {
        let named = self.unchecked().filter(|it| !is_unsupported(it)).count();
        named as u64 + self.unsupported_count == self.unchecked_count
    }

    /// Returns the first files that needed a check and got none, or only a part of one.
    pub fn unchecked(&self) -> impl Iterator<Item = &Skipped> {
        self.skipped
            .iter()
            .filter(|file| is_unchecked(&self.source, file))
    }
}

/// The stored form of a file. In older rows, `cause` overrides its `reason`.
#[derive(Serialize, Deserialize)]
struct StoredSkip {
    #[serde(flatten)]
    file: Skipped,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    cause: Option<SkipReason>,
    /// Whether it was just as unchecked before the pull request.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    is_old: bool,
}

pub(crate) fn decode_old_gaps<'de, D: Deserializer<'de>>(
    input: D,
) -> Result<HashSet<String>, D::Error> {
    let mut stored: Vec<StoredSkip> = from_json(input)?;
    // A path that was cut can stand for several files.
    stored.retain(|it| it.is_old && !it.file.path.ends_with('…'));
    Ok(stored.into_iter().map(|it| it.file.path).collect())
}

pub(crate) fn decode<'de, D: Deserializer<'de>>(input: D) -> Result<Vec<Skipped>, D::Error> {
    let stored: Vec<StoredSkip> = from_json(input)?;
    let files = stored.into_iter().map(|it| Skipped {
        reason: it.cause.unwrap_or(it.file.reason),
        ..it.file
    });
    Ok(files.collect())
}

/// The skipped files of a scan, each once. The counts include those whose names are no longer known.
pub(crate) struct SkippedFiles<'a> {
    source: &'a str,
    files: BTreeMap<String, Skipped>,
    /// The paths that were just as unchecked before a pull request.
    pub(crate) old_gaps: HashSet<String>,
    pub(crate) total: u64,
    pub(crate) unchecked: u64,
    pub(crate) unsupported: u64,
}

impl<'a> SkippedFiles<'a> {
    pub(crate) fn new(source: &'a str, mut reported: Vec<Skipped>) -> Self {
        reported.sort_by_key(|file| !is_unchecked(source, file));
        let mut files = BTreeMap::<String, Skipped>::new();
        for file in reported {
            let first = files
                .entry(file.path.clone())
                .or_insert_with(|| file.clone());
            let reason = file.reason.to_string();
            if first.reason != file.reason && !first.detail.contains(&reason) {
                let separator = if first.detail.is_empty() { "" } else { "; " };
                first.detail.extend([separator, &reason]);
            }
        }
        Self {
            source,
            old_gaps: HashSet::new(),
            total: files.len() as u64,
            unchecked: files.values().filter(|it| is_unchecked(source, it)).count() as u64,
            unsupported: files.values().filter(|it| is_unsupported(it)).count() as u64,
            files,
        }
    }

    /// Adds the files that the previous scan skipped and that have not changed since.
    pub(crate) fn carry_over(&mut self, earlier: Scan, changed: &HashSet<String>) {
        let [mut unlisted, mut unlisted_unchecked] =
            [earlier.skipped_count, earlier.unchecked_count]
                .map(|count| count.saturating_sub(earlier.unsupported_count));
        for file in earlier.skipped.into_iter().filter(|it| !is_unsupported(it)) {
            let unchecked = u64::from(is_unchecked(self.source, &file));
            unlisted = unlisted.saturating_sub(1);
            unlisted_unchecked = unlisted_unchecked.saturating_sub(unchecked);
            if !changed.contains(&file.path) && !self.files.contains_key(&file.path) {
                self.total += 1;
                self.unchecked += unchecked;
                self.files.insert(file.path.clone(), file);
            }
        }
        self.total += unlisted;
        self.unchecked += unlisted_unchecked;
    }

    /// Returns a hash of the paths, reasons and content of a pull request's unchecked files, without `old_gaps`.
    pub(crate) async fn hash(&self, target: &Target) -> Result<String, ViewError> {
        if target.scope == Scope::DefaultBranch || self.unchecked == 0 {
            return Ok(String::new());
        }
        let unchecked = self
            .files
            .values()
            .filter(|it| is_unchecked(self.source, it) && !self.old_gaps.contains(&it.path));
        let (files, commit) = (Vec::from_iter(unchecked.cloned()), target.commit);
        let hash = target.view.run(move |services| {
            let (objects, mut hash) = (services.objects(), Sha256::new());
            let tree = tree_of(objects, &commit)?;
            for file in &files {
                let entry = objects.entry_at_path(&tree, file.path.as_bytes())?;
                hash.update(format!("{file}\0{}\0", entry.map_or(commit, |it| it.id)));
            }
            Ok(hex::encode(hash.finalize()))
        });
        hash.await
    }

    /// Returns the first files as JSON, starting with those that can block a merge.
    pub(crate) fn encode(&self) -> Result<String, DbError> {
        let mut files = Vec::from_iter(self.files.values());
        files.sort_by_cached_key(|it| {
            (
                !is_unchecked(self.source, it),
                self.old_gaps.contains(&it.path),
                is_unsupported(it),
                is_shell_script(it),
            )
        });
        let stored = files.into_iter().take(LISTED_SKIPS).map(|it| {
            let (path, detail) = (excerpt(&it.path, PATH_CHARS), it.detail.clone());
            StoredSkip {
                file: Skipped {
                    path,
                    reason: it.reason,
                    detail,
                },
                cause: None,
                is_old: self.old_gaps.contains(&it.path),
            }
        });
        to_json(&Vec::from_iter(stored))
    }
}
