//! Providers. A provider's name is `NAMESPACE/TYPE`, and a version has one zip archive per platform.
//!
//! The checksums of a local version are signed with the key of the registry's owner. An upstream's
//! checksums, signature and keys are passed on unchanged, so clients verify its publisher's.

mod archive;
pub(super) mod mirror;
pub(super) mod registry;
pub(super) mod upstream;

use registry_protocol::{Error, Result};
use serde::{Deserialize, Serialize};

use super::{MAX_PART_BYTES, is_part};

/// The longest name of an operating system or architecture.
const MAX_PLATFORM_BYTES: usize = 24;

/// The metadata of a version.
#[derive(Default, Serialize, Deserialize)]
#[serde(default)]
struct Metadata {
    /// The plugin protocols that it speaks, if they are known.
    protocols: Vec<String>,
    /// Its address in an upstream.
    url: String,
}

#[derive(Clone, Copy, Serialize)]
struct Platform<'a> {
    os: &'a str,
    arch: &'a str,
}

impl<'a> Platform<'a> {
    fn new(os: &'a str, arch: &'a str) -> Option<Self> {
        let is_word = |text: &str| {
            (1..=MAX_PLATFORM_BYTES).contains(&text.len())
                && text
                    .bytes()
                    .all(|it| matches!(it, b'a'..=b'z' | b'0'..=b'9'))
        };
        (is_word(os) && is_word(arch)).then_some(Self { os, arch })
    }

    /// Reads the end of an archive's name.
    fn of_file(name: &'a str) -> Option<Self> {
        let (start, arch) = name.strip_suffix(".zip")?.rsplit_once('_')?;
        Self::new(start.rsplit_once('_')?.1, arch)
    }

    /// Returns the conventional name of the platform's archive.
    fn file_name(self, name: &str, version: &str) -> String {
        format!("{}_{version}_{}_{}.zip", program(name), self.os, self.arch)
    }
}

/// Returns the start of the name of a provider's executable.
fn program(name: &str) -> String {
    let provider_type = name.rsplit('/').next().unwrap_or_default();
    format!("terraform-provider-{}", provider_type.to_ascii_lowercase())
}

/// Checks the parts of a provider's name, and returns it in lower case as clients write it.
pub(super) fn name(namespace: &str, provider_type: &str) -> Result<String> {
    let name = format!("{namespace}/{provider_type}");
    match is_part(namespace)
        && is_part(provider_type)
        && !name.contains('_')
        && !name.contains("--")
    {
        true => Ok(name.to_ascii_lowercase()),
        false => Err(Error::invalid(format!(
            "the name {name:?} is invalid: use NAMESPACE/TYPE, each of up to {MAX_PART_BYTES} \
             letters and digits, with single hyphens between them"
        ))),
    }
}

/// Whether a package's name is a provider's, and not a module's.
pub(super) fn is_provider(name: &str) -> bool {
    name.matches('/').count() == 1
}
