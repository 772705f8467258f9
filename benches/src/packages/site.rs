//! One owner's npm registry on DevFlow or Gitea, and generated packages for it.

use std::io::Read;
use std::ops::Range;
use std::path::Path;

use anyhow::{Context, Result, ensure};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use flate2::{Compression, write::GzEncoder};
use jepsen::harness::{ADMINISTRATOR, PASSWORD, Process, free_address};
use ring::digest::{SHA512, digest};
use serde_json::{Value, json};

use crate::git::http::{Connection, Request, Target};
use crate::web::{client, latency::fill};

/// The lines of a package's source file, which compress to about 4 KiB.
const SOURCE_LINES: usize = 50;

/// The versions that are published one at a time, since Gitea on SQLite has only one writer.
const SERIAL_PUBLISHES: usize = 20;

/// How long a proxy serves an index without asking the upstream.
pub(super) const MAX_AGE_SECONDS: u32 = 3600;

/// The headers with which npm asks for an abbreviated index.
pub(crate) const ABBREVIATED: &[(&str, &str)] = &[
    ("Accept", "application/vnd.npm.install-v1+json"),
    ("Accept-Encoding", "gzip"),
];

/// A version of a public package. The same arguments give the same bytes.
pub(crate) struct Package {
    /// The tarball's path below a registry.
    path: String,
    tarball: Vec<u8>,
    /// The body with which `npm publish --access public` sends it.
    publication: Value,
}

impl Package {
    /// Generates version `1.{minor}.0` of `package-{number}`, which depends on other such packages.
    pub(crate) fn new(number: usize, minor: usize, needs: Range<usize>) -> Result<Self> {
        let (name, version) = (&format!("package-{number}"), &format!("1.{minor}.0"));
        let needs = Value::from_iter(needs.map(|it| (format!("package-{it}"), "^1.0.0")));
        let mut manifest = json!({ "name": name, "version": version, "dependencies": needs });
        let line = |line| {
            let hash = digest(&SHA512, format!("{name} {version} {line}").as_bytes());
            format!("exports.value{line} = '{}'\n", hex::encode(hash))
        };
        let mut archive = tar::Builder::new(GzEncoder::new(Vec::new(), Compression::default()));
        for (path, text) in [
            ("package/package.json", manifest.to_string()),
            ("package/index.js", (0..SOURCE_LINES).map(line).collect()),
        ] {
            let mut header = tar::Header::new_ustar();
            header.set_entry_type(tar::EntryType::Regular);
            header.set_mode(0o644);
            header.set_size(text.len() as u64);
            archive.append_data(&mut header, path, text.as_bytes())?;
        }
        let (tarball, file) = (
            archive.into_inner()?.finish()?,
            format!("{name}-{version}.tgz"),
        );
        let hash = STANDARD.encode(digest(&SHA512, &tarball));
        manifest["dist"] = json!({ "integrity": format!("sha512-{hash}") });
        manifest["_npmVersion"] = json!("11.0.0");
        Ok(Self {
            path: format!("{name}/-/{version}/{file}"),
            publication: json!({
                "name": name, "access": "public", "dist-tags": { "latest": version },
                "versions": { version: manifest },
                "_attachments": { file: { "data": STANDARD.encode(&tarball) } },
            }),
            tarball,
        })
    }
}

pub(crate) struct Site {
    pub(crate) anonymous: Target,
    /// Sends the owner's token.
    pub(crate) owner: Target,
    /// The registry's path.
    pub(crate) path: String,
}

impl Site {
    pub(super) fn new(address: &str, user: &str, password: &str) -> Result<Self> {
        Ok(Self {
            anonymous: client::anonymous(address),
            owner: client::with_token(address, user, password)?,
            path: format!("/api/packages/{user}/npm"),
        })
    }

    /// Starts DevFlow with its default settings, except that an upstream may be on this machine.
    pub(crate) fn devflow(name: &str, directory: &Path) -> Result<(Process, Self)> {
        let data = format!("--data={}", directory.join(name).display());
        let address = free_address()?.to_string();
        let arguments = ["serve", &data, "--http", &address, "--ssh=127.0.0.1:0"];
        let variables = [("DEVFLOW_OUTBOUND__ALLOW", "127.0.0.1/32")];
        let process = Process::start_with(name, &arguments, &variables, 2, directory)?;
        let site = Self::new(&address, ADMINISTRATOR, PASSWORD)?;
        site.allow_public_publish(ADMINISTRATOR)?;
        Ok((process, site))
    }

    /// Makes DevFlow obey the `access` of a [`Package`].
    pub(crate) fn allow_public_publish(&self, owner: &str) -> Result<()> {
        let request = Request {
            method: "PATCH",
            path: &format!("/api/v1/packages/{owner}/-/settings"),
            headers: &[("Content-Type", "application/json")],
            body: br#"{"allow_public_publish": true}"#,
        };
        Connection::open(&self.owner)?.send(request, |_| Ok(()))
    }

    /// Creates a public remote of the administrator.
    pub(crate) fn add_remote(&self, name: &str, package_type: &str, url: &str) -> Result<()> {
        let remote = json!({
            "name": name, "type": package_type, "kind": "remote", "visibility": "public",
            "url": url, "max_age_seconds": MAX_AGE_SECONDS,
        });
        let route = format!("/registry/registries/{ADMINISTRATOR}");
        client::post(&mut Connection::open(&self.owner)?, &route, &remote).map(drop)
    }

    pub(crate) fn publish(&self, connection: &mut Connection, package: &Package) -> Result<()> {
        let (name, _) = package.path.split_once('/').context("no name")?;
        let request = Request {
            method: "PUT",
            path: &format!("{}/{name}", self.path),
            headers: &[("Content-Type", "application/json")],
            body: &serde_json::to_vec(&package.publication)?,
        };
        connection.send(request, |_| Ok(()))
    }

    /// Publishes versions of `package-0`, checks that its index has them, and returns the index's path.
    pub(super) fn publish_versions(&self, count: usize) -> Result<String> {
        let publish = |connection: &mut Connection, minor| {
            self.publish(connection, &Package::new(0, minor, 1..4)?)
        };
        let (serial, mut connection) =
            (count.min(SERIAL_PUBLISHES), Connection::open(&self.owner)?);
        (0..serial).try_for_each(|minor| publish(&mut connection, minor))?;
        fill(&self.owner, count - serial, |connection, at| {
            publish(connection, serial + at)
        })?;
        let path = format!("{}/package-0", self.path);
        let read = |body: &mut dyn Read| Ok(std::io::read_to_string(body)?);
        let index = Connection::open(&self.anonymous)?.send(Request::get(&path), read)?;
        let index: Value = serde_json::from_str(&index)?;
        let listed = index["versions"].as_object().map_or(0, |it| it.len());
        ensure!(listed == count, "the index has only {listed} versions");
        Ok(path)
    }

    /// Downloads a tarball and compares it with the published one.
    pub(crate) fn download(&self, connection: &mut Connection, package: &Package) -> Result<()> {
        let path = format!("{}/{}", self.path, package.path);
        connection.send(Request::get(&path), |body| {
            let mut bytes = Vec::with_capacity(package.tarball.len());
            body.read_to_end(&mut bytes)?;
            ensure!(bytes == package.tarball, "the content differs");
            Ok(())
        })
    }
}

/// Fetches a path with these headers and discards the body.
pub(crate) fn get(connection: &mut Connection, path: &str, headers: &[(&str, &str)]) -> Result<()> {
    let mut request = Request::get(path);
    request.headers = headers;
    connection.send(request, |_| Ok(()))
}
