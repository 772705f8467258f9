//! Updating the cache after maintenance has replaced packs.

use std::collections::HashSet;
use std::fs;
use std::io;
use std::path::{Path, PathBuf};

use git_id::ObjectId;
use git_pack::Objects;
use storage_node_api::repository::Pack;

use super::{CacheError, Entry, PackCache};

/// The extensions of a pack's files, in installation order. The index is last because it makes the
/// pack visible.
pub(crate) const PACK_EXTENSIONS: [&str; 6] = ["pack", "rev", "bitmap", "mtimes", "edges", "idx"];

impl PackCache {
    /// Moves a pack that maintenance produced, and that is already durable, into the cache together
    /// with its derived files.
    pub(crate) async fn install_pack(
        &self,
        entry: &Entry,
        source: &Path,
        pack: &Pack,
    ) -> Result<(), CacheError> {
        let moves: Vec<(PathBuf, PathBuf)> = (PACK_EXTENSIONS.iter())
            .map(|extension| {
                let to = self.layout.file(entry.id, &pack.checksum, extension);
                (source.with_extension(extension), to)
            })
            .collect();
        let moved = self.blocking("install a pack", move || {
            let mut bytes = 0;
            for (from, to) in moves {
                let length = match fs::metadata(&from) {
                    Err(error) if error.kind() == io::ErrorKind::NotFound => continue,
                    found => found.map_err(CacheError::io(&from))?.len(),
                };
                fs::rename(&from, &to).map_err(CacheError::io(&to))?;
                bytes += length;
            }
            Ok::<_, CacheError>(bytes)
        });
        let bytes = moved.await??;
        self.record_pack(entry.id, pack, bytes);
        Ok(())
    }

    /// Deletes the files of previously open packs that are no longer listed. Current readers keep
    /// their memory maps.
    pub(super) async fn delete_replaced(
        &self,
        entry: &Entry,
        previous: &Objects,
        current: &Objects,
    ) -> Result<(), CacheError> {
        let listed: HashSet<PathBuf> = current.packs().into_iter().collect();
        let mut replaced = previous.packs();
        replaced.retain(|path| !listed.contains(path));
        if replaced.is_empty() {
            return Ok(());
        }
        let checksums: Vec<ObjectId> = replaced.iter().filter_map(|path| checksum(path)).collect();
        let deleted = self.blocking("delete replaced packs", move || {
            let files = replaced.iter().flat_map(|path| {
                let extensions = PACK_EXTENSIONS.iter().rev();
                extensions.map(|extension| path.with_extension(extension))
            });
            files.map(|path| delete(&path)).sum::<u64>()
        });
        let bytes = deleted.await?;
        let mut state = self.state();
        let disk = state.disk_usage(entry.id);
        checksums.iter().for_each(|checksum| {
            disk.verified.remove(checksum);
        });
        disk.bytes = disk.bytes.saturating_sub(bytes);
        self.update_gauges(&state);
        Ok(())
    }
}

/// Deletes a file and returns the number of bytes freed.
fn delete(path: &Path) -> u64 {
    let length = fs::metadata(path).map_or(0, |data| data.len());
    match fs::remove_file(path) {
        Ok(()) => length,
        Err(error) if error.kind() == io::ErrorKind::NotFound => 0,
        Err(error) => {
            tracing::warn!(path = %path.display(), %error, "cannot delete a replaced pack");
            0
        }
    }
}

fn checksum(path: &Path) -> Option<ObjectId> {
    let stem = path.file_stem()?.to_str()?;
    stem.strip_prefix("pack-")?.parse().ok()
}
