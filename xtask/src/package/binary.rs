//! Builds a binary that needs only the C library: RocksDB, its compression libraries and libstdc++ are linked in.

use std::path::{Path, PathBuf};
use std::process::Command;

use super::execute;
use crate::build::{self, Cost};
use crate::{cargo, rocksdb};

/// The choices that make a build slower.
#[derive(Clone, Copy, Default)]
pub(super) struct Options {
    pub(super) lto: bool,
    pub(super) bundled_rocksdb: bool,
}

/// A binary to pack.
pub(super) struct Binary {
    pub(super) path: PathBuf,
    /// The licences of the system's libraries that it may contain.
    pub(super) notices: String,
}

impl Binary {
    /// Describes a binary that was built on this machine.
    pub(super) fn at(path: PathBuf) -> Self {
        let notices = rocksdb::static_notices().unwrap_or_default();
        Self { path, notices }
    }

    /// Builds a release with the system's static RocksDB, or else with the bundled one.
    pub(super) fn build(options: Options) -> Result<Self, String> {
        let mut target = cargo::target_directory()?;
        let system = rocksdb::static_link_directory(&target)?.filter(|_| !options.bundled_rocksdb);
        let mut cargo = build::command("rustc")?;
        cargo.args(["--release", "--package=devflow", "--bin=devflow", "--"]);
        if options.lto {
            println!("dev: link-time optimisation adds about one CPU hour");
            cargo.env("CARGO_PROFILE_RELEASE_LTO", "thin");
        }
        let notices = if let Some(directory) = system {
            // Only the last crate differs from the build of `./dev serve --release`.
            Cost::RELEASE.run(cargo.arg("-L").arg(directory))?;
            rocksdb::static_notices().unwrap_or_default()
        } else {
            target.push("package");
            // The empty CXXSTDLIB leaves out the shared libstdc++. The static one needs the libraries after it.
            cargo
                .arg("-Clink-args=-l:libstdc++.a -lm -lgcc_s -lc")
                .env("CARGO_TARGET_DIR", &target)
                .env("ROCKSDB_COMPILE", "1")
                .env("SNAPPY_COMPILE", "1")
                .env("CXXSTDLIB", "");
            Cost::BUNDLED_RELEASE.run(&mut cargo)?;
            String::new()
        };
        let path = target.join("release/devflow");
        check_libraries(&path)?;
        Ok(Self { path, notices })
    }
}

/// Fails if the binary needs a shared library that the machines it is installed on may lack.
fn check_libraries(binary: &Path) -> Result<(), String> {
    let dynamic = execute(Command::new("readelf").arg("--dynamic").arg(binary))?;
    match ["[librocksdb", "[libstdc++"]
        .iter()
        .find(|name| dynamic.contains(*name))
    {
        Some(name) => Err(format!(
            "{} was not linked statically: use --bundled-rocksdb",
            &name[1..]
        )),
        None => Ok(()),
    }
}
