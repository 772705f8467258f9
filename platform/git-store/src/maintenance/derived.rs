use std::cmp::Reverse;
use std::fs;
use std::io;
use std::path::{Path, PathBuf};

use crate::cache::{DerivedFile, INFO_FILES, MULTI_PACK_INDEX, PACK_SIDECAR_SUFFIXES};

/// The maximum number of published files of each kind. The largest are chosen.
const MAX_FILES_PER_KIND: usize = 4;

/// The minimum size of a published reverse index. A smaller one is faster to compute than to
/// download.
const MIN_REVERSE_INDEX_BYTES: u64 = 64 << 10;

/// Selects the derived files to publish from a scratch directory and links them into a separate
/// directory, because the packs are later moved away together with their sidecar files. A file that
/// references others comes after them.
pub(super) fn select_files(scratch: &Path) -> io::Result<Vec<DerivedFile>> {
    let (objects, target) = (scratch.join("objects"), scratch.join("derived"));
    fs::create_dir_all(&target)?;
    let sidecars = list_sidecars(&objects.join("pack"))?;
    let has_index = sidecars.iter().any(|(name, _)| name == MULTI_PACK_INDEX);
    let mut chosen = Vec::new();
    for suffix in PACK_SIDECAR_SUFFIXES {
        let is_chosen = |name: &str, bytes: u64| match suffix {
            // Prefer the multi-pack bitmap to single-pack ones.
            ".bitmap" => !has_index || name.starts_with(MULTI_PACK_INDEX),
            ".rev" => bytes >= MIN_REVERSE_INDEX_BYTES,
            _ => true,
        };
        let of_kind = sidecars.iter().filter(|(name, _)| name.ends_with(suffix));
        let of_kind = of_kind.filter(|(name, bytes)| is_chosen(name, *bytes));
        chosen.extend(
            of_kind
                .take(MAX_FILES_PER_KIND)
                .map(|(name, _)| name.as_str()),
        );
    }
    if has_index {
        chosen.push(MULTI_PACK_INDEX);
    }
    let mut files: Vec<(&str, PathBuf)> = (chosen.into_iter())
        .map(|name| (name, objects.join("pack").join(name)))
        .collect();
    let others = INFO_FILES.map(|name| (name, objects.join("info").join(name)));
    files.extend(others.into_iter().filter(|(_, path)| path.exists()));
    let link = |(name, from): (&str, PathBuf)| {
        let path = target.join(name);
        fs::hard_link(from, &path)?;
        Ok(DerivedFile {
            name: name.to_owned(),
            path,
        })
    };
    files.into_iter().map(link).collect()
}

/// Returns the names and sizes of the derived files in a pack directory, largest first.
fn list_sidecars(directory: &Path) -> io::Result<Vec<(String, u64)>> {
    let mut files = Vec::new();
    for entry in fs::read_dir(directory)? {
        let entry = entry?;
        let name = entry.file_name().to_string_lossy().into_owned();
        if name == MULTI_PACK_INDEX
            || PACK_SIDECAR_SUFFIXES
                .iter()
                .any(|suffix| name.ends_with(suffix))
        {
            files.push((name, entry.metadata()?.len()));
        }
    }
    files.sort_unstable_by_key(|(_, bytes)| Reverse(*bytes));
    Ok(files)
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::select_files;

    #[test]
    fn prefers_the_multi_pack_bitmap_and_lists_its_index_after_it() {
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
            let files = select_files(scratch.path()).unwrap();
            fs::remove_dir_all(scratch.path().join("derived")).unwrap();
            files.into_iter().map(|file| file.name).collect::<Vec<_>>()
        };
        let single_pack = [
            "pack-1.rev",
            "pack-1.mtimes",
            "pack-1.bitmap",
            "commit-graph",
        ];
        assert_eq!(names(), single_pack);
        write("pack/multi-pack-index", 10);
        write("pack/multi-pack-index-3.bitmap", 10);
        let multi_pack = [
            "pack-1.rev",
            "pack-1.mtimes",
            "multi-pack-index-3.bitmap",
            "multi-pack-index",
            "commit-graph",
        ];
        assert_eq!(names(), multi_pack);
    }
}
