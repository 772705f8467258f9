//! Decides what a sandbox sees of the host's files.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::io;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

use super::CONTROL;
use super::launch::Launch;
use super::overlays::Overlays;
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

/// The state of the package manager, which only a writable system has.
const PACKAGE_STATE: [&str; 2] = ["/var/cache/debconf", "/var/lib/dpkg"];

/// Bubblewrap's option for each path. The map's order mounts a directory before the paths below it.
type Mounts = BTreeMap<PathBuf, Vec<OsString>>;

/// A path of the host that the sandbox shows.
struct Visible {
    path: PathBuf,
    /// That path without links.
    real: PathBuf,
    /// Whether it gets an overlay in a writable system.
    is_writable: bool,
}

fn option(name: &str, source: &Path) -> Vec<OsString> {
    vec![name.into(), source.into()]
}

/// Returns bubblewrap's arguments for the files of a job. With `overlays`, its system is writable.
pub(super) fn arguments(
    launch: &Launch,
    mut overlays: Option<&mut Overlays>,
) -> io::Result<Vec<OsString>> {
    let Launch {
        job,
        control,
        hidden,
        env,
        ..
    } = launch;
    let homes = [
        std::env::home_dir(),
        toolchains::variable(env, "HOME").map(PathBuf::from),
    ];
    let homes = Vec::from_iter(homes.into_iter().flatten());
    let mut secrets = [&hidden[..], &homes].concat();
    secrets.extend(job.directory.parent().map(Path::to_owned));
    secrets.extend(PRIVATE.map(PathBuf::from));
    secrets.extend(unreadable_by_others(Path::new("/etc")));
    let secrets = Vec::from_iter(secrets.iter().filter_map(|it| it.canonicalize().ok()));

    let mut mounts = Mounts::new();
    if let Some(overlays) = &overlays {
        mounts.insert("/".into(), option("--bind", &overlays.create_root()?));
    }
    for entry in visible(launch, &homes, &secrets, overlays.is_some()) {
        show(&mut mounts, &entry, &secrets, overlays.as_deref_mut())?;
    }
    mounts.insert("/dev".into(), vec!["--dev".into()]);
    mounts.insert("/proc".into(), vec!["--proc".into()]);
    mounts.insert("/tmp".into(), option("--bind", &control.join("tmp")));
    mounts.insert("/var/tmp".into(), option("--bind", &control.join("tmp")));
    mounts.insert(CONTROL.into(), option("--ro-bind", control));
    for mount in &job.mounts {
        let source = match &mut overlays {
            Some(overlays) if !mount.layers.is_empty() => {
                overlays.add(&mount.source, &mount.layers)?
            }
            _ => mount.source.clone(),
        };
        mounts.insert(mount.target.clone(), option("--bind", &source));
        if let Ok(below) = control.strip_prefix(&mount.source) {
            mounts.insert(mount.target.join(below), option("--ro-bind", control));
        }
    }
    let mounts = mounts.into_iter();
    Ok(Vec::from_iter(mounts.flat_map(|(path, option)| {
        option.into_iter().chain([path.into()])
    })))
}

/// Lists the system's directories and the toolchains.
fn visible(
    launch: &Launch,
    homes: &[PathBuf],
    secrets: &[PathBuf],
    has_overlays: bool,
) -> Vec<Visible> {
    let mut visible = Vec::new();
    for name in SYSTEM
        .iter()
        .chain(PACKAGE_STATE.iter().filter(|_| has_overlays))
    {
        let path = PathBuf::from(name);
        let is_writable = !["/nix", "/opt", "/sys"]
            .iter()
            .any(|it| path.starts_with(it));
        if let Ok(real) = path.canonicalize() {
            visible.push(Visible {
                path,
                real,
                is_writable,
            });
        }
    }
    let resolver = Path::new("/etc/resolv.conf").canonicalize().ok();
    let rustup = toolchains::variable(&launch.env, "RUSTUP_HOME").map(Path::new);
    for path in toolchains::paths(&launch.env, homes)
        .into_iter()
        .chain(resolver)
        .chain(launch.readable.iter().cloned())
    {
        let Ok(real) = path.canonicalize() else {
            continue;
        };
        let is_shown = visible.iter().any(|it| path.starts_with(&it.path));
        let mut covers = homes
            .iter()
            .chain(launch.job.mounts.iter().map(|it| &it.target));
        let is_covered = covers.any(|it| path.starts_with(it));
        let holds_secret = secrets.iter().any(|it| it.starts_with(&real));
        let is_writable = has_overlays
            && real.is_dir()
            && (rustup == Some(&path) || path.starts_with(&launch.job.home));
        if path.is_absolute() && (!is_shown || is_covered || is_writable) && !holds_secret {
            visible.push(Visible {
                path,
                real,
                is_writable,
            });
        }
    }
    visible
}

/// Mounts a path of the host, and covers the secrets below it.
fn show(
    mounts: &mut Mounts,
    entry: &Visible,
    secrets: &[PathBuf],
    overlays: Option<&mut Overlays>,
) -> io::Result<()> {
    let Visible { path, real, .. } = entry;
    if path == Path::new("/opt") {
        // Its entries are mounted one by one, which leaves room for the tool cache.
        for child in std::fs::read_dir(real).into_iter().flatten().flatten() {
            let mount = match std::fs::read_link(child.path()) {
                Ok(target) => option("--symlink", &target),
                Err(_) => option("--ro-bind-try", &child.path()),
            };
            mounts.insert(path.join(child.file_name()), mount);
        }
    } else if let Some(overlays) = overlays.filter(|_| entry.is_writable) {
        let (mount, shows_secrets) = if path != real && real.parent() == Some(Path::new("/usr")) {
            (
                option("--symlink", real.strip_prefix("/").unwrap_or(real)),
                false,
            )
        } else {
            let (merged, shows_secrets) = overlays.add_system(real, secrets)?;
            (option("--bind", &merged), shows_secrets)
        };
        mounts.insert(path.clone(), mount);
        if !shows_secrets {
            return Ok(());
        }
    } else {
        mounts.insert(path.clone(), option("--ro-bind", real));
    }
    for secret in secrets.iter().filter(|it| *it != real) {
        if let Ok(below) = secret.strip_prefix(real) {
            let cover = match secret.is_dir() {
                true => vec!["--tmpfs".into()],
                false => option("--ro-bind", Path::new("/dev/null")),
            };
            mounts.insert(path.join(below), cover);
        }
    }
    Ok(())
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
