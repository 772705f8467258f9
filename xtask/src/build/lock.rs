//! Gives the target directory to one checkout at a time. Commands of the same checkout share it.

use std::fs::{self, File, TryLockError};
use std::io;
use std::path::Path;

/// Waits until no command of another checkout holds `target`. It is held until the returned file is closed.
pub(super) fn acquire(target: &Path, checkout: &Path) -> io::Result<File> {
    let mut has_reported = false;
    loop {
        match try_acquire(target, checkout)? {
            Ok(lock) => return Ok(lock),
            Err(owner) if !std::mem::replace(&mut has_reported, true) => eprintln!(
                "dev: waiting for a command in {owner}; set CARGO_TARGET_DIR to build beside it"
            ),
            Err(_) => std::thread::sleep(std::time::Duration::from_millis(200)),
        }
    }
}

/// Returns the lock, or the path of the checkout that holds it.
pub(super) fn try_acquire(target: &Path, checkout: &Path) -> io::Result<Result<File, String>> {
    fs::create_dir_all(target)?;
    let lock = File::create(target.join("checkout.lock"))?;
    // The owner changes only under the exclusive lock.
    let owner_file = target.join("checkout");
    let checkout = checkout.as_os_str().as_encoded_bytes();
    match lock.try_lock() {
        Ok(()) => fs::write(&owner_file, checkout).and_then(|()| lock.unlock())?,
        Err(TryLockError::WouldBlock) => {}
        Err(TryLockError::Error(error)) => return Err(error),
    }
    lock.lock_shared()?;
    let owner = fs::read(&owner_file)?;
    Ok(match owner == checkout {
        true => Ok(lock),
        false => Err(String::from_utf8_lossy(&owner).into_owned()),
    })
}
