//! The sample's commits, release and package.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use flate2::Compression;
use flate2::write::GzEncoder;
use http::Method;
use serde_json::{Value, json};

use super::{DEVELOPER, MAINTAINER, ORGANIZATION, REPOSITORY, route};
use crate::commands::demo::client::Client;

/// The branch of the pull request.
pub(super) const BRANCH: &str = "max-length";

const MANIFEST: &str = include_str!("files/package.json");
const README: &str = include_str!("files/README.md.in");
const README_WITH_TOUR: &str = concat!(
    include_str!("files/README.md.in"),
    include_str!("files/tour.md.in")
);
const SCRIPT: &str = include_str!("files/slugify.sh");
const TESTS: &str = include_str!("files/test.sh");
const WORKFLOW: &str = include_str!("files/ci.yml");

/// A file's path and content.
type File = (&'static str, &'static str);

/// The author, the message and the new files of each commit on `main`. The workflow comes last, so
/// that it runs once.
const COMMITS: [(&str, &str, &[File]); 4] = [
    (
        MAINTAINER,
        "Turn a title into a slug",
        &[("slugify.sh", SCRIPT), ("package.json", MANIFEST)],
    ),
    (
        MAINTAINER,
        "Write the README",
        &[("README.md", README_WITH_TOUR)],
    ),
    (DEVELOPER, "Add tests", &[("test.sh", TESTS)]),
    (
        DEVELOPER,
        "Run the tests in CI",
        &[(".github/workflows/ci.yml", WORKFLOW)],
    ),
];

const BRANCH_FILES: [File; 2] = [
    ("slugify.sh", include_str!("files/slugify-max-length.sh")),
    (
        "test.sh",
        concat!(
            include_str!("files/test.sh"),
            "expect hello-wo --max-length 8 'Hello, World!'\n"
        ),
    ),
];

const RELEASE_NOTES: &str = "The first release.\n\n\
    * Turns its arguments into one slug.\n\
    * Every change is tested in CI (#1).";

/// Creates the repository with its commits, and the branch of the pull request.
pub(super) async fn create_repository(client: &Client) -> anyhow::Result<()> {
    if !client.exists(&format!("repos/{REPOSITORY}")).await? {
        let repository = json!({
            "name": "slugify",
            "description": "Turns a title into a slug for addresses and file names",
            "default_branch": "main",
            "private": false,
        });
        let path = format!("orgs/{ORGANIZATION}/repos");
        client.post(&path, repository).await?;
    }
    let topics = json!({"topics": ["sample", "shell"]});
    client.call(Method::PUT, &route("topics"), topics).await?;
    for (author, message, files) in COMMITS {
        let first_file = route(&format!("contents/{}", files[0].0));
        if !client.exists(&first_file).await? {
            let commit = json!({"message": message, "files": uploads(files)});
            let author = client.acting_as(author);
            author.post(&route("contents"), commit).await?;
        }
    }
    if !client.exists(&route(&format!("branches/{BRANCH}"))).await? {
        let commit = json!({
            "message": "Add --max-length",
            "branch": "main",
            "new_branch": BRANCH,
            "files": uploads(&BRANCH_FILES),
        });
        let developer = client.acting_as(DEVELOPER);
        developer.post(&route("contents"), commit).await?;
    }
    Ok(())
}

/// Opens a pull request on top of the first one.
pub(super) async fn stack(developer: &Client) -> anyhow::Result<()> {
    let (branch, title) = ("document-max-length", "Document --max-length");
    if !developer
        .exists(&route(&format!("branches/{branch}")))
        .await?
    {
        let files = uploads(&[(
            "OPTIONS.md",
            "`--max-length N` cuts the slug after N characters.\n",
        )]);
        let commit = json!({"message": format!("{title}\n\n[skip ci]"), "branch": BRANCH, "new_branch": branch, "files": files});
        developer.post(&route("contents"), commit).await?;
    }
    let body =
        "This builds on the pull request below. Merge that one, and this one moves to `main`.";
    let pull = json!({"title": title, "body": body, "head": branch, "base": BRANCH});
    developer
        .find_or_create(&route("pulls"), "title", pull)
        .await
        .map(drop)
}

fn uploads(files: &[File]) -> Vec<Value> {
    let upload = |(path, text): &File| {
        let content = STANDARD.encode(text);
        json!({"operation": "upload", "path": path, "content": content})
    };
    files.iter().map(upload).collect()
}

/// Publishes version 1.0.0 as a release and as an npm package.
pub(super) async fn publish(client: &Client) -> anyhow::Result<()> {
    let release = json!({
        "tag_name": "v1.0.0",
        "target_commitish": "main",
        "name": "slugify 1.0.0",
        "body": RELEASE_NOTES,
    });
    let (maintainer, releases) = (client.acting_as(MAINTAINER), route("releases"));
    maintainer
        .find_or_create(&releases, "tag_name", release)
        .await?;
    let package = format!("packages/{ORGANIZATION}/npm/@demo%2Fslugify");
    if !client.exists(&format!("{package}/1.0.0")).await? {
        let manifest: Value = serde_json::from_str(MANIFEST)?;
        let publication = json!({
            "name": manifest["name"],
            "dist-tags": {"latest": "1.0.0"},
            "versions": {"1.0.0": manifest},
            "_attachments": {"slugify-1.0.0.tgz": {"data": STANDARD.encode(tarball()?)}},
        });
        let path = format!("/api/{package}");
        client.call(Method::PUT, &path, publication).await?;
    }
    let link = format!("{package}/-/link/slugify");
    client.post(&link, Value::Null).await.map(drop)
}

/// Packs the package as `npm pack` would.
fn tarball() -> std::io::Result<Vec<u8>> {
    let mut archive = tar::Builder::new(GzEncoder::new(Vec::new(), Compression::default()));
    for (name, text, mode) in [
        ("package.json", MANIFEST, 0o644),
        ("README.md", README, 0o644),
        ("slugify.sh", SCRIPT, 0o755),
    ] {
        let mut header = tar::Header::new_ustar();
        header.set_entry_type(tar::EntryType::Regular);
        header.set_size(text.len() as u64);
        header.set_mode(mode);
        header.set_uid(0);
        header.set_gid(0);
        archive.append_data(&mut header, format!("package/{name}"), text.as_bytes())?;
    }
    archive.into_inner()?.finish()
}
