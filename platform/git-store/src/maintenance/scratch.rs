use std::collections::HashSet;
use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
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
use crate::cache::{DerivedFile, INFO_FILES, PACK_EXTENSIONS, Quarantine};
use crate::limits::{GEOMETRIC_FACTOR, MAX_REPLACED_PACKS};

/// The input of a run: cached packs, ordered by object count, largest first.
#[derive(Debug)]
pub(super) struct Source {
    pub(super) hash: HashKind,
    pub(super) packs: Vec<PathBuf>,
    /// The targets of all refs, HEAD's first.
    pub(super) tips: Vec<ObjectId>,
    /// The current time. Newly unreachable objects count as unreachable from now.
    pub(super) now: Timestamp,
    /// Objects that became unreachable before this time are pruned.
    pub(super) expire_before: Option<Timestamp>,
    /// The objects that refs have left since that time, and when.
    pub(super) former_tips: Vec<(ObjectId, Timestamp)>,
    /// The objects that are dropped whatever their age, with everything that holds them.
    pub(super) purged: Vec<ObjectId>,
    /// The repository size from which the default branch's history gets its own pack.
    pub(super) split_from_bytes: Option<u64>,
}

/// A pack that the run produced.
#[derive(Debug)]
pub(super) struct OutputPack {
    pub(super) path: PathBuf,
    pub(super) checksum: ObjectId,
    pub(super) objects: u32,
}

/// The output of a run. Its files are in a directory that is deleted on drop.
#[derive(Debug)]
pub(super) struct Outcome {
    pub(super) new_packs: Vec<OutputPack>,
    pub(super) replaced: Vec<ObjectId>,
    /// All packs that the derived files describe: the new ones and those that stay.
    pub(super) packs: Vec<ObjectId>,
    /// The pruned objects.
    pub(super) dropped: Arc<[ObjectId]>,
    pub(super) started: Timestamp,
    /// When the oldest remaining unreachable object became unreachable.
    pub(super) unreached_since: Option<Timestamp>,
    /// The derived files, in publication order.
    pub(super) derived: Vec<DerivedFile>,
    pub(super) _scratch: Quarantine,
}

/// Runs maintenance on links to the packs in a scratch directory. Blocks.
pub(super) fn run(
    source: &Source,
    extent: Extent,
    scratch: Quarantine,
    threads: usize,
    cancel: &AtomicBool,
) -> Result<Outcome, MaintenanceError> {
    let directory = scratch.path().join("objects");
    link_packs(source, &directory.join("pack"))?;
    link_derived(source, &directory.join("info"))?;
    let maintenance = Maintenance {
        hash: source.hash,
        directory: &directory,
        tips: &source.tips,
        progress: &NoProgress,
        cancel,
    };
    let options = options(source, extent, threads);
    let maintained = match maintenance.run(&options) {
        // Skip the commit-graph if it cannot represent a commit's timestamp.
        Err(MaintainError::UnstorableTime { .. }) => maintenance.run(&MaintainOptions {
            commit_graph: false,
            ..options
        })?,
        result => result?,
    };
    let new_packs = maintained.new_packs().map(output_pack);
    let new_packs: Vec<OutputPack> = new_packs.collect::<Result<_, _>>()?;
    let replaced = checksums(&maintained.replaced)?;
    let (mut packs, gone) = (
        checksums(&source.packs)?,
        HashSet::<_>::from_iter(&replaced),
    );
    packs.retain(|pack| !gone.contains(pack));
    packs.extend(new_packs.iter().map(|pack| pack.checksum));
    let since = maintained.unreached_since;
    Ok(Outcome {
        new_packs,
        replaced,
        packs,
        dropped: maintained.dropped.into(),
        started: source.now,
        unreached_since: since.map(|seconds| Timestamp(u64::from(seconds) * 1000)),
        derived: derived::select_files(scratch.path()).map_err(copy_error(scratch.path()))?,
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
    };
    MaintainOptions {
        consolidate,
        commit_graph: true,
        bitmaps: true,
        deltas: DeltaOptions {
            threads,
            ..DeltaOptions::default()
        },
        // No delta islands: a pack holds objects of one repository only, and a fork's own objects
        // are in its own packs.
        islands: Islands::default(),
        threads,
        split_from_bytes: source.split_from_bytes,
        former_tips: (source.former_tips.iter())
            .map(|(id, time)| (*id, seconds(*time)))
            .collect(),
        purged: source.purged.clone(),
    }
}

/// Links the packs into a directory. Those beyond what one Raft entry can replace get a `.keep`
/// file.
fn link_packs(source: &Source, directory: &Path) -> Result<(), MaintenanceError> {
    fs::create_dir_all(directory).map_err(copy_error(directory))?;
    let kept_count = source.packs.len().saturating_sub(MAX_REPLACED_PACKS);
    for (position, pack) in source.packs.iter().enumerate() {
        for extension in PACK_EXTENSIONS {
            let from = pack.with_extension(extension);
            let Some(name) = from.file_name() else {
                return Err(MaintenanceError::Name(from));
            };
            link(&from, &directory.join(name))?;
        }
        // Without an `.mtimes` file, objects take their age from the pack's modification time. The
        // hard link shares that time with the cached file, where it is unused.
        if !pack.with_extension("mtimes").exists() {
            let now = UNIX_EPOCH + Duration::from_millis(source.now.millis());
            let touched = File::open(pack).and_then(|file| file.set_modified(now));
            touched.map_err(copy_error(pack))?;
        }
        if position < kept_count
            && let Some(name) = pack.with_extension("keep").file_name()
        {
            let keep = directory.join(name);
            fs::write(&keep, "").map_err(copy_error(&keep))?;
        }
    }
    Ok(())
}

/// Links the previous derived files, so that the run can reuse their valid parts.
fn link_derived(source: &Source, directory: &Path) -> Result<(), MaintenanceError> {
    fs::create_dir_all(directory).map_err(copy_error(directory))?;
    let pack = source.packs.first();
    let Some(objects) = pack.and_then(|pack| pack.ancestors().nth(2)) else {
        return Ok(());
    };
    let info = objects.join("info");
    INFO_FILES
        .iter()
        .try_for_each(|name| link(&info.join(name), &directory.join(name)))
}

/// Hard-links a file, if it exists.
fn link(from: &Path, to: &Path) -> Result<(), MaintenanceError> {
    match fs::hard_link(from, to) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        linked => linked.map_err(copy_error(from)),
    }
}

fn copy_error(path: &Path) -> impl FnOnce(io::Error) -> MaintenanceError {
    let path = path.to_owned();
    move |source| MaintenanceError::Copy { path, source }
}

fn output_pack(repacked: &Repacked) -> Result<OutputPack, MaintenanceError> {
    Ok(OutputPack {
        path: repacked.pack.clone(),
        checksum: checksum(&repacked.pack)?,
        objects: repacked.objects,
    })
}

fn checksums(packs: &[PathBuf]) -> Result<Vec<ObjectId>, MaintenanceError> {
    packs.iter().map(|path| checksum(path)).collect()
}

/// Parses a pack's checksum from its file name.
fn checksum(path: &Path) -> Result<ObjectId, MaintenanceError> {
    let stem = path.file_stem().and_then(|stem| stem.to_str());
    let hex = stem.and_then(|stem| stem.strip_prefix("pack-"));
    let checksum = hex.and_then(|hex| hex.parse().ok());
    checksum.ok_or_else(|| MaintenanceError::Name(path.to_owned()))
}
