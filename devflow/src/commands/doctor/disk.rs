//! Checks the data directory's free space, permissions and sync latency.

use std::io::{self, Write};
use std::os::unix::fs::MetadataExt;
use std::path::Path;
use std::time::Duration;

use domain::quotas::format_size;
use walkdir::WalkDir;
use walkdir::os::unix::MetadataExt as _;

use super::report::{Check, Report};
use super::{Role, Subject};

/// The share of free space or inodes below which there is a warning.
const LOW_PERCENT: u64 = 15;

/// The median sync latency from which there is a warning, and the number of syncs.
const SLOW_SYNC: Duration = Duration::from_millis(50);
const SYNCS: usize = 7;

/// The directories with data that only the server's user should read.
const PRIVATE: [&str; 5] = ["cache", "metadata", "raft", "state", "volumes"];

pub(super) fn check(subject: &Subject, report: &mut Report) {
    let data = &subject.config.data;
    let fix =
        "check that the file system is mounted and writable, and run this as the server's user";
    if let Err(error) = check_space(subject, report) {
        report.fail(Check::Space, error, fix);
    }
    if let Err(error) = check_permissions(data, report) {
        report.fail(Check::Permissions, error, fix);
    }
    let describe = |took: Duration| {
        let milliseconds = took.as_secs_f64() * 1000.0;
        format!("a synced write takes {milliseconds:.1} ms")
    };
    match measure_sync(subject) {
        Ok(took) if took < SLOW_SYNC => report.pass(Check::Sync, describe(took)),
        Ok(took) => {
            let fix = "move the directory to a local SSD, or stop other work on this disk";
            report.warn(Check::Sync, describe(took), fix);
        }
        Err(error) => {
            let message = format!("cannot write to {}: {error}", data.display());
            report.fail(Check::Sync, message, fix);
        }
    }
}

fn check_space(subject: &Subject, report: &mut Report) -> io::Result<()> {
    let disk = rustix::fs::statvfs(&subject.config.data)?;
    let [size, free] = [disk.f_blocks, disk.f_bavail].map(|blocks| blocks * disk.f_frsize);
    let message = format!("{} of {} are free", format_size(free), format_size(size));
    let reserve = subject.config.node.reserve_bytes;
    let fix = match subject.role {
        Role::Frontend => "enlarge the disk, or set frontend.disk_bytes",
        _ => "enlarge the disk, or see /-/admin/storage for the space that can be reclaimed",
    };
    if subject.role != Role::Frontend && free < reserve {
        let reserve = format_size(reserve);
        let message = format!("{message}; writes are refused below node.reserve_bytes, {reserve}");
        report.fail(Check::Space, message, fix);
    } else if free < size / 100 * LOW_PERCENT {
        report.warn(Check::Space, message, fix);
    } else {
        report.pass(Check::Space, message);
    }
    if disk.f_favail < disk.f_files / 100 * LOW_PERCENT {
        let message = format!("{} of {} inodes are free", disk.f_favail, disk.f_files);
        report.warn(Check::Space, message, "delete files, or enlarge the disk");
    }
    Ok(())
}

fn check_permissions(data: &Path, report: &mut Report) -> io::Result<()> {
    // The directory itself may be root's, as a mount point with group access is.
    let marks = [data.join("format"), data.join("identity"), data.to_owned()];
    let owner = marks.iter().find_map(|path| path.metadata().ok());
    let owner = owner.ok_or(io::ErrorKind::NotFound)?.uid();
    let entries = WalkDir::new(data).min_depth(1).max_depth(2).into_iter();
    for entry in entries.filter_entry(|entry| entry.file_name() != "lost+found") {
        let found = entry.and_then(|entry| Ok((entry.metadata()?.uid(), entry)));
        let (user, entry) = match found.map_err(io::Error::from) {
            // A running server removes files.
            Err(error) if error.kind() == io::ErrorKind::NotFound => continue,
            found => found?,
        };
        if user != owner && owner != 0 && !entry.path_is_symlink() {
            let path = entry.path().display();
            let message = format!("{path} belongs to user {user}, but the server's is {owner}");
            let fix = format!("run `chown -R {owner} {}`", data.display());
            report.fail(Check::Permissions, message, &fix);
            return Ok(());
        }
    }
    let is_open = |path: &Path| path.metadata().is_ok_and(|it| it.mode() & 0o007 != 0);
    let mut private = PRIVATE.iter().map(|name| data.join(name));
    match private.find(|path| is_open(data) && is_open(path)) {
        Some(path) => {
            let message = format!("every user of this machine can access {}", path.display());
            let fix = format!("run `chmod -R o= {}`", data.display());
            report.warn(Check::Permissions, message, &fix);
        }
        None => report.pass(
            Check::Permissions,
            format!("the files belong to user {owner}"),
        ),
    }
    Ok(())
}

/// Returns the median time to append and sync a block, in a file that has no name.
fn measure_sync(subject: &Subject) -> io::Result<Duration> {
    let mut file = tempfile::tempfile_in(&subject.config.data)?;
    let (clock, mut times) = (&subject.runtime.clock, [Duration::ZERO; SYNCS]);
    for took in &mut times {
        let started = clock.monotonic();
        file.write_all(&[1; 4096])?;
        file.sync_data()?;
        *took = clock.monotonic().saturating_sub(started);
    }
    times.sort();
    Ok(times[SYNCS / 2])
}
