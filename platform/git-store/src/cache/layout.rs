use std::fs;
use std::path::{Path, PathBuf};

use git_id::{HashKind, ObjectId};
use storage_node_api::RepositoryId;
use tempfile::TempDir;

use super::CacheError;

/// The paths in the cache directory.
#[derive(Clone, Debug)]
pub(crate) struct Layout {
    root: PathBuf,
}

/// A temporary directory for one push or maintenance run. It is deleted on drop.
#[derive(Debug)]
pub(crate) struct Quarantine(TempDir);

impl Quarantine {
    pub(crate) fn path(&self) -> &Path {
        self.0.path()
    }
}

impl Layout {
    pub(crate) fn new(root: PathBuf) -> Self {
        Self { root }
    }

    /// Creates the directories and removes the temporary files of an earlier process.
    pub(crate) fn prepare(&self) -> Result<(), CacheError> {
        for stale in [
            self.answers(),
            self.incoming(),
            self.quarantines(),
            self.evicted(),
        ] {
            if stale.exists() {
                fs::remove_dir_all(&stale).map_err(CacheError::io(&stale))?;
            }
            fs::create_dir_all(&stale).map_err(CacheError::io(&stale))?;
        }
        let repositories = self.repositories();
        fs::create_dir_all(&repositories).map_err(CacheError::io(&repositories))
    }

    pub(crate) fn lock_file(&self) -> PathBuf {
        self.root.join("lock")
    }

    pub(crate) fn repositories(&self) -> PathBuf {
        self.root.join("repositories")
    }

    fn quarantines(&self) -> PathBuf {
        self.root.join("quarantine")
    }

    /// Returns the directory of downloads that are not verified yet.
    pub(crate) fn incoming(&self) -> PathBuf {
        self.root.join("incoming")
    }

    /// Returns the directory of shared generated packs, which are unnamed files.
    pub(crate) fn answers(&self) -> PathBuf {
        self.root.join("answers")
    }

    /// Returns the directory of evicted repositories that await deletion.
    pub(crate) fn evicted(&self) -> PathBuf {
        self.root.join("evicted")
    }

    pub(crate) fn repository(&self, id: RepositoryId) -> PathBuf {
        self.repositories().join(id.to_string())
    }

    /// Returns a repository's `objects` directory.
    pub(crate) fn objects(&self, id: RepositoryId) -> PathBuf {
        self.repository(id).join("objects")
    }

    fn packs(&self, id: RepositoryId) -> PathBuf {
        self.objects(id).join("pack")
    }

    /// Returns the path of a pack's file with the given extension.
    pub(crate) fn file(&self, id: RepositoryId, checksum: &ObjectId, extension: &str) -> PathBuf {
        self.packs(id).join(format!("pack-{checksum}.{extension}"))
    }

    /// Creates the files and directories that git expects in a bare repository.
    pub(crate) fn init_repository(
        &self,
        id: RepositoryId,
        hash: HashKind,
    ) -> Result<(), CacheError> {
        let root = self.repository(id);
        let info = self.objects(id).join("info");
        for directory in [self.packs(id), info, root.join("refs")] {
            fs::create_dir_all(&directory).map_err(CacheError::io(&directory))?;
        }
        let config = match hash {
            HashKind::Sha1 => "[core]\n\trepositoryformatversion = 0\n\tbare = true\n",
            HashKind::Sha256 => {
                "[core]\n\trepositoryformatversion = 1\n\tbare = true\n\
                 [extensions]\n\tobjectformat = sha256\n"
            }
        };
        for (name, content) in [("HEAD", "ref: refs/heads/main\n"), ("config", config)] {
            let path = root.join(name);
            if !path.exists() {
                fs::write(&path, content).map_err(CacheError::io(&path))?;
            }
        }
        Ok(())
    }

    /// Creates a quarantine directory.
    pub(crate) fn quarantine(&self) -> Result<Quarantine, CacheError> {
        let parent = self.quarantines();
        let directory = tempfile::Builder::new().prefix("push-").tempdir_in(&parent);
        directory.map(Quarantine).map_err(CacheError::io(parent))
    }
}
