//! The copy of the sources that cargo compiles.
//!
//! A file is written only if its content differs, so its modification time is that of its last real change.

use std::collections::BTreeSet;
use std::fs::{self, File, Permissions};
use std::io;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

use crate::files;

/// Makes `copy` hold exactly the files at or below `paths` in `checkout`.
pub(super) fn update(checkout: &Path, paths: &BTreeSet<PathBuf>, copy: &Path) -> io::Result<()> {
    let lock = File::create(copy.with_extension("lock"))?;
    lock.lock()?;
    let mut names = BTreeSet::new();
    for path in paths {
        names.extend(relative_files(checkout, path)?);
    }
    // Deletions come first, because a file may take the place of a directory.
    for name in relative_files(copy, Path::new(""))?.difference(&names) {
        fs::remove_file(copy.join(name))?;
        for directory in name.ancestors().skip(1) {
            if fs::remove_dir(copy.join(directory)).is_err() {
                break;
            }
        }
    }
    for name in names {
        let (content, destination) = (fs::read(checkout.join(&name))?, copy.join(&name));
        if !fs::read(&destination).is_ok_and(|present| present == content) {
            files::write(&destination, content)?;
            let mode = fs::metadata(checkout.join(&name))?.permissions().mode();
            fs::set_permissions(&destination, Permissions::from_mode(mode | 0o200))?;
        }
    }
    Ok(())
}

fn relative_files(root: &Path, path: &Path) -> io::Result<BTreeSet<PathBuf>> {
    let files = files::list(&root.join(path))?;
    let names = files.iter().flat_map(|file| file.strip_prefix(root));
    Ok(names.map(Path::to_owned).collect())
}
