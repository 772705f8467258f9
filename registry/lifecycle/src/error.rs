//! The errors of this crate.

use domain::automations::Pause;
use domain::secrets::SecretError;
use frontend_core::error::ToFailure;
use frontend_core::portable::PortableError;
use http::StatusCode;
use platform_blobs::BlobError;
use platform_db::{DbError, Failure};
use registry_core::{RegistryError, Visibility};
use registry_upstream::UpstreamError;

pub(crate) type Result<T, E = Error> = std::result::Result<T, E>;

/// The reason why an operation of this crate failed.
#[derive(Debug, thiserror::Error)]
pub(crate) enum Error {
    #[error("rule not found")]
    RuleNotFound,
    #[error("the version has no such build")]
    BuildNotFound,
    #[error("the target owner does not exist, or you may not publish this package there")]
    TargetForbidden,
    #[error(
        "the version came from a bundle or by replication; to promote it, you must administer the target, and a token also needs write:user"
    )]
    UncheckedMetadata,
    #[error("{version} cannot be promoted: {cause}")]
    NotPromoted { version: String, cause: String },
    #[error(
        "{image} is refused: {reason}. To export the rest, choose to skip refused images (skip_refused=true)"
    )]
    NotExported { image: String, reason: String },
    #[error("the package is {} here, but would be {} at the target; allow wider visibility to promote it", .0.as_str(), .1.as_str())]
    WiderVisibility(Visibility, Visibility),
    #[error("invalid {field}: {rule}")]
    Invalid { field: &'static str, rule: String },
    #[error("the rule is paused; resume it first")]
    Paused,
    #[error("the rule is running; wait until it has ended")]
    Running,
    #[error(
        "the rule would remove something other than the preview showed; check a new preview, and run it again"
    )]
    PlanChanged,
    #[error("{}", .0.refusal("rule"))]
    Unauthorized(Pause),
    /// The bundle is truncated, damaged or no bundle at all.
    #[error("{0}")]
    Bundle(String),
    /// A bundle of caches does not fit this site.
    #[error("the bundle cannot be imported: {0}")]
    NotImported(String),
    #[error(
        "only a site administrator may export or import advisories and actions, or import into the site's default registry; a token needs read:admin or write:admin"
    )]
    SiteDataForbidden,
    #[error("a later export of the same cache has started")]
    Superseded,
    /// The target of a replication gave no response, or one with this status.
    #[error("{1}")]
    Target(Option<StatusCode>, String),
    #[error(transparent)]
    Secret(#[from] SecretError),
    #[error(transparent)]
    Registry(#[from] RegistryError),
    #[error(transparent)]
    Upstream(#[from] UpstreamError),
    #[error(transparent)]
    Portable(#[from] PortableError),
}

/// Returns the error for a field that breaks a rule.
pub(crate) fn invalid(field: &'static str, rule: impl ToString) -> Error {
    let rule = rule.to_string();
    Error::Invalid { field, rule }
}

impl Error {
    /// Whether the operation was refused, so that repeating it would not help.
    pub(crate) fn is_refusal(&self) -> bool {
        matches!(
            self.failure(),
            Failure::Invalid | Failure::Conflict | Failure::NotFound | Failure::Forbidden
        )
    }
}

impl From<DbError> for Error {
    fn from(error: DbError) -> Self {
        Self::Registry(error.into())
    }
}

impl From<BlobError> for Error {
    fn from(error: BlobError) -> Self {
        Self::Registry(error.into())
    }
}

impl ToFailure for Error {
    fn failure(&self) -> Failure {
        match self {
            Self::RuleNotFound | Self::BuildNotFound => Failure::NotFound,
            Self::TargetForbidden | Self::UncheckedMetadata => Failure::Forbidden,
            Self::NotPromoted { .. } | Self::NotExported { .. } | Self::WiderVisibility(..) => {
                Failure::Conflict
            }
            Self::Invalid { .. } | Self::Bundle(_) => Failure::Invalid,
            Self::Paused | Self::Running | Self::PlanChanged | Self::Unauthorized(_) => {
                Failure::Conflict
            }
            // Unlike `Unavailable`, this kind is not logged as a failure of the storage tier.
            Self::Target(..) => Failure::Overloaded,
            Self::Secret(error) => error.failure(),
            Self::Registry(error) => error.failure(),
            Self::Upstream(error) => error.failure(),
            Self::Portable(error) => error.failure(),
            Self::NotImported(_) | Self::Superseded => Failure::Conflict,
            Self::SiteDataForbidden => Failure::Forbidden,
        }
    }
}
