//! The requests and indexes of four package types, as their clients send and read them.

use std::collections::BTreeMap;

use anyhow::Context;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use flate2::Compression;
use flate2::write::GzEncoder;
use serde_json::{Value, json};
use sha2::{Digest, Sha256, Sha512};

use crate::chaos::workload::Request;
use crate::harness::ADMINISTRATOR;

const BOUNDARY: &str = "boundary-of-the-chaos-run";

/// A package type.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Format {
    Npm,
    Pypi,
    Cargo,
    Maven,
}

pub(super) const FORMATS: [Format; 4] = [Format::Npm, Format::Pypi, Format::Cargo, Format::Maven];

/// The versions in an index, each with its file's checksum if the type lists one.
pub(super) type Index = BTreeMap<String, Option<String>>;

/// A package. Its name has only lower-case letters and digits, and at least four.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Package {
    pub(super) format: Format,
    pub(super) name: String,
}

impl Package {
    /// Returns a valid file of this version that contains `payload`.
    pub(super) fn pack(&self, version: &str, payload: &[u8]) -> anyhow::Result<Vec<u8>> {
        let name = &self.name;
        let root = format!("{name}-{version}");
        match self.format {
            Format::Npm => {
                let manifest = json!({"name": name, "version": version}).to_string();
                tarball("package", "package.json", &manifest, payload)
            }
            Format::Pypi => {
                let manifest = format!("Metadata-Version: 2.1\nName: {name}\nVersion: {version}\n");
                tarball(&root, "PKG-INFO", &manifest, payload)
            }
            Format::Cargo => {
                let manifest = format!("[package]\nname = \"{name}\"\nversion = \"{version}\"\n");
                tarball(&root, "Cargo.toml", &manifest, payload)
            }
            Format::Maven => Ok(format!(
                "<project><modelVersion>4.0.0</modelVersion><groupId>org.example</groupId>\
                 <artifactId>{name}</artifactId><version>{version}</version><!-- {} --></project>",
                STANDARD.encode(payload)
            )
            .into_bytes()),
        }
    }

    /// Returns the request that publishes a file.
    pub(super) fn publish(&self, version: &str, file: &[u8]) -> anyhow::Result<Request> {
        let name = &self.name;
        let bytes = "application/octet-stream".to_owned();
        let (method, path, content_type, body) = match self.format {
            Format::Npm => {
                let attachment = json!({"data": STANDARD.encode(file), "length": file.len()});
                let body = json!({
                    "name": name,
                    "dist-tags": {"latest": version},
                    "versions": {version: {"name": name, "version": version}},
                    "_attachments": {format!("{name}-{version}.tgz"): attachment},
                });
                let body = body.to_string().into_bytes();
                ("PUT", self.path(name), "application/json".to_owned(), body)
            }
            Format::Pypi => {
                let part = format!("--{BOUNDARY}\r\nContent-Disposition: form-data; name=");
                let head = format!(
                    "{part}\"name\"\r\n\r\n{name}\r\n{part}\"version\"\r\n\r\n{version}\r\n\
                     {part}\"content\"; filename=\"{name}-{version}.tar.gz\"\r\n\r\n"
                );
                let tail = format!("\r\n--{BOUNDARY}--\r\n");
                let body = [head.as_bytes(), file, tail.as_bytes()].concat();
                let form = format!("multipart/form-data; boundary={BOUNDARY}");
                ("POST", self.path("legacy/"), form, body)
            }
            Format::Cargo => {
                let announced = json!({"name": name, "vers": version}).to_string();
                let mut body = Vec::new();
                for part in [announced.as_bytes(), file] {
                    body.extend(u32::try_from(part.len())?.to_le_bytes());
                    body.extend(part);
                }
                ("PUT", self.path("api/v1/crates/new"), bytes, body)
            }
            Format::Maven => ("PUT", self.file_path(version), bytes, file.to_vec()),
        };
        Ok(Request {
            method,
            path,
            headers: vec![format!("Content-Type: {content_type}")],
            body,
            reads: false,
        })
    }

    pub(super) fn file_path(&self, version: &str) -> String {
        let name = &self.name;
        self.path(&match self.format {
            Format::Npm => format!("{name}/-/{name}-{version}.tgz"),
            Format::Pypi => format!("files/{name}/{version}/{name}-{version}.tar.gz"),
            Format::Cargo => format!("api/v1/crates/{name}/{version}/download"),
            Format::Maven => format!("org/example/{name}/{version}/{name}-{version}.pom"),
        })
    }

    pub(super) fn index_path(&self) -> String {
        let name = &self.name;
        self.path(&match self.format {
            Format::Npm => name.clone(),
            Format::Pypi => format!("pypi/{name}/json"),
            Format::Cargo => format!("{}/{}/{name}", &name[..2], &name[2..4]),
            Format::Maven => format!("org/example/{name}/maven-metadata.xml"),
        })
    }

    pub(super) fn parse_index(&self, text: &str) -> anyhow::Result<Index> {
        let string = |value: &Value| Some(value.as_str().unwrap_or_default().to_owned());
        let from_map = |field: &str, pointer: &str| {
            let index: Value = serde_json::from_str(text)?;
            let versions = index[field].as_object().context("no versions")?;
            let entry = |(version, it): (&String, &Value)| {
                let checksum = it.pointer(pointer).unwrap_or(&Value::Null);
                (version.clone(), string(checksum))
            };
            Ok(versions.iter().map(entry).collect())
        };
        match self.format {
            Format::Npm => from_map("versions", "/dist/integrity"),
            Format::Pypi => from_map("releases", "/0/digests/sha256"),
            Format::Cargo => (text.lines())
                .map(|line| {
                    let entry: Value = serde_json::from_str(line)?;
                    let version = entry["vers"].as_str().context("no version")?;
                    Ok((version.to_owned(), string(&entry["cksum"])))
                })
                .collect(),
            Format::Maven => (text.split("<version>").skip(1))
                .map(|rest| Ok((rest.split_once('<').context("no end")?.0.to_owned(), None)))
                .collect(),
        }
    }

    /// Returns a file's checksum as the type's index writes it.
    pub(super) fn checksum(&self, file: &[u8]) -> String {
        match self.format {
            Format::Npm => format!("sha512-{}", STANDARD.encode(Sha512::digest(file))),
            _ => hex::encode(Sha256::digest(file)),
        }
    }

    fn path(&self, rest: &str) -> String {
        let format = format!("{:?}", self.format).to_lowercase();
        format!("/api/packages/{ADMINISTRATOR}/{format}/{rest}")
    }
}

fn tarball(root: &str, name: &str, manifest: &str, payload: &[u8]) -> anyhow::Result<Vec<u8>> {
    let mut archive = tar::Builder::new(GzEncoder::new(Vec::new(), Compression::none()));
    for (name, content) in [(name, manifest.as_bytes()), ("payload", payload)] {
        let mut header = tar::Header::new_gnu();
        header.set_size(content.len() as u64);
        header.set_mode(0o644);
        archive.append_data(&mut header, format!("{root}/{name}"), content)?;
    }
    Ok(archive.into_inner()?.finish()?)
}
