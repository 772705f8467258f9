//! The names of repositories.

use registry_protocol::{Context, Error, Package, Result};

use crate::error::unsupported;

const MAX_PART_CHARS: usize = 96;

/// The start of a data set's path and package name.
const DATASETS: &str = "datasets/";

/// Namespaces that would make a model's path that of something else.
const RESERVED: [&str; 3] = ["api", "datasets", "spaces"];

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Kind {
    Model,
    Dataset,
}

impl Kind {
    /// Parses the field `type` of a request.
    pub(crate) fn parse(name: Option<&str>) -> Result<Self> {
        match name {
            None | Some("model") => Ok(Self::Model),
            Some("dataset") => Ok(Self::Dataset),
            Some(other) => Err(unsupported(&format!("repositories of type {other}"))),
        }
    }

    /// Returns the segment after `/api`.
    pub(crate) fn plural(self) -> &'static str {
        match self {
            Self::Model => "models",
            Self::Dataset => "datasets",
        }
    }
}

/// A repository with a valid name.
#[derive(Clone, Debug)]
pub(crate) struct Repo {
    pub(crate) kind: Kind,
    /// The package's name, which is also the path of its files: the id, after `datasets/` for a data set.
    pub(crate) name: String,
}

fn is_part(part: &str) -> bool {
    (1..=MAX_PART_CHARS).contains(&part.len())
        && (part.bytes()).all(|it| it.is_ascii_alphanumeric() || b"-_.".contains(&it))
        && !(part.starts_with(['-', '.']) || part.ends_with(['-', '.']) || part.ends_with(".git"))
        && !(part.contains("--") || part.contains(".."))
}

impl Repo {
    /// Checks a namespace and a name. The Hub's oldest repositories are also known by a name alone.
    pub(crate) fn new(kind: Kind, parts: &[&str]) -> Result<Self> {
        let id = parts.join("/");
        if !matches!(parts.len(), 1 | 2) || !parts.iter().all(|part| is_part(part)) {
            return Err(Error::invalid(format!(
                "{id:.200} is not a repository id: use NAMESPACE/NAME, each of at most {MAX_PART_CHARS} \
                 letters, digits, '-', '_' and '.', without '--', '..', a '-' or '.' at an end, or a final '.git'"
            )));
        }
        if RESERVED.iter().any(|it| it.eq_ignore_ascii_case(parts[0])) {
            return Err(Error::invalid(format!(
                "the namespace {} is reserved",
                parts[0]
            )));
        }
        let name = match kind {
            Kind::Model => id,
            Kind::Dataset => format!("{DATASETS}{id}"),
        };
        Ok(Self { kind, name })
    }

    pub(crate) fn of_id(kind: Kind, id: &str) -> Result<Self> {
        Self::new(kind, &Vec::from_iter(id.split('/')))
    }

    pub(crate) fn of_package(name: &str) -> Result<Self> {
        match name.strip_prefix(DATASETS) {
            Some(id) => Self::of_id(Kind::Dataset, id),
            None => Self::of_id(Kind::Model, name),
        }
    }

    /// Returns `NAMESPACE/NAME`.
    pub(crate) fn id(&self) -> &str {
        self.name.strip_prefix(DATASETS).unwrap_or(&self.name)
    }

    /// Returns the path of its API, without a leading slash.
    pub(crate) fn api_path(&self) -> String {
        format!("api/{}/{}", self.kind.plural(), self.id())
    }

    pub(crate) fn url(&self, context: &Context) -> String {
        format!("{}/{}", context.site().url, self.name)
    }

    pub(crate) fn missing(&self) -> Error {
        Error::not_found(format!("repository {} not found", self.name))
    }

    /// Returns its package, which the viewer must be allowed to write.
    pub(crate) async fn open(&self, context: &Context) -> Result<Package> {
        let package = context.writable_package(&self.name).await?;
        package.ok_or_else(|| self.missing())
    }

    /// Returns the URL of a route of its API, a grant for requests below it, and the grant's expiry in
    /// seconds since 1970.
    pub(crate) async fn grant(
        &self,
        context: &Context,
        route: &str,
    ) -> Result<(String, String, u64)> {
        let path = format!("{}/{route}", self.api_path());
        let (grant, expires) = context.grant(&Vec::from_iter(path.split('/'))).await?;
        Ok((
            format!("{}/{path}", context.site().url),
            grant,
            expires.seconds(),
        ))
    }
}
