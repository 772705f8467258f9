//! The interface of a package type.

use std::cmp::Ordering;
use std::fmt::Debug;

use async_trait::async_trait;
use axum::response::{IntoResponse, Response};
use chunking::DigestSet;
use runtime::Timestamp;

use crate::{Context, Error, PackageIndex, Release, ReleaseFile, Result, Upstream, VersionState};

/// The end of the address at which an owner's registry responds with 404, and not 401, to anonymous clients.
pub(crate) const PUBLIC_PATH: &str = "/-/public";

/// A package type: its names, version order, routes, upstream indexes and instructions.
#[async_trait]
pub trait Format: Debug + Send + Sync {
    /// The stored type and its path segment, as in Gitea: `npm`, `pypi`, `debian`.
    fn name(&self) -> &'static str;

    /// The name that pages show.
    fn title(&self) -> &'static str;

    /// Other path segments for the type, such as `apt`.
    fn aliases(&self) -> &'static [&'static str] {
        &[]
    }

    /// Checks a package name and returns the form in which it is stored. Lookups ignore case.
    fn canonical_name(&self, name: &str) -> Result<String>;

    /// Whether publishing under a name in another case means the same package.
    fn ignores_case(&self) -> bool {
        false
    }

    /// The hashes besides SHA-256 that its protocol announces or verifies. A large upload gets no others until a page
    /// or the REST API shows them.
    fn checksums(&self) -> DigestSet {
        DigestSet::NONE
    }

    /// Orders versions. It must be a total order on any strings, since upstreams send any.
    fn compare_versions(&self, a: &str, b: &str) -> Ordering;

    /// Whether versions are [commits](crate::NewCommit). The index then leaves out their files, which
    /// [`Context::whole_release`] reads.
    fn has_commits(&self) -> bool {
        false
    }

    /// The alias of the version that a client gets if it names none.
    fn default_alias(&self) -> &'static str {
        "latest"
    }

    /// Whether a version is a pre-release, which is not the latest while there is a stable one.
    fn is_prerelease(&self, _version: &str) -> bool {
        false
    }

    /// Returns the versions that clients take in place of the highest stable one, if they do not avoid
    /// pre-releases. `offered` is in ascending order. Retention keeps them too.
    fn default_prereleases<'a>(&self, _offered: &[&'a str]) -> Vec<&'a str> {
        Vec::new()
    }

    /// The function that tells which clients a file is for, if each group of them has its own latest
    /// version. Retention keeps all of those.
    fn target_of(&self) -> Option<TargetOf> {
        None
    }

    /// Returns the release that a version is a build of, where each platform's build is a version of
    /// its own. Retention counts releases.
    fn release_of<'a>(&self, version: &'a str) -> &'a str {
        version
    }

    /// Returns the text that all spellings and builds of a version share. A merged package takes them
    /// from one source, since clients accept any of them for that version.
    fn release_key(&self, version: &str) -> String {
        self.release_of(version).to_owned()
    }

    /// Whether a pre-release can hold several builds, as a Maven snapshot does.
    fn has_builds(&self) -> bool {
        false
    }

    /// Lists the builds of such a version, newest first, given the name and upload time of each file.
    fn builds(&self, _name: &str, _version: &str, _files: &[(&str, Timestamp)]) -> Vec<Build> {
        Vec::new()
    }

    /// Returns the package and the version at a path, for upstream files that are served by their path
    /// rather than through an index.
    fn version_at(&self, _path: &[&str]) -> Option<(String, String)> {
        None
    }

    /// Whether the file at a path is served although its version is refused, because clients need it
    /// to select another version.
    fn is_exempt_from_refusal(&self, _path: &[&str]) -> bool {
        false
    }

    /// Whether catalogs are [large](crate::LargeIndex). The section `SECTION` then has versions
    /// without files, and `SECTION/NAME` has one of its packages with the files.
    fn has_large_catalogs(&self) -> bool {
        false
    }

    /// For a distribution's packages, the repository that a section of the catalog lists.
    /// [Names are bound](registry_upstream::Section::repository) in each one separately.
    fn repository_of<'a>(&self, _section: &'a str) -> Option<&'a str> {
        None
    }

    /// Whether the publisher may have chosen the date of an upstream's version. The version is then no older
    /// than the first index that listed it.
    fn has_claimed_date(&self, _release: &Release) -> bool {
        false
    }

    /// Whether an upstream's file can get other content while its index stays the same, unnoticed by clients. For the
    /// minimum age, it is then also dated when it is downloaded.
    fn is_replaceable(&self, _file: &ReleaseFile) -> bool {
        false
    }

    /// Names the content of an upstream's version without files, such as its commit. The minimum age starts again
    /// when it changes.
    fn source_reference(&self, _release: &Release) -> String {
        String::new()
    }

    /// Whether the upstream's document at a location can list a version. Only such documents date it.
    fn may_list(&self, _location: &str, _version: &str) -> bool {
        true
    }

    /// The state in which clients install a version that they name, but otherwise avoid it. Cached
    /// versions get it when their upstream removes them.
    fn removed_state(&self) -> Option<VersionState> {
        None
    }

    /// The [marks](registry_upstream::Remote::index_marks) of the documents that an upstream lists packages in.
    fn index_marks(&self) -> &'static [&'static str] {
        &[]
    }

    /// Whether clients can install a version of which only these files are cached. At least one is not metadata.
    fn is_installable(&self, _files: &[&str]) -> bool {
        true
    }

    /// For clients that must resolve dependencies which they do not download, names the series of which they
    /// select one version. A series without a cached version stays offered, also by an offline remote.
    fn resolved_series(&self, _version: &str) -> Option<String> {
        None
    }

    /// Whether clients look for each version in all their registries, and take the highest as the
    /// latest.
    fn resolves_by_version(&self) -> bool {
        false
    }

    /// A header that carries an access token if there is no `Authorization` header.
    fn token_header(&self) -> Option<&'static str> {
        None
    }

    /// A query parameter that carries an access token if no header does. Queries are not logged.
    fn token_parameter(&self) -> Option<&'static str> {
        None
    }

    /// Returns the position of the segment of a path that carries an access token if no header does.
    /// Logs and [`Context::path`] have `secret` in its place.
    fn token_segment(&self, _path: &[&str]) -> Option<usize> {
        None
    }

    /// Paths from the host's root that the type also handles, and which [`Context::path`] returns
    /// whole. One that ends in `/{owner}` stands for all paths below it, and serves that owner's
    /// registry. Any other serves no packages, and its site's owner is empty.
    fn host_routes(&self) -> &'static [&'static str] {
        &[]
    }

    /// Returns the type's own path for one that Nexus or Artifactory has below a repository, if they differ.
    fn translate_path(&self, _path: &[&str]) -> Option<Vec<String>> {
        None
    }

    /// Whether a path is served to clients that may not use the registry, as a login must be. The
    /// context then serves no packages.
    fn is_open(&self, _path: &[&str]) -> bool {
        false
    }

    /// Whether `/registry/{type}` works without a default registry. It then serves the account that
    /// a path's `@scope` names, and otherwise the viewer's own packages.
    fn has_scopes(&self) -> bool {
        false
    }

    /// Whether a request may use the remote of `url`, for a path that names an upstream's host. `all`
    /// has the addresses of all the registry's remotes.
    fn asks_upstream(&self, _path: &[&str], _url: &str, _all: &[&str]) -> bool {
        true
    }

    /// The type's part in audits and in the firewall, for the packages of a language.
    fn inspector(&self) -> Option<&'static dyn crate::Inspector> {
        None
    }

    /// The same for those of a Linux distribution. With neither, a remote can have no firewall.
    fn system_inspector(&self) -> Option<crate::SystemInspector> {
        None
    }

    /// Handles a request.
    async fn handle(&self, context: &Context) -> Result<Response>;

    /// Renders an error so that the type's clients print its message. The caller adds the
    /// challenge to a 401 unless there is one, and repeats the message as the reason phrase.
    fn error_response(&self, error: &Error) -> Response {
        (error.status, format!("{error}\n")).into_response()
    }

    /// Returns the commands that set up a client, install and publish.
    fn instructions(&self, setup: &Setup<'_>) -> Vec<Instruction>;

    /// The address of the type's public registry, which forms suggest for a new remote.
    fn public_upstream(&self) -> Option<&'static str> {
        None
    }

    /// Whether the type's upstreams sign their indexes, so that a remote can have a key.
    fn verifies_upstream_signatures(&self) -> bool {
        false
    }

    /// Checks the key that a remote is given. By default it is one or more armored OpenPGP keys.
    fn check_upstream_key(&self, key: &str) -> Result<()> {
        crate::signing::check_keyring(key)
    }

    /// Reads a package from an upstream, with the metadata that the type's renderers expect. The
    /// result is cached until one of the documents that were read changes.
    async fn fetch_package(
        &self,
        _upstream: &Upstream,
        _name: &str,
    ) -> Result<Option<PackageIndex>> {
        Ok(None)
    }

    /// Like [`fetch_package`](Self::fetch_package) for all packages of a section, such as a suite.
    async fn fetch_catalog(
        &self,
        _upstream: &Upstream,
        _section: &str,
    ) -> Result<Vec<PackageIndex>> {
        Ok(Vec::new())
    }
}

/// Returns the target, such as a suite and an architecture, for which a version's file is offered.
pub type TargetOf = fn(version: &str, file: &str) -> Option<String>;

/// The files of a version that were deployed together.
#[derive(Debug)]
pub struct Build {
    /// Its name.
    pub name: String,
    /// The positions of its files in the version's list.
    pub files: Vec<usize>,
    /// Whether it has a file that no later build supersedes, so that clients still resolve to it.
    pub is_current: bool,
}

/// The subject of [`Format::instructions`].
#[derive(Clone, Copy, Debug)]
pub struct Setup<'a> {
    /// The registry's address, without a trailing slash.
    pub url: &'a str,
    /// A short name for the registry in the client's configuration: letters, digits, `-`, `_`, `.`.
    pub label: &'a str,
    /// Whether reading needs a token.
    pub is_private: bool,
    /// The package and version to install. `None` asks for placeholders.
    pub package: Option<(&'a str, &'a Release)>,
}

impl Setup<'_> {
    /// Whether the registry has only an owner's packages. Its instructions must leave the client's other sources in
    /// use, whereas a remote or virtual registry takes their place.
    pub fn is_hosted(&self) -> bool {
        self.url.contains("/api/packages/")
    }

    /// Returns the address for a client that looks for every package in all its sources. Without a token it must not
    /// get a 401 for those that the owner lacks, which would end its installs from other sources.
    pub fn read_url(&self) -> String {
        match self.is_hosted() && !self.is_private {
            true => format!("{}{PUBLIC_PATH}", self.url),
            false => self.url.to_owned(),
        }
    }
}

/// One step for a user. Commands take the token from `$DEVFLOW_TOKEN`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Instruction {
    /// A heading, such as `Set up`, `Install` or `Publish`.
    pub title: &'static str,
    /// The file to put `text` in. If it is empty, `text` holds shell commands.
    pub file: &'static str,
    /// The commands or the file's content.
    pub text: String,
}

impl Instruction {
    /// Creates a step of shell commands.
    pub fn commands(title: &'static str, text: String) -> Self {
        Self {
            title,
            file: "",
            text,
        }
    }

    /// Creates a step that adds text to a file.
    pub fn file(title: &'static str, file: &'static str, text: String) -> Self {
        Self { title, file, text }
    }
}
