//! The runner's files: its credentials and the directories of its jobs.

use std::fs::{self, DirBuilder, File, OpenOptions, TryLockError};
use std::io::Write;
use std::os::unix::fs::{DirBuilderExt, OpenOptionsExt};
use std::path::{Path, PathBuf};

use sha2::{Digest, Sha256};

use super::Error;
use super::client::Credentials;

/// The directory `runner` of a data directory, locked while this value lives.
pub(super) struct Directory {
    pub(super) path: PathBuf,
    _lock: File,
}

impl Directory {
    pub(super) fn open(data: &Path) -> Result<Self, Error> {
        DirBuilder::new()
            .recursive(true)
            .mode(0o700)
            .create(data.join("runner/jobs"))?;
        let path = data.join("runner").canonicalize()?;
        let lock = File::create(path.join("lock"))?;
        match lock.try_lock() {
            Ok(()) => Ok(Self { path, _lock: lock }),
            Err(TryLockError::WouldBlock) => Err(Error::Config(format!(
                "another runner uses {}; give each its own --data",
                data.display()
            ))),
            Err(TryLockError::Error(error)) => Err(error.into()),
        }
    }

    /// Returns whether a process holds the lock.
    pub(super) fn is_in_use(data: &Path) -> bool {
        File::open(data.join("runner/lock"))
            .is_ok_and(|lock| matches!(lock.try_lock(), Err(TryLockError::WouldBlock)))
    }

    pub(super) fn credentials(&self) -> Option<Credentials> {
        serde_json::from_slice(&fs::read(self.path.join("credentials.json")).ok()?).ok()
    }

    pub(super) fn save_credentials(&self, credentials: &Credentials) -> std::io::Result<()> {
        let new = self.path.join("credentials.new");
        let mut file = OpenOptions::new()
            .write(true)
            .create(true)
            .truncate(true)
            .mode(0o600)
            .open(&new)?;
        file.write_all(&serde_json::to_vec(credentials)?)?;
        file.sync_all()?;
        fs::rename(new, self.path.join("credentials.json"))
    }

    /// Returns the start of the names of this runner's jobs, which also name their containers.
    pub(super) fn job_prefix(&self) -> String {
        let digest = Sha256::new().chain_update(super::host_name());
        let digest = digest
            .chain_update(self.path.as_os_str().as_encoded_bytes())
            .finalize();
        format!("devflow-{}-", hex::encode(&digest[..4]))
    }

    /// Returns the first directory for a job that is neither taken nor still being removed.
    pub(super) fn free_slot(&self, is_taken: impl Fn(&Path) -> bool) -> PathBuf {
        let mut slots = (1..u32::MAX).map(|slot| self.path.join("jobs").join(slot.to_string()));
        slots
            .find(|path| !is_taken(path) && !path.exists())
            .expect("a runner has fewer jobs")
    }

    pub(super) fn remove_jobs(&self) {
        for entry in fs::read_dir(self.path.join("jobs"))
            .into_iter()
            .flatten()
            .flatten()
        {
            if let Err(error) = fs::remove_dir_all(entry.path()) {
                tracing::warn!(%error, path = %entry.path().display(), "cannot remove an old job's directory");
            }
        }
    }
}
