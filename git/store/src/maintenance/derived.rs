use std::cmp::Reverse;
use std::fs;
use std::io;
use std::path::{Path, PathBuf};

use crate::cache::{BESIDE_HISTORY, BESIDE_PACKS, DerivedFile, PACK_INDEX};

/// How many files of each kind are shared; of more packs than that, those of the largest.
const OF_A_KIND: usize = 4;

/// The smallest order of a pack's entries that is worth sharing, in bytes. A smaller one is made
/// sooner than it is fetched.
const SHARED_ORDER_BYTES: u64 = 64 << 10;

/// Gathers what maintenance derived in the `objects` directory of a scratch directory: under their
/// names in a directory of their own, since the packs are moved away with what is beside them. What
/// says that others are there comes last.
pub(super) fn gather(scratch: &Path) -> io::Result<Vec<DerivedFile>> {
    let (objects, apart) = (scratch.join("objects"), scratch.join("derived"));
    fs::create_dir_all(&apart)?;
    let beside = beside_packs(&objects.join("pack"))?;
    let has_index = beside.iter().any(|(name, _)| name == PACK_INDEX);
    let mut chosen = Vec::new();
    for end in BESIDE_PACKS {
        let is_chosen = |name: &str, bytes: u64| match end {
            // One that is of all packs is better than one of a single one.
            ".bitmap" => !has_index || name.starts_with(PACK_INDEX),
            ".rev" => bytes >= SHARED_ORDER_BYTES,
            _ => true,
        };
        let of_kind = beside.iter().filter(|(name, _)| name.ends_with(end));
        let of_kind = of_kind.filter(|(name, bytes)| is_chosen(name, *bytes));
        chosen.extend(of_kind.take(OF_A_KIND).map(|(name, _)| name.as_str()));
    }
    if has_index {
        chosen.push(PACK_INDEX);
    }
    let mut files: Vec<(&str, PathBuf)> = (chosen.into_iter())
        .map(|name| (name, objects.join("pack").join(name)))
        .collect();
    let others = BESIDE_HISTORY.map(|name| (name, objects.join("info").join(name)));
    files.extend(others.into_iter().filter(|(_, path)| path.exists()));
    let link = |(name, from): (&str, PathBuf)| {
        let path = apart.join(name);
        fs::hard_link(from, &path)?;
        Ok(DerivedFile {
            name: name.to_owned(),
            path,
        })
    };
    files.into_iter().map(link).collect()
}

/// Names and lengths of the derived files in a directory of packs, the longest first.
fn beside_packs(directory: &Path) -> io::Result<Vec<(String, u64)>> {
    let mut files = Vec::new();
    for entry in fs::read_dir(directory)? {
        let entry = entry?;
        let name = entry.file_name().to_string_lossy().into_owned();
        if name == PACK_INDEX || BESIDE_PACKS.iter().any(|end| name.ends_with(end)) {
            files.push((name, entry.metadata()?.len()));
        }
    }
    files.sort_unstable_by_key(|(_, bytes)| Reverse(*bytes));
    Ok(files)
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::gather;

    #[test]
    fn what_is_of_all_packs_is_preferred_and_comes_last() {
        let scratch = tempfile::tempdir().unwrap();
        let objects = scratch.path().join("objects");
        fs::create_dir_all(objects.join("pack")).unwrap();
        fs::create_dir_all(objects.join("info")).unwrap();
        let write = |name: &str, bytes: usize| {
            fs::write(objects.join(name), vec![0; bytes]).unwrap();
        };
        for name in [
            "pack/pack-1.bitmap",
            "pack/pack-1.mtimes",
            "pack/pack-1.pack",
        ] {
            write(name, 10);
        }
        write("pack/pack-1.rev", 100 << 10);
        write("pack/pack-2.rev", 10);
        write("info/commit-graph", 10);
        let names = || {
            let files = gather(scratch.path()).unwrap();
            fs::remove_dir_all(scratch.path().join("derived")).unwrap();
            files.into_iter().map(|file| file.name).collect::<Vec<_>>()
        };
        let alone = [
            "pack-1.rev",
            "pack-1.mtimes",
            "pack-1.bitmap",
            "commit-graph",
        ];
        assert_eq!(names(), alone);
        write("pack/multi-pack-index", 10);
        write("pack/multi-pack-index-3.bitmap", 10);
        let all = [
            "pack-1.rev",
            "pack-1.mtimes",
            "multi-pack-index-3.bitmap",
            "multi-pack-index",
            "commit-graph",
        ];
        assert_eq!(names(), all);
    }
}
