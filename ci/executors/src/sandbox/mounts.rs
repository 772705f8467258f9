//! Decides what a sandbox sees of the host's files.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

use crate::toolchains;

/// The host's programs and settings, and the files from which programs learn their CPUs and memory.
const SYSTEM: [&str; 11] = [
    "/bin",
    "/etc",
    "/lib",
    "/lib32",
    "/lib64",
    "/nix/store",
    "/opt",
    "/sbin",
    "/usr",
    "/sys/devices/system/cpu",
    "/sys/fs/cgroup",
];

/// Directories that stay out of a sandbox even if `PATH` names them.
const PRIVATE: [&str; 6] = ["/dev", "/home", "/proc", "/run", "/tmp", "/var/lib"];

/// Returns bubblewrap's arguments for the files of a job, whose `control` directory holds `tmp`.
pub(super) fn arguments(
    job: &Path,
    control: &Path,
    hidden: &[PathBuf],
    env: &[(String, String)],
) -> Vec<OsString> {
    let homes = [
        std::env::home_dir(),
        toolchains::variable(env, "HOME").map(PathBuf::from),
    ];
    let homes = Vec::from_iter(homes.into_iter().flatten());
    let mut secret = [hidden, &homes].concat();
    secret.extend(job.parent().map(Path::to_owned));
    secret.extend(PRIVATE.map(PathBuf::from));
    secret.extend(unreadable_by_others(Path::new("/etc")));
    let secret = Vec::from_iter(secret.iter().filter_map(|it| it.canonicalize().ok()));

    // Each path inside the sandbox, with the real path that it shows.
    let mut visible: Vec<(PathBuf, PathBuf)> = Vec::new();
    let system = SYSTEM.map(PathBuf::from).into_iter();
    let resolver = Path::new("/etc/resolv.conf").canonicalize().ok();
    visible.extend(system.filter_map(|path| Some((path.clone(), path.canonicalize().ok()?))));
    for path in toolchains::paths(env, &homes).into_iter().chain(resolver) {
        let Ok(real) = path.canonicalize() else {
            continue;
        };
        let is_shown = visible.iter().any(|(shown, _)| path.starts_with(shown));
        let is_in_home = homes.iter().any(|home| path.starts_with(home));
        let holds_secret = secret.iter().any(|it| it.starts_with(&real));
        if path.is_absolute() && (!is_shown || is_in_home) && !holds_secret {
            visible.push((path, real));
        }
    }

    // The map's order mounts a directory before the paths below it.
    let mut mounts = BTreeMap::<PathBuf, Vec<OsString>>::new();
    let bind = |option: &str, source: &Path| vec![option.into(), source.into()];
    for (path, real) in &visible {
        mounts.insert(path.clone(), bind("--ro-bind", real));
        for secret in secret.iter().filter(|it| *it != real) {
            if let Ok(below) = secret.strip_prefix(real) {
                let cover = match secret.is_dir() {
                    true => vec!["--tmpfs".into()],
                    false => bind("--ro-bind", Path::new("/dev/null")),
                };
                mounts.insert(path.join(below), cover);
            }
        }
    }
    mounts.insert("/dev".into(), vec!["--dev".into()]);
    mounts.insert("/proc".into(), vec!["--proc".into()]);
    mounts.insert("/tmp".into(), bind("--bind", &control.join("tmp")));
    mounts.insert("/var/tmp".into(), bind("--bind", &control.join("tmp")));
    mounts.insert(job.into(), bind("--bind", job));
    mounts.insert(control.into(), bind("--ro-bind", control));
    let mounts = mounts.into_iter();
    Vec::from_iter(mounts.flat_map(|(path, option)| option.into_iter().chain([path.into()])))
}

/// Returns the paths below `directory` that not every user may read, such as `/etc/shadow`.
fn unreadable_by_others(directory: &Path) -> Vec<PathBuf> {
    let mut paths = Vec::new();
    for entry in std::fs::read_dir(directory).into_iter().flatten().flatten() {
        match entry.metadata() {
            Ok(it) if it.permissions().mode() & 0o004 == 0 => paths.push(entry.path()),
            Ok(it) if it.is_dir() => paths.extend(unreadable_by_others(&entry.path())),
            _ => {}
        }
    }
    paths
}
