//! The package types that a registry can have: those of [`Format`], and container images.

use frontend_core::request::BaseUrl;
use registry_core::Visibility;
use registry_protocol::{Format, Instruction, PackageServer, Setup};
use registry_upstream::{NamedRegistry, Settings};

const CONTAINER: &str = "container";

/// A package type. Container images have no [`Format`].
#[derive(Clone, Copy, Debug)]
pub(super) struct PackageType(Option<&'static dyn Format>);

impl PackageType {
    pub(super) fn all(server: &PackageServer) -> Vec<Self> {
        let formats = server.formats.iter().map(|format| Self(Some(*format)));
        let mut types = Vec::from_iter(formats.chain([Self(None)]));
        types.sort_by_cached_key(|it| it.title().to_lowercase());
        types
    }

    /// Finds a type by its name or an alias.
    pub(super) fn find(server: &PackageServer, name: &str) -> Option<Self> {
        let format = server.format(name);
        (format.is_some() || name == CONTAINER).then_some(Self(format))
    }

    pub(super) fn name(self) -> &'static str {
        self.0.map_or(CONTAINER, |format| format.name())
    }

    pub(super) fn title(self) -> &'static str {
        self.0.map_or("Container images", |format| format.title())
    }

    pub(super) fn has_firewall(self) -> bool {
        self.0.is_none_or(|format| {
            format.inspector().is_some() || format.system_inspector().is_some()
        })
    }

    pub(super) fn public_upstream(self) -> Option<&'static str> {
        let docker_hub = Some("https://registry-1.docker.io");
        self.0.map_or(docker_hub, |format| format.public_upstream())
    }

    /// Whether one name can have versions from several sources.
    pub(super) fn can_merge(self) -> bool {
        !self.0.is_some_and(|format| format.has_commits())
    }

    /// Returns the stored form of a package name, or the rule that it breaks.
    pub(super) fn canonical_name(self, name: &str) -> Result<String, String> {
        match self.0 {
            Some(format) => format.canonical_name(name).map_err(|it| it.message),
            None if name.contains([':', '@', ' ']) => {
                Err("give the image's name without a tag or digest".to_owned())
            }
            None => Ok(name.to_owned()),
        }
    }

    pub(super) fn verifies_signatures(self) -> bool {
        self.0
            .is_some_and(|format| format.verifies_upstream_signatures())
    }

    /// Checks the signing key of a remote, and names the rule that it breaks.
    pub(super) fn check_key(self, key: &str) -> Result<(), String> {
        match self.0.filter(|_| self.verifies_signatures()) {
            Some(format) => format.check_upstream_key(key).map_err(|it| it.message),
            None => Err(format!("{} remotes verify no signature", self.name())),
        }
    }

    /// Whether clients can address a registry of this name. Image names have a stricter grammar.
    pub(super) fn accepts_name(self, name: &str) -> bool {
        let is_plain = |c: char| c.is_ascii_alphanumeric();
        let is_separator =
            |run: &str| matches!(run, "." | "_" | "__") || run.bytes().all(|it| it == b'-');
        self.0.is_some() || name.ends_with(is_plain) && name.split(is_plain).all(is_separator)
    }

    /// Returns the steps that set up a client. A remote has none for publishing.
    pub(super) fn instructions(self, base: &BaseUrl, named: &NamedRegistry) -> Vec<Instruction> {
        let (url, is_private) = (address(base, named), named.visibility != Visibility::Public);
        let Some(format) = self.0 else {
            let login = format!(
                "echo \"$DEVFLOW_TOKEN\" | docker login {} -u USER --password-stdin",
                host(base)
            );
            let login = is_private.then(|| Instruction::commands("Set up", login));
            let pull = Instruction::commands("Pull", format!("docker pull {url}/IMAGE:TAG"));
            let mirror = format!("{{\"registry-mirrors\": [\"{}\"]}}", base.origin());
            let mirror = (named.is_default && !is_private)
                .then(|| Instruction::file("Mirror Docker Hub", "/etc/docker/daemon.json", mirror));
            return login.into_iter().chain([pull]).chain(mirror).collect();
        };
        let mut steps = format.instructions(&Setup {
            url: &url,
            label: &named.name,
            is_private,
            package: None,
        });
        let is_remote = matches!(named.settings, Settings::Remote(_));
        steps.retain(|step| !(is_remote && step.title.to_lowercase().contains("publish")));
        steps
    }
}

fn host(base: &BaseUrl) -> &str {
    base.origin().split_once("://").unwrap_or_default().1
}

/// Returns the address that clients are given: a URL, or the start of image names.
pub(super) fn address(base: &BaseUrl, named: &NamedRegistry) -> String {
    let (owner, name) = (named.owner.to_ascii_lowercase(), &named.name);
    match named.package_type.as_str() {
        CONTAINER => format!("{}/{owner}/{name}", host(base)),
        _ => format!("{}/api/registries/{owner}/{name}", base.as_str()),
    }
}

/// Returns the address at which the instance's default registry of a type is served.
pub(super) fn default_address(base: &BaseUrl, package_type: &str) -> String {
    match package_type {
        CONTAINER => host(base).to_owned(),
        _ => format!("{}/registry/{package_type}", base.as_str()),
    }
}
