//! Splits a path below `/v2/` into the image name and the endpoint. A router cannot do this,
//! because names contain slashes.

use crate::digest::Digest;
use crate::error::{Code, OciError};
use crate::name::ImageName;

/// A resource of one image.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Endpoint<'a> {
    /// A manifest by tag or digest. The response to an invalid tag depends on the method.
    Manifest(&'a str),
    Blob(Digest),
    Uploads,
    Upload(&'a str),
    Tags,
    Referrers(Digest),
}

impl<'a> Endpoint<'a> {
    pub(crate) fn parse(path: &'a str) -> Result<(ImageName, Self), OciError> {
        let unknown = || {
            let error = Code::Unsupported.error("the registry has no such endpoint");
            error.with_status(http::StatusCode::NOT_FOUND)
        };
        let (rest, last) = path.rsplit_once('/').ok_or_else(unknown)?;
        let (name, kind) = rest.rsplit_once('/').ok_or_else(unknown)?;
        Ok(match (kind, last) {
            ("manifests", _) => (name.parse()?, Self::Manifest(last)),
            ("blobs", "uploads") => (name.parse()?, Self::Uploads),
            ("blobs", _) => (name.parse()?, Self::Blob(last.parse()?)),
            ("tags", "list") => (name.parse()?, Self::Tags),
            ("referrers", _) => (name.parse()?, Self::Referrers(last.parse()?)),
            ("uploads", _) => {
                let name = name.strip_suffix("/blobs").ok_or_else(unknown)?.parse()?;
                (
                    name,
                    if last.is_empty() {
                        Self::Uploads
                    } else {
                        Self::Upload(last)
                    },
                )
            }
            _ => return Err(unknown()),
        })
    }

    /// The `endpoint` label of the metrics.
    pub(crate) fn label(&self) -> &'static str {
        match self {
            Self::Manifest(_) => "manifest",
            Self::Blob(_) => "blob",
            Self::Uploads | Self::Upload(_) => "upload",
            Self::Tags => "tags",
            Self::Referrers(_) => "referrers",
        }
    }
}

#[cfg(test)]
mod tests {
    use super::Endpoint;

    #[test]
    fn names_may_contain_the_words_of_the_api() {
        let cases = [
            ("a/b/manifests/list", "a/b", Endpoint::Manifest("list")),
            (
                "a/blobs/uploads/manifests/v1",
                "a/blobs/uploads",
                Endpoint::Manifest("v1"),
            ),
            ("a/manifests/tags/list", "a/manifests", Endpoint::Tags),
            ("a/blobs/blobs/uploads/", "a/blobs", Endpoint::Uploads),
            ("a/b/blobs/uploads", "a/b", Endpoint::Uploads),
            ("a/b/c/blobs/uploads/1f", "a/b/c", Endpoint::Upload("1f")),
        ];
        for (path, name, endpoint) in cases {
            assert_eq!(
                Endpoint::parse(path).unwrap(),
                (name.parse().unwrap(), endpoint)
            );
        }
        for path in ["", "a/b", "a/b/uploads/1", "a/b/tags/all", "a/b/blobs/1"] {
            assert!(Endpoint::parse(path).is_err(), "{path}");
        }
    }
}
