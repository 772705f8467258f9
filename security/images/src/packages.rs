//! The files that describe installed packages.

use std::cell::Cell;
use std::hash::{DefaultHasher, Hasher};
use std::io::{self, Cursor, Read};

use scan_core::{TextFile, excerpt, is_vendored_path};
use serde::{Deserialize, Serialize};

use crate::layers::{ensure, spend};
use crate::limits::{BINARY_BYTES, METADATA_BYTES, PACKAGES, TEXT_BYTES, TEXT_CHARS};

/// A package in an image.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, utoipa::ToSchema)]
pub(crate) struct ImagePackage {
    /// `deb`, `apk`, `rpm`, or OSV's name of a language's ecosystem.
    pub(crate) ecosystem: String,
    pub(crate) name: String,
    pub(crate) version: String,
    /// The source package that a distribution built it from, otherwise its own name.
    pub(crate) source_name: String,
    pub(crate) source_version: String,
    /// The file that describes it.
    pub(crate) path: String,
    /// The licence that it states, if that was read.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub(crate) license: String,
}

/// The result of reading one file.
#[derive(Clone, Default, PartialEq, Eq)]
pub(crate) struct Contents {
    pub(crate) packages: Vec<ImagePackage>,
    /// The [`path_hash`] of each file that the distribution installed.
    pub(crate) owned: Vec<u64>,
    /// The `ID` and `VERSION_ID` of `os-release`.
    pub(crate) release: Option<[String; 2]>,
    /// The reason why the file could not be read.
    pub(crate) error: Option<String>,
}

/// Hashes a path without a leading slash. `/bin` and `/lib` are often links into `/usr`.
pub(crate) fn path_hash(path: &str) -> u64 {
    let mut hasher = DefaultHasher::new();
    hasher.write(
        path.trim_start_matches('/')
            .trim_start_matches("usr/")
            .as_bytes(),
    );
    hasher.finish()
}

/// Returns the rest of the first line that starts with `key`, or nothing.
fn field<'a>(text: &'a str, key: &str) -> &'a str {
    let value = text.lines().find_map(|line| line.strip_prefix(key));
    value.unwrap_or_default().trim().trim_matches(['"', '\''])
}

pub(crate) fn read_all(input: impl Read, limit: u64) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    input.take(limit + 1).read_to_end(&mut bytes)?;
    ensure(bytes.len() as u64 <= limit, "it is too large").map(|()| bytes)
}

/// A kind of file.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Kind {
    Release,
    Dpkg,
    DpkgList,
    Apk,
    Rpm,
    RpmLog,
    LegacyRpm,
    Npm,
    Python,
    Gem,
    Jar,
    Lockfile,
    Program,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct NpmManifest {
    name: String,
    version: String,
    license: serde_json::Value,
}

impl Kind {
    /// Classifies a file by its path and mode.
    pub(crate) fn of(path: &str, is_program: bool) -> Option<Self> {
        let (directory, name) = path.rsplit_once('/').unwrap_or(("", path));
        let extension = name.rsplit_once('.').map_or("", |(_, end)| end);
        let mut parents = directory.rsplit('/');
        let [parent, second, third] = [(); 3].map(|()| parents.next().unwrap_or_default());
        let is_module =
            second == "node_modules" || second.starts_with('@') && third == "node_modules";
        Some(match (directory, name) {
            ("etc" | "usr/lib", "os-release") => Self::Release,
            ("var/lib/dpkg", "status") | ("var/lib/dpkg/status.d", _) => Self::Dpkg,
            ("var/lib/dpkg/info", _) if extension == "list" => Self::DpkgList,
            ("lib/apk/db" | "usr/lib/apk/db", "installed") => Self::Apk,
            ("var/lib/rpm" | "usr/lib/sysimage/rpm", _) => match name {
                "rpmdb.sqlite" => Self::Rpm,
                "rpmdb.sqlite-wal" => Self::RpmLog,
                "Packages" | "Packages.db" => Self::LegacyRpm,
                _ => return None,
            },
            (_, "package.json") if is_module => Self::Npm,
            (_, "METADATA") if parent.ends_with(".dist-info") => Self::Python,
            (_, "PKG-INFO") if parent.ends_with(".egg-info") || parent == "EGG-INFO" => {
                Self::Python
            }
            _ if extension == "egg-info" => Self::Python,
            _ if extension == "gemspec" && [parent, second].contains(&"specifications") => {
                Self::Gem
            }
            _ if is_jar(name) => Self::Jar,
            _ if scan_dependencies::is_lockfile(path) && !is_library(path) => Self::Lockfile,
            _ => return is_program.then_some(Self::Program),
        })
    }

    /// Reads a file of this kind.
    pub(crate) fn read(
        self,
        path: &str,
        mut input: impl Read,
        unpacked: &Cell<u64>,
    ) -> io::Result<Contents> {
        let mut contents = Contents::default();
        match self {
            Self::Program => contents.read_go(input)?,
            Self::Rpm => crate::rpm::read(read_all(input, BINARY_BYTES)?, &mut contents)?,
            Self::RpmLog => ensure(
                input.read(&mut [0])? == 0,
                "rpm's write-ahead log is not supported",
            )?,
            Self::LegacyRpm => {
                ensure(false, "rpm's Berkeley DB and ndb formats are not supported")?
            }
            Self::Jar => contents.read_jar(read_all(input, BINARY_BYTES)?, unpacked, false)?,
            _ => {
                let mut bytes = read_all(input, TEXT_BYTES)?;
                // RubyGems separates the names of a gem's extensions with NUL.
                bytes.retain(|byte| *byte != 0 || self != Self::Gem);
                let file = TextFile::decode(path, &bytes);
                contents.read_text(self, &file.map_err(|it| io::Error::other(it.reason))?)?;
            }
        }
        Ok(contents)
    }
}

fn is_jar(name: &str) -> bool {
    [".jar", ".war", ".ear"]
        .iter()
        .any(|end| name.ends_with(end))
}

/// Returns whether a file is part of a library, whose lockfile says nothing about the image.
fn is_library(path: &str) -> bool {
    let stores = [
        "/gems/",
        "/dist-packages/",
        "/pkg/mod/",
        "cargo/",
        "/rustlib/",
        "/go/src/",
        "/lib/python",
        "/doc/",
    ];
    is_vendored_path(path) || stores.iter().any(|part| path.contains(part))
}

impl Contents {
    pub(crate) fn unreadable(error: &io::Error) -> Self {
        let error = Some(excerpt(&error.to_string(), TEXT_CHARS));
        Self {
            error,
            ..Self::default()
        }
    }

    /// Estimates its memory.
    pub(crate) fn weight(&self) -> usize {
        let size = |it: &ImagePackage| {
            256 + it.license.len() + 2 * (it.name.len() + it.source_name.len() + it.version.len())
        };
        512 + 8 * self.owned.len() + self.packages.iter().map(size).sum::<usize>()
    }

    /// Adds a package, unless it lacks a name or a version. The parts of `source` may be empty.
    pub(crate) fn add(
        &mut self,
        ecosystem: &str,
        [name, version]: [&str; 2],
        source: [&str; 2],
    ) -> io::Result<()> {
        let or = |text: &str, other: &str| {
            excerpt(if text.is_empty() { other } else { text }, TEXT_CHARS)
        };
        if !name.is_empty() && !version.is_empty() {
            self.packages.push(ImagePackage {
                ecosystem: ecosystem.to_owned(),
                name: or(name, ""),
                version: or(version, ""),
                source_name: or(source[0], name),
                source_version: or(source[1], version),
                path: String::new(),
                license: String::new(),
            });
        }
        ensure(self.packages.len() <= PACKAGES, "it has too many packages")
    }

    /// Sets the licence of the package that was just added under a name.
    pub(crate) fn set_license(&mut self, name: &str, license: &str) {
        if let Some(package) = self.packages.last_mut().filter(|it| it.name == name) {
            package.license = excerpt(license, TEXT_CHARS);
        }
    }

    fn read_apk(&mut self, text: &str) -> io::Result<()> {
        for entry in text.split("\n\n") {
            self.add(
                "apk",
                ["P:", "V:"].map(|key| field(entry, key)),
                [field(entry, "o:"), ""],
            )?;
            self.set_license(field(entry, "P:"), field(entry, "L:"));
        }
        let mut directory = "";
        for line in text.lines() {
            match line.split_once(':') {
                Some(("F", name)) if name.len() <= TEXT_CHARS => directory = name,
                Some(("R", name)) => self.owned.push(path_hash(&format!("{directory}/{name}"))),
                _ => {}
            }
        }
        Ok(())
    }

    fn read_text(&mut self, kind: Kind, file: &TextFile) -> io::Result<()> {
        let text = file.text();
        match kind {
            Kind::Release => {
                self.release =
                    Some(["ID=", "VERSION_ID="].map(|key| excerpt(field(text, key), 40)));
            }
            Kind::DpkgList => self.owned.extend(text.lines().map(path_hash)),
            Kind::Dpkg => {
                for entry in text.split("\n\n") {
                    let state = field(entry, "Status:").rsplit(' ').next();
                    let source = field(entry, "Source:").trim_end_matches(')');
                    let source = source.split_once(" (").unwrap_or((source, ""));
                    if !matches!(state, Some("not-installed" | "config-files")) {
                        self.add(
                            "deb",
                            ["Package:", "Version:"].map(|key| field(entry, key)),
                            source.into(),
                        )?;
                    }
                }
            }
            Kind::Apk => self.read_apk(text)?,
            Kind::Npm => {
                let NpmManifest {
                    name,
                    version,
                    license,
                } = serde_json::from_str(text).unwrap_or_default();
                self.add("npm", [&name, &version], [""; 2])?;
                self.set_license(&name, license.as_str().unwrap_or_default());
            }
            Kind::Python => {
                self.add(
                    "PyPI",
                    ["Name:", "Version:"].map(|key| field(text, key)),
                    [""; 2],
                )?;
                let keys = [
                    "License-Expression:",
                    "Classifier: License :: OSI Approved ::",
                    "License:",
                ];
                let stated = keys
                    .map(|key| field(text, key))
                    .into_iter()
                    .find(|it| !it.is_empty());
                self.set_license(field(text, "Name:"), stated.unwrap_or_default());
            }
            Kind::Gem => {
                let mut words = field(text, "# stub:").split(' ');
                self.add(
                    "RubyGems",
                    [(); 2].map(|()| words.next().unwrap_or_default()),
                    [""; 2],
                )?;
            }
            _ => {
                let pinned = scan_dependencies::parse_lockfile(file);
                for it in pinned.map_err(|it| io::Error::other(it.reason))? {
                    self.add(&it.ecosystem, [&it.name, &it.version], [""; 2])?;
                }
            }
        }
        Ok(())
    }

    /// Reads the Maven coordinates in an archive, and in the archives directly within it.
    fn read_jar(
        &mut self,
        bytes: Vec<u8>,
        unpacked: &Cell<u64>,
        is_nested: bool,
    ) -> io::Result<()> {
        let mut archive = match zip::ZipArchive::new(Cursor::new(bytes)) {
            Err(_) if is_nested => return Ok(()),
            archive => archive?,
        };
        for index in 0..archive.len() {
            let name =
                String::from_utf8_lossy(archive.by_index_raw(index)?.name_raw()).into_owned();
            let is_pom = name.starts_with("META-INF/maven/") && name.ends_with("/pom.properties");
            if !is_pom && (is_nested || !is_jar(&name)) {
                continue;
            }
            let limit = if is_pom { METADATA_BYTES } else { BINARY_BYTES };
            // An entry that cannot be read may have been unpacked up to the limit.
            let bytes = read_all(archive.by_index(index)?, limit);
            spend(unpacked, bytes.as_ref().map_or(limit as usize, Vec::len))?;
            let bytes = bytes?;
            if is_pom {
                let text = String::from_utf8_lossy(&bytes);
                let name = ["groupId=", "artifactId="]
                    .map(|key| field(&text, key))
                    .join(":");
                self.add("Maven", [&name, field(&text, "version=")], [""; 2])?;
            } else {
                self.read_jar(bytes, unpacked, true)?;
            }
        }
        Ok(())
    }

    /// Reads the modules of an ELF program that Go 1.18 or later built. Their header is aligned to 16 bytes.
    fn read_go(&mut self, mut input: impl Read) -> io::Result<()> {
        let mut block = Vec::new();
        input.by_ref().take(16).read_to_end(&mut block)?;
        let is_elf = block.starts_with(b"\x7fELF");
        let is_header = |it: &[u8; 16]| {
            it[0] == 0xff && it[1..14] == *b" Go buildinf:" && matches!(it[14..], [4 | 8, 2 | 3])
        };
        let start = loop {
            block.clear();
            if !is_elf || input.by_ref().take(1 << 16).read_to_end(&mut block)? == 0 {
                return Ok(());
            } else if let Some(index) = block.as_chunks::<16>().0.iter().position(is_header) {
                break index * 16 + 32;
            }
        };
        input.take(METADATA_BYTES).read_to_end(&mut block)?;
        let mut rest = block.get(start..).unwrap_or_default();
        let [toolchain, modules] =
            [(); 2].map(|()| String::from_utf8_lossy(go_string(&mut rest).unwrap_or_default()));
        let toolchain = toolchain
            .strip_prefix("go")
            .and_then(|it| it.split([' ', '-']).next());
        self.add("Go", ["stdlib", toolchain.unwrap_or_default()], [""; 2])?;
        let mut lines = modules.lines().peekable();
        while let Some(line) = lines.next() {
            let is_replaced = lines.peek().is_some_and(|next| next.starts_with("=>"));
            if let ["mod" | "dep" | "=>", name, version, ..] = Vec::from_iter(line.split('\t'))[..]
                && let Some(version) = version.strip_prefix('v').filter(|_| !is_replaced)
            {
                self.add("Go", [name, version], [""; 2])?;
            }
        }
        Ok(())
    }
}

/// Takes a string that follows its length as a varint.
fn go_string<'a>(input: &mut &'a [u8]) -> Option<&'a [u8]> {
    let (length, rest) = input.split_at(input.iter().take(4).position(|byte| *byte < 0x80)? + 1);
    let length = (length.iter().rev()).fold(0, |sum, byte| sum << 7 | usize::from(byte & 0x7f));
    let (string, rest) = rest.split_at_checked(length)?;
    *input = rest;
    Some(string)
}
