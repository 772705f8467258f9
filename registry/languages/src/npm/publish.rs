//! The `PUT` of a packument, which publishes a version if it has attachments.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::io::Read;

use axum::response::Response;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use http::{StatusCode, header};
use registry_common::parse::to_metadata;
use registry_protocol::{
    Context, Error, Format, OrInvalid, Publication, PublishedFile, Result, Upload, VersionState,
    VisibilitySetting,
};
use serde::Deserialize;

use super::edit::{self, Edit};
use super::json::{self, Object};
use super::names::{check_tag, clean_version, file_name};
use super::{manifest, upstream};

/// The largest request. It has the tarball in Base64, and is parsed in memory.
const MAX_REQUEST_BYTES: u64 = 256 << 20;

/// The length at which the `deprecated` field of a `package.json` is cut.
const MAX_DEPRECATION_BYTES: usize = 1000;

/// The end of the user agent with which `devflow/registry-publish` asks for a private package. npm
/// itself can ask only for one that is not public.
const PRIVATE_ACCESS: &str = " access/private";

#[derive(Deserialize)]
struct Body<'a> {
    name: Option<String>,
    #[serde(rename = "_rev")]
    revision: Option<String>,
    access: Option<String>,
    #[serde(default, rename = "dist-tags")]
    tags: BTreeMap<String, String>,
    versions: Option<BTreeMap<String, Object>>,
    #[serde(default, borrow, rename = "_attachments")]
    attachments: BTreeMap<String, Attachment<'a>>,
}

#[derive(Deserialize)]
struct Attachment<'a> {
    #[serde(borrow)]
    data: Cow<'a, str>,
    length: Option<u64>,
}

struct NewVersion {
    publication: Publication,
    /// Whether the client may have asked for public access without its user's choice.
    is_public_by_default: bool,
    deprecation: String,
}

enum Change {
    Publish(Box<NewVersion>),
    Edit(Edit),
}

/// Publishes or edits. `revision` is that of a `/-rev/` path.
pub(super) async fn put(context: &Context, name: &str, revision: Option<&str>) -> Result<Response> {
    context.check_write(name).await?;
    let upload = context.envelope(MAX_REQUEST_BYTES).await?;
    let (package, user) = (name.to_owned(), context.user_name()?.to_owned());
    let change = context.blocking(move || parse(&package, &user, &upload));
    let mut new = match change.await? {
        Change::Edit(changes) => return edit::apply(context, name, changes, revision).await,
        Change::Publish(new) => *new,
    };
    let agent = context.header(header::USER_AGENT).unwrap_or_default();
    if agent.ends_with(PRIVATE_ACCESS) {
        new.publication.visibility = Some(VisibilitySetting::Private);
    }
    if new.is_public_by_default
        && context.may_publish_publicly(name).await?
        && context.writable_package(name).await?.is_none()
    {
        return Err(Error::invalid(
            "Yarn asks for public access to every package without a scope; set \
             publishConfig.access to \"public\" in package.json, or publish with --access restricted",
        ));
    }
    let version = new.publication.version.clone();
    let wants_public = new.publication.visibility == Some(VisibilitySetting::Public);
    context.publish(new.publication).await?;
    if !new.deprecation.is_empty() {
        let state = VersionState::Deprecated;
        (context.set_state(name, &version, state, &new.deprecation)).await?;
    }
    let mut response = json::ok(StatusCode::CREATED);
    // The version is published, so a failure to read the notice is not reported.
    if wants_public && let Ok(Some(notice)) = context.not_public_notice(name).await {
        json::add_notice(&mut response, &notice);
    }
    Ok(response)
}

fn parse(name: &str, user: &str, upload: &Upload) -> Result<Change> {
    let mut bytes = Vec::with_capacity(upload.size() as usize);
    (upload.reader().read_to_end(&mut bytes)).map_err(Error::internal)?;
    let body: Body<'_> =
        serde_json::from_slice(&bytes).or_invalid("the request is not a valid packument")?;
    let versions = body.versions.as_ref();
    let versions =
        versions.or_invalid("the request has no versions; stars and owners are not kept")?;
    if let Some(other) = body.name.as_ref().filter(|other| *other != name) {
        let message = format!("the request is for {other}, but was sent to {name}");
        return Err(Error::invalid(message));
    }
    if body.attachments.is_empty() {
        let message = |(version, it): (&String, &Object)| (version.clone(), it.text("deprecated"));
        return Ok(Change::Edit(Edit {
            deprecations: versions.iter().map(message).collect(),
            tags: body.tags,
            revision: body.revision,
        }));
    }
    let [(version, announced)] = Vec::from_iter(versions)[..] else {
        return Err(Error::invalid("a request can publish only one version"));
    };
    let new = new_version((name, &clean_version(version)?), user, announced, &body)?;
    Ok(Change::Publish(Box::new(new)))
}

fn new_version(
    (name, version): (&str, &str),
    user: &str,
    announced: &Object,
    body: &Body<'_>,
) -> Result<NewVersion> {
    for (tag, target) in &body.tags {
        check_tag(tag)?;
        if clean_version(target)? != version {
            let message = format!("the dist-tag {tag} must point at the new version {version}");
            return Err(Error::invalid(message));
        }
    }
    let visibility = match body.access.as_deref() {
        None => None,
        Some("public") => Some(VisibilitySetting::Public),
        Some("restricted") => Some(VisibilitySetting::Internal),
        Some("private") => Some(VisibilitySetting::Private),
        Some(_) => return Err(Error::invalid("access must be public or restricted")),
    };
    let (tarball, provenance) = attachments(&body.attachments)?;
    let checksums = upstream::checksums(&announced.get("dist"));
    tarball.verify(&checksums.or_invalid("the checksum in dist.integrity is malformed")?)?;

    let contents = manifest::read(&tarball)?;
    let mut manifest = contents.manifest;
    let (own_name, own_version) = (manifest.text("name"), manifest.text("version"));
    if own_name.trim() != name || !clean_version(&own_version).is_ok_and(|it| it == version) {
        return Err(Error::invalid(format!(
            "the tarball's package.json is for {own_name}@{own_version}, not for {name}@{version}"
        )));
    }
    manifest.copy(announced, &["gitHead", "_nodeVersion", "_npmVersion"]);
    manifest.set("_npmUser", BTreeMap::from([("name", user)]))?;
    let mut deprecation = manifest.text("deprecated").replace(char::is_control, " ");
    deprecation.truncate(deprecation.floor_char_boundary(MAX_DEPRECATION_BYTES));
    let is_chosen = name.starts_with('@')
        || announced.has("_npmVersion")
        || manifest.get::<Object>("publishConfig").text("access") == "public";

    let file = |extension, upload| PublishedFile::new(file_name(name, version, extension), upload);
    let mut files = vec![file("tgz", tarball)];
    files.extend(provenance.map(|bundle| file("sigstore", bundle)));
    let publication = Publication {
        name: name.to_owned(),
        version: version.to_owned(),
        metadata: json::minify(to_metadata(&manifest)?),
        details: Some(contents.details),
        dependencies: contents.dependencies,
        files,
        aliases: body.tags.keys().cloned().collect(),
        visibility,
        ..Publication::default()
    };
    Ok(NewVersion {
        publication,
        is_public_by_default: visibility == Some(VisibilitySetting::Public) && !is_chosen,
        deprecation,
    })
}

/// Returns the tarball, and the provenance bundle if there is one.
fn attachments(all: &BTreeMap<String, Attachment<'_>>) -> Result<(Upload, Option<Upload>)> {
    let (mut tarball, mut provenance) = (None, None);
    for (name, attachment) in all {
        if name.ends_with(".tgz") && tarball.is_none() {
            let bytes = STANDARD.decode(attachment.data.as_bytes());
            let bytes = bytes.or_invalid("the tarball is not valid Base64")?;
            if attachment.length.is_some_and(|it| it != bytes.len() as u64) {
                return Err(Error::invalid(
                    "the tarball does not have its stated length",
                ));
            }
            if !bytes.starts_with(&[0x1f, 0x8b]) {
                return Err(Error::invalid("the tarball is not compressed with gzip"));
            }
            tarball = Some(Upload::with_hashes(bytes.into(), super::Npm.checksums()));
        } else if name.ends_with(".sigstore") && provenance.is_none() {
            provenance = Some(Upload::from_bytes(attachment.data.to_string()));
        } else {
            return Err(Error::invalid(format!(
                "the attachment {name} cannot be stored: a version has one .tgz and at most one .sigstore"
            )));
        }
    }
    Ok((
        tarball.or_invalid("the request has no tarball")?,
        provenance,
    ))
}
