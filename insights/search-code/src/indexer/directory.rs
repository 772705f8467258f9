//! The index's file in the cache directory, which may be deleted at any time.
//!
//! Every new file has a new name, so connections to a deleted one never touch its successor.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::{fs, io};

use frontend_core::AppState;
use frontend_core::error::error_chain;
use platform_resources::LocalStore;
use search_index::{FORMAT, Index, IndexError};

use super::schedule::Schedule;
use super::{Indexer, Result, lock};

/// The bytes by which the index may exceed its part of the disk budget. An empty index has some too.
const TOLERANCE: u64 = 16 << 20;

impl LocalStore for Indexer {
    fn name(&self) -> &'static str {
        "Code search index"
    }

    fn bytes(&self) -> u64 {
        let index = lock(&self.index).clone();
        index
            .and_then(|it| it.path().metadata().ok())
            .map_or(0, |it| it.len())
    }

    /// Its file cannot shrink quickly, so it is deleted when little else is free, and built again within the limit.
    fn set_limit(&self, bytes: u64) {
        self.budget.store(bytes, Ordering::Relaxed);
        if self.bytes() > bytes.saturating_mul(2).saturating_add(TOLERANCE)
            && let Some(index) = self.current_index()
            && fs::remove_file(index.path()).is_ok()
        {
            tracing::warn!(
                "the disk is nearly full, so the code index is built again with fewer repositories"
            );
            self.current_index();
        }
    }

    fn is_index(&self) -> bool {
        true
    }
}

impl Indexer {
    /// Returns the size up to which the index may grow.
    pub(super) fn size_limit(&self) -> u64 {
        self.config
            .index_bytes
            .min(self.budget.load(Ordering::Relaxed))
    }

    fn directory(&self) -> PathBuf {
        self.state.config.cache_directory.join("code-search")
    }

    /// Returns an unused path in the directory. Files that end in `tmp` are removed at a restart.
    pub(super) fn new_path(&self, extension: &str) -> PathBuf {
        let number = self.state.runtime.random.u64();
        let name = format!("v{FORMAT}-{number:016x}.{extension}");
        self.directory().join(name)
    }

    /// Returns the index if it is open and its file still exists.
    pub(super) fn current_index(&self) -> Option<Arc<Index>> {
        let mut index = lock(&self.index);
        if index.take_if(|index| !index.path().exists()).is_some() {
            self.change(Schedule::reset);
        }
        index.clone()
    }

    pub(crate) fn discard_if_damaged(&self, index: &Index, error: &IndexError) {
        if error.is_damage() && fs::remove_file(index.path()).is_ok() {
            tracing::warn!("the code index is damaged, and is built again");
            self.state.git.cache.count_damaged_file();
            self.current_index();
        }
    }

    /// Returns the index. If none is open, it uses the stored file, the snapshot or an empty one.
    pub(super) async fn open_index(&self) -> Result<Arc<Index>> {
        let _opening = self.opening.lock().await;
        if let Some(index) = self.current_index() {
            return Ok(index);
        }
        let (directory, path) = (self.directory(), self.new_path("sqlite"));
        let (state, other) = (Arc::clone(&self.state), Arc::clone(&self.state));
        let index = match self
            .blocking(move || open_stored(&other, &directory))
            .await?
        {
            Some(index) => index,
            None => {
                let loaded = Box::pin(self.load_snapshot(&path)).await;
                self.report("load the snapshot", loaded);
                let open = move || match open_unless_damaged(&state, &path)? {
                    Some(index) => Ok(index),
                    None => Ok(Index::open(&path)?),
                };
                self.blocking(open).await?
            }
        };
        let index = Arc::new(index);
        self.needs_compaction.store(true, Ordering::Relaxed);
        *lock(&self.index) = Some(Arc::clone(&index));
        Ok(index)
    }

    pub(super) async fn remove_directory(&self) -> Result<()> {
        match tokio::fs::remove_dir_all(self.directory()).await {
            Err(error) if error.kind() != io::ErrorKind::NotFound => Err(error.into()),
            _ => Ok(()),
        }
    }
}

/// Opens the directory's index of this format, if it has one, and removes all other files.
fn open_stored(state: &AppState, directory: &Path) -> Result<Option<Index>> {
    fs::create_dir_all(directory)?;
    let mut names = Vec::new();
    for entry in fs::read_dir(directory)? {
        names.push(entry?.file_name().to_string_lossy().into_owned());
    }
    let prefix = format!("v{FORMAT}-");
    let is_index = |name: &&String| name.starts_with(&prefix) && name.ends_with(".sqlite");
    let kept = names.iter().find(is_index);
    for name in &names {
        if !kept.is_some_and(|kept| name.starts_with(kept)) {
            fs::remove_file(directory.join(name))?;
        }
    }
    kept.map_or(Ok(None), |name| {
        open_unless_damaged(state, &directory.join(name))
    })
}

fn open_unless_damaged(state: &AppState, path: &Path) -> Result<Option<Index>> {
    match Index::open(path) {
        Ok(index) => Ok(Some(index)),
        Err(error) if error.is_damage() => {
            tracing::warn!(error = %error_chain(&error), "the code index is damaged, and is built again");
            state.git.cache.count_damaged_file();
            fs::remove_file(path)?;
            Ok(None)
        }
        Err(error) => Err(error.into()),
    }
}
