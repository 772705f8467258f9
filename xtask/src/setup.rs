//! What a fresh machine needs before cargo can build: Debian packages and a
//! generated `.cargo/config.toml`.

use std::fs;
use std::path::Path;
use std::process::Command;

use crate::{cargo, rocksdb, sudo};

/// Debian packages and the file by which each is known to be there.
const PACKAGES: &[(&str, &str)] = &[
    ("git", "/usr/bin/git"),
    ("curl", "/usr/bin/curl"),
    // The sandbox of `serve --runner`.
    ("bubblewrap", "/usr/bin/bwrap"),
    // For the tests of SSH.
    ("openssh-client", "/usr/bin/ssh"),
    // For the tests of LFS.
    ("git-lfs", "/usr/bin/git-lfs"),
    // For the tests of signatures.
    ("gpg", "/usr/bin/gpg"),
    ("gpg-agent", "/usr/bin/gpg-agent"),
    // For the tests in network namespaces.
    ("iproute2", "/bin/ip"),
    ("g++", "/usr/bin/g++"),
    // Finds the library dependencies of the Debian package.
    ("dpkg-dev", "/usr/bin/dpkg-shlibdeps"),
    // The bindings of RocksDB are generated from its header.
    ("libclang-dev", "/usr/share/doc/libclang-dev"),
    ("librocksdb-dev", "/usr/include/rocksdb/c.h"),
];

/// The packages without which nothing can be built.
const REQUIRED: [&str; 2] = ["g++", "libclang-dev"];

/// Debian's PgBouncer, and the copy of it that the tests of `platform/postgres` also accept.
const PGBOUNCER: [&str; 2] = ["/usr/sbin/pgbouncer", "/usr/local/lib/devflow/pgbouncer"];

/// With a pseudo-terminal, dpkg would stop a background job.
const APT_OPTIONS: &str = "-y -qq --no-install-recommends -o Dpkg::Use-Pty=0";

/// Turns off statistics that nothing reads, for which SQLite takes one global lock in each allocation, and the
/// page cache that all connections share, for which it takes one on each page.
const SQLITE_FLAGS: &str = "-DSQLITE_DEFAULT_MEMSTATUS=0 -USQLITE_ENABLE_MEMORY_MANAGEMENT";

const MARK: &str = "# Written by `./dev setup`; delete it to have it written again.";

/// Installs packages where apt is, says what to install elsewhere, and writes
/// cargo's configuration.
pub(crate) fn for_building() -> Result<(), String> {
    available_packages(PACKAGES)?;
    crates()?;
    cargo_configuration()
}

/// Downloads the missing crates, so that the commands that follow can use `--frozen`.
pub(crate) fn crates() -> Result<(), String> {
    cargo::run(&["fetch", "--locked"])
}

/// Does what [`for_building`] does, and installs the programs that only tests use.
pub(crate) fn for_testing() -> Result<(), String> {
    let mut wanted = PACKAGES.to_vec();
    wanted.push(("shellcheck", "/usr/bin/shellcheck"));
    wanted.push(("postgresql", "/usr/bin/pg_ctlcluster"));
    // For the tests of released data.
    wanted.extend([("gpgv", "/usr/bin/gpgv"), ("xz-utils", "/usr/bin/xz")]);
    wanted.push(("zip", "/usr/bin/zip"));
    // The SMTP server of the mail tests.
    wanted.push((
        "python3-aiosmtpd",
        "/usr/lib/python3/dist-packages/aiosmtpd",
    ));
    // Go builds porcupine, the linearizability checker; skopeo is a registry client; npm installs the script linters.
    for (program, package, file) in [
        ("go", "golang-go", "/usr/bin/go"),
        ("skopeo", "skopeo", "/usr/bin/skopeo"),
        ("npm", "npm", "/usr/bin/npm"),
    ] {
        if Command::new(program).arg("help").output().is_err() {
            wanted.push((package, file));
        }
    }
    available_packages(&wanted)?;
    if let Err(error) = pgbouncer() {
        eprintln!("dev: continuing without PgBouncer, whose tests are skipped: {error}");
    }
    crates()?;
    cargo_configuration()
}

/// Copies the program out of Debian's package, whose installation would start a service.
fn pgbouncer() -> Result<(), String> {
    let exists = |path: &str| Path::new(path).exists();
    if PGBOUNCER.into_iter().any(exists) || !exists("/usr/bin/apt-get") {
        return Ok(());
    }
    println!("dev: installing PgBouncer");
    sudo::run(&format!(
        r#"work=$(mktemp -d); trap 'rm -rf "$work"' EXIT; cd "$work"
        apt-get update -qq; apt-get download -qq pgbouncer; dpkg-deb -x ./*.deb .
        apt-get satisfy {APT_OPTIONS} "$(dpkg-deb -f ./*.deb Depends)"
        install -D usr/sbin/pgbouncer {}"#,
        PGBOUNCER[1]
    ))
}

/// Like [`packages`], but only warns unless a [required](REQUIRED) one stays missing.
fn available_packages(wanted: &[(&str, &str)]) -> Result<(), String> {
    let Err(error) = packages(wanted) else {
        return Ok(());
    };
    if wanted
        .iter()
        .any(|(name, file)| REQUIRED.contains(name) && !Path::new(file).exists())
    {
        return Err(error);
    }
    eprintln!("dev: {error}\ndev: continuing, but tests that need these packages cannot pass");
    Ok(())
}

/// Installs the Debian packages whose files are missing.
pub(crate) fn packages(wanted: &[(&str, &str)]) -> Result<(), String> {
    let missing: Vec<&str> = wanted
        .iter()
        .filter(|(_, file)| !Path::new(file).exists())
        .map(|(package, _)| *package)
        .collect();
    if missing.is_empty() {
        return Ok(());
    }
    if !Path::new("/usr/bin/apt-get").exists() {
        // Elsewhere git, a C++ compiler and libclang suffice: RocksDB is then built from source.
        eprintln!(
            "dev: this is not Debian: make sure that git, curl, a C++ compiler and libclang are \
             installed. RocksDB will be built from source, which takes long."
        );
        return Ok(());
    }
    let names = missing.join(" ");
    println!("dev: installing {names}");
    sudo::run(&format!(
        "apt-get update -qq; apt-get install {APT_OPTIONS} {names}"
    ))
    .map_err(|error| format!("{error}: run `apt-get install {names}` as root"))
}

/// Installs the npm packages unless they match the lock file. `npm ci` first deletes them, also under a running test.
pub(crate) fn node_packages() -> Result<(), String> {
    let files = "package-lock.json node_modules/.installed-lock.json";
    shell(&format!(
        "cmp --silent {files} || (npm ci --silent && cp {files})"
    ))
}

/// Runs a shell command, which must succeed.
pub(crate) fn shell(command: &str) -> Result<(), String> {
    println!("dev: {command}");
    match Command::new("sh").args(["-c", command]).status() {
        Ok(status) if status.success() => Ok(()),
        Ok(status) => Err(format!("`{command}` ended with {status}")),
        Err(error) => Err(format!("run sh: {error}")),
    }
}

fn cargo_configuration() -> Result<(), String> {
    let path = Path::new(".cargo/config.toml");
    let present = fs::read_to_string(path).unwrap_or_default();
    if !present.is_empty() && !present.starts_with(MARK) {
        return Ok(());
    }
    let target = std::env::var("CARGO_TARGET_DIR")
        .map_err(|_| "CARGO_TARGET_DIR is not set: run this through ./dev".to_owned())?;
    let mut wanted = format!("{MARK}\n\n[env]\nLIBSQLITE3_FLAGS = {SQLITE_FLAGS:?}\n");
    match rocksdb::link_directory(Path::new(&target))? {
        Some(directory) => {
            let directory = directory.display();
            wanted += &format!("ROCKSDB_LIB_DIR = {directory:?}\nSNAPPY_LIB_DIR = {directory:?}\n");
        }
        None => eprintln!(
            "dev: no usable RocksDB is installed: the bundled one is compiled, which takes long"
        ),
    }
    if let Some(linker) = fast_linker() {
        let flags = format!("rustflags = [\"-Clink-arg=-fuse-ld={linker}\"]");
        wanted += &format!("\n[target.'cfg(target_os = \"linux\")']\n{flags}\n");
    }
    if present == wanted {
        return Ok(());
    }
    fs::create_dir_all(".cargo")
        .and_then(|()| fs::write(path, wanted))
        .map_err(|error| format!("write {}: {error}", path.display()))
}

/// Returns mold or lld if the C compiler can use one. On x86-64 Linux, Rust already links with its own lld.
fn fast_linker() -> Option<&'static str> {
    if cfg!(any(target_arch = "x86_64", not(target_os = "linux"))) {
        return None;
    }
    ["mold", "lld"].into_iter().find(|linker| {
        let mut cc = Command::new("cc");
        cc.args([&format!("-fuse-ld={linker}"), "-Wl,--version"]);
        cc.output().is_ok_and(|output| output.status.success())
    })
}
