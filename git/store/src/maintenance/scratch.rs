use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::atomic::AtomicBool;
use std::time::{Duration, UNIX_EPOCH};

use git_id::{HashKind, ObjectId};
use git_pack::{
    Consolidate, DeltaOptions, Islands, MaintainError, MaintainOptions, Maintenance, NoProgress,
    Repacked,
};
use storage_node_api::Timestamp;

use super::error::MaintenanceError;
use super::{Extent, derived};
use crate::cache::{BESIDE_HISTORY, DerivedFile, PACK_FILES, Quarantine};
use crate::limits::{GEOMETRIC_FACTOR, REPLACED_PACKS};

/// What is to be maintained: packs of the cache, the one with most objects first.
#[derive(Debug)]
pub(super) struct Source {
    pub(super) hash: HashKind,
    pub(super) packs: Vec<PathBuf>,
    /// What refs name, what HEAD names first.
    pub(super) tips: Vec<ObjectId>,
    /// The present time: what nothing reaches, and was not known for that before, has been so since.
    pub(super) now: Timestamp,
    /// What nothing has reached since before then is dropped.
    pub(super) expire_before: Option<Timestamp>,
}

/// A pack that was made.
#[derive(Debug)]
pub(super) struct Made {
    pub(super) path: PathBuf,
    pub(super) checksum: ObjectId,
    pub(super) objects: u32,
}

/// What maintenance led to, in a directory that goes when this is dropped.
#[derive(Debug)]
pub(super) struct Outcome {
    pub(super) made: Vec<Made>,
    pub(super) replaced: Vec<ObjectId>,
    /// How many objects are in none of the packs that were made.
    pub(super) dropped: u32,
    /// Since when nothing has reached the first of the objects that nothing reaches.
    pub(super) unreached_since: Option<Timestamp>,
    /// What makes answers cheaper, in the order in which it is to appear.
    pub(super) derived: Vec<DerivedFile>,
    pub(super) _scratch: Quarantine,
}

/// Maintains a copy of the packs in a directory of its own. Blocks.
pub(super) fn run(
    source: &Source,
    extent: Extent,
    scratch: Quarantine,
    threads: usize,
    cancel: &AtomicBool,
) -> Result<Outcome, MaintenanceError> {
    let directory = scratch.path().join("objects");
    copy(source, &directory.join("pack"))?;
    copy_derived(source, &directory.join("info"))?;
    let maintenance = Maintenance {
        hash: source.hash,
        directory: &directory,
        tips: &source.tips,
        progress: &NoProgress,
        cancel,
    };
    let options = options(source, extent, threads);
    let maintained = match maintenance.run(&options) {
        // A commit with a time that no commit-graph can hold does without.
        Err(MaintainError::UnstorableTime { .. }) => maintenance.run(&MaintainOptions {
            commit_graph: false,
            ..options
        })?,
        done => done?,
    };
    let made = maintained.repacked.iter().chain(&maintained.cruft);
    let made: Result<Vec<Made>, _> = made.map(name).collect();
    let replaced = maintained.replaced.iter().map(|path| checksum(path));
    let since = maintained.unreached_since;
    Ok(Outcome {
        made: made?,
        replaced: replaced.collect::<Result<_, _>>()?,
        dropped: maintained.dropped,
        unreached_since: since.map(|seconds| Timestamp(u64::from(seconds) * 1000)),
        derived: derived::gather(scratch.path()).map_err(failed(scratch.path()))?,
        _scratch: scratch,
    })
}

fn options(source: &Source, extent: Extent, threads: usize) -> MaintainOptions {
    let seconds = |time: Timestamp| u32::try_from(time.seconds()).unwrap_or(u32::MAX);
    let consolidate = match extent {
        Extent::Derive => Consolidate::Nothing,
        Extent::Geometric => Consolidate::Geometric {
            factor: GEOMETRIC_FACTOR,
        },
        Extent::Full => Consolidate::All {
            expire_before: source.expire_before.map(seconds),
        },
        Extent::Drop => Consolidate::All {
            expire_before: Some(u32::MAX),
        },
    };
    MaintainOptions {
        consolidate,
        commit_graph: true,
        bitmaps: true,
        deltas: DeltaOptions {
            threads,
            ..DeltaOptions::default()
        },
        // A pack has the objects of one repository alone: what a fork brings is in packs of its own.
        islands: Islands::default(),
        threads,
    }
}

/// Links the packs into a directory, where those that are too many for one entry are kept.
fn copy(source: &Source, directory: &Path) -> Result<(), MaintenanceError> {
    fs::create_dir_all(directory).map_err(failed(directory))?;
    let staying = source.packs.len().saturating_sub(REPLACED_PACKS);
    for (at, pack) in source.packs.iter().enumerate() {
        for extension in PACK_FILES {
            let from = pack.with_extension(extension);
            let Some(name) = from.file_name() else {
                return Err(MaintenanceError::Name(from));
            };
            link(&from, &directory.join(name))?;
        }
        // It counts by the time of its file, which is no other than the cache's, where it counts for
        // nothing.
        if !pack.with_extension("mtimes").exists() {
            let now = UNIX_EPOCH + Duration::from_millis(source.now.millis());
            let touched = File::open(pack).and_then(|file| file.set_modified(now));
            touched.map_err(failed(pack))?;
        }
        if at < staying
            && let Some(name) = pack.with_extension("keep").file_name()
        {
            let keep = directory.join(name);
            fs::write(&keep, "").map_err(failed(&keep))?;
        }
    }
    Ok(())
}

/// Links what was derived before, from which what is derived now takes what still holds.
fn copy_derived(source: &Source, directory: &Path) -> Result<(), MaintenanceError> {
    fs::create_dir_all(directory).map_err(failed(directory))?;
    let pack = source.packs.first();
    let Some(objects) = pack.and_then(|pack| pack.ancestors().nth(2)) else {
        return Ok(());
    };
    let info = objects.join("info");
    BESIDE_HISTORY
        .iter()
        .try_for_each(|name| link(&info.join(name), &directory.join(name)))
}

/// Links a file that may not be there.
fn link(from: &Path, to: &Path) -> Result<(), MaintenanceError> {
    match fs::hard_link(from, to) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        linked => linked.map_err(failed(from)),
    }
}

fn failed(path: &Path) -> impl FnOnce(io::Error) -> MaintenanceError {
    let path = path.to_owned();
    move |source| MaintenanceError::Copy { path, source }
}

fn name(repacked: &Repacked) -> Result<Made, MaintenanceError> {
    Ok(Made {
        path: repacked.pack.clone(),
        checksum: checksum(&repacked.pack)?,
        objects: repacked.objects,
    })
}

/// The trailer of a pack, by its file's name.
fn checksum(path: &Path) -> Result<ObjectId, MaintenanceError> {
    let stem = path.file_stem().and_then(|stem| stem.to_str());
    let hex = stem.and_then(|stem| stem.strip_prefix("pack-"));
    let checksum = hex.and_then(|hex| hex.parse().ok());
    checksum.ok_or_else(|| MaintenanceError::Name(path.to_owned()))
}
