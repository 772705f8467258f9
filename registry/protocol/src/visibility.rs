//! The visibility that a publish asks for: when it is refused, and what its client is told.

use frontend_core::permission::Write;
use registry_core::{Authorized, Visibility};

use crate::{Context, Error, Result, VisibilitySetting};

impl Context {
    /// Whether a publish that asks for public access gives it to a new package of this name.
    #[boxed::future]
    pub async fn may_publish_publicly(&self, name: &str) -> Result<bool> {
        let target = self.target(name).await?;
        let policy = self.registry().publish_policy(target.owner()).await?;
        Ok(policy.allow_public_publish)
    }

    /// Returns a notice for a client that has asked for public access, unless the package has it.
    #[boxed::future]
    pub async fn not_public_notice(&self, name: &str) -> Result<Option<String>> {
        let visibility = self.target(name).await?.package()?.visibility;
        Ok((visibility != Visibility::Public).then(|| {
            format!(
                "{name} is {}, not public: its owner does not let a publish choose that. Change \
                 the visibility in the package's settings.",
                visibility.as_str()
            )
        }))
    }

    /// Fails if a publish would be more visible than it asks. A request for public access is ignored
    /// unless the owner allows it, because many templates carry one; then it is obeyed or refused.
    pub(crate) async fn check_visibility(
        &self,
        target: &Authorized<Write>,
        wanted: Option<VisibilitySetting>,
    ) -> Result<()> {
        let Some(wanted) = wanted else {
            return Ok(());
        };
        let wants_public = wanted == VisibilitySetting::Public;
        let policy = self.registry().publish_policy(target.owner()).await?;
        if wants_public && !policy.allow_public_publish {
            return Ok(());
        }
        let is_owner_public = target.owner().visibility == domain::accounts::Visibility::Public;
        let cause = match target.package() {
            Ok(package) if (package.visibility == Visibility::Public) != wants_public => format!(
                "the package is {}, and publishing does not change that; change it in the package's \
                 settings, or publish without asking for other access",
                package.visibility.as_str()
            ),
            Err(_) if wants_public && !is_owner_public => {
                "the package cannot be public, because its owner's account is not".to_owned()
            }
            _ => return Ok(()),
        };
        Err(Error::conflict(cause))
    }
}
