//! Checking the names in a bundle as publishing would.

use frontend_core::permission::Write;
use registry_core::{Authorized, PackageKey, VersionRecord};

use crate::error::{Result, invalid};
use crate::module::Lifecycle;
use crate::rules::Access;
use crate::selection::CONTAINER;

/// The longest name of an image with its owner.
const MAX_IMAGE_BYTES: usize = 255;

/// The longest tag of an image.
const MAX_TAG_BYTES: usize = 128;

impl Lifecycle {
    /// Checks the type and name of a package, and returns its address.
    pub(super) fn import_key(
        &self,
        access: &Access,
        package_type: &str,
        name: &str,
    ) -> Result<PackageKey> {
        self.checked_key(&access.owner().name, package_type, name)
    }

    /// Like [`import_key`](Self::import_key), for any owner.
    pub(crate) fn checked_key(
        &self,
        owner: &str,
        package_type: &str,
        name: &str,
    ) -> Result<PackageKey> {
        let package_type = self.package_type(package_type)?;
        let image = format!("{}/{name}", owner.to_ascii_lowercase());
        let name = match self.server.format(package_type) {
            Some(format) => format
                .canonical_name(name)
                .map_err(|error| invalid("name", error))?,
            None if image.len() <= MAX_IMAGE_BYTES && image.split('/').all(is_component) => {
                name.to_owned()
            }
            None => {
                return Err(invalid(
                    "name",
                    "with its owner, it is not the name of an image",
                ));
            }
        };
        Ok(PackageKey {
            owner: owner.to_owned(),
            package_type: package_type.to_owned(),
            name,
        })
    }

    pub(super) async fn open(
        &self,
        access: &Access,
        key: &PackageKey,
    ) -> Result<Authorized<Write>> {
        Ok(self.registry.open(access.viewer(), key.clone()).await?)
    }
}

/// Whether a text is one component of an image's name.
fn is_component(text: &str) -> bool {
    let is_plain = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit();
    let is_separator = |run: &str| [".", "_", "__"].contains(&run) || run.chars().all(|c| c == '-');
    text.starts_with(is_plain) && text.ends_with(is_plain) && text.split(is_plain).all(is_separator)
}

/// Checks that a record has the shape of its type, and that a name that is a digest is the right one.
pub(crate) fn check_record(package_type: &str, record: &VersionRecord) -> Result<()> {
    let names = record.files.iter().map(|file| &file.name);
    if (names.chain([&record.version])).any(|name| name.split(['/', '\\']).any(|part| part == ".."))
    {
        return Err(invalid(
            "version",
            "neither it nor a file name can contain the path segment ..",
        ));
    }
    let (is_valid, rule) = match (package_type == CONTAINER, &record.target) {
        (false, target) => (
            record.version_key.is_some() && target.is_none() && record.parts.is_empty(),
            "it needs a version_key, and only images have tags and parts",
        ),
        (true, Some(_)) => (
            record.version_key.is_none() && is_tag(&record.version),
            "a tag has up to 128 letters, digits, '_', '.' and '-'",
        ),
        (true, None) => (
            record.version_key.is_none() && has_right_digests(record),
            "an image and its layers must be named by the digests of their content",
        ),
    };
    is_valid
        .then_some(())
        .ok_or_else(|| invalid("version", rule))
}

fn is_tag(text: &str) -> bool {
    let is_allowed = |c: char| c.is_ascii_alphanumeric() || "_.-".contains(c);
    text.len() <= MAX_TAG_BYTES && !text.starts_with(['.', '-']) && text.chars().all(is_allowed)
}

fn has_right_digests(image: &VersionRecord) -> bool {
    const MANIFEST: &str = "manifest.json";
    let is_right = image.files.iter().all(|file| {
        let digest = match file.name.as_str() {
            MANIFEST => image.version.split_once(':'),
            layer => layer.split_once('_'),
        };
        match digest {
            Some(("sha256", hash)) => hash == file.sha256,
            Some(("sha512", hash)) => Some(hash) == file.sha512.as_deref(),
            _ => false,
        }
    });
    is_right && image.files.iter().any(|file| file.name == MANIFEST)
}
