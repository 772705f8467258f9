//! Pulls through remote and virtual registries: which source serves a name.
//!
//! `{owner}/{registry}/{image}` names a registry, and other names go to the instance's default one.
//! A name that a local image has or had never comes from an upstream, and one that the default registry has
//! served is bound to it. docs/packages/upstreams.md gives the reasons for each rule.

mod age;
mod firewall;
mod merge;
mod outage;
mod remote;
mod versions;

use axum::response::Response;
use domain::Viewer;
use platform_db::sql;
use registry_core::{NameMatches, Owners, RegistryError};
use registry_upstream::{NamedRegistry, Policy, Remote, Settings, VirtualSettings, mirrored_name};

use crate::auth::Caller;
use crate::context::{Context, refusal};
use crate::endpoint::Endpoint;
use crate::error::{Code, OciError};
use crate::name::{ImageName, LIBRARY};
use crate::routes::read_local;
use crate::scope::Action;
use crate::summary::PACKAGE_TYPE;
pub use firewall::{ImageFirewall, UpstreamImage};
use remote::RemoteImage;

/// Marks a successful response about an image that does not exist here.
#[derive(Clone, Copy, Debug)]
pub(crate) struct NoLocalImage;

/// A pull by an authenticated caller whose token covers it.
struct Pull<'a> {
    context: &'a Context,
    caller: Caller,
    image: &'a ImageName,
    endpoint: &'a Endpoint<'a>,
}

/// Serves a pull from the local images, or else through a registry.
pub(crate) async fn read(
    context: &Context,
    image: &ImageName,
    endpoint: &Endpoint<'_>,
) -> Result<Response, OciError> {
    // Boxed, so that pulls of local images do not move these much larger futures.
    if context.query.get("ns").is_some()
        && let Some(response) = Box::pin(read_namespace(context, image, endpoint)).await?
    {
        return Ok(response);
    }
    let local = read_local(context, image, endpoint).await;
    let is_miss = match &local {
        Ok(response) => response.extensions().get::<NoLocalImage>().is_some(),
        Err(error) => matches!(error.status.as_u16(), 401 | 404),
    };
    // A client that is pushing asks for blobs to learn which ones it need not upload.
    let may_pull =
        |it: &&Caller| it.scopes.allows(Action::Pull, image) && !it.scopes.is_for_push(image);
    let Some(caller) = context.known_caller().filter(|it| is_miss && may_pull(it)) else {
        return local;
    };
    let pull = Pull {
        context,
        caller: caller.clone(),
        image,
        endpoint,
    };
    Box::pin(pull.after_miss()).await?.map_or(local, Ok)
}

/// Serves containerd's `?ns={host}` if the default registry mirrors that host. The client wants that
/// host's image, so a local account of the same name plays no part.
async fn read_namespace(
    context: &Context,
    image: &ImageName,
    endpoint: &Endpoint<'_>,
) -> Result<Option<Response>, OciError> {
    let Some(default) = context.upstreams.find_default(PACKAGE_TYPE).await? else {
        return Ok(None);
    };
    let remotes = remotes_of_host(context, &default).await?;
    if remotes.is_empty() {
        return Ok(None);
    }
    let caller = context.challenged_caller().await?;
    caller.require_scope(Action::Pull, image)?;
    let pull = Pull {
        context,
        caller,
        image,
        endpoint,
    };
    if pull.named_registry().await?.is_some() {
        return Ok(None);
    }
    let checked = context.upstreams.check_read(&pull.caller.viewer, &default);
    checked.await.map_err(|it| refusal(&pull.caller, it))?;
    let served = pull.serve(&default, &remotes, &image.to_string()).await?;
    if served.is_some() && pull.is_for_manifest() && !pull.is_local().await? {
        context.upstreams.bind_mirrored(&image.to_string()).await?;
    }
    served.map(Some).ok_or_else(|| pull.not_found())
}

/// Returns a registry's remotes; with `?ns={host}`, only those of that host.
async fn remotes_of_host(
    context: &Context,
    named: &NamedRegistry,
) -> Result<Vec<Remote>, OciError> {
    let mut remotes = context.upstreams.remotes(named).await?;
    if let Some(host) = context.query.get("ns") {
        remotes.retain(|it| remote::mirrors(it, host));
    }
    Ok(remotes)
}

/// Finds the registry that a name `{owner}/{registry}/{image}` begins with, and returns `{image}` too.
async fn find_registry<'a>(
    context: &Context,
    image: &'a ImageName,
) -> Result<Option<(NamedRegistry, &'a str)>, OciError> {
    let Some((name, rest)) = image.package.split_once('/') else {
        return Ok(None);
    };
    let found = context.upstreams.find(&image.owner, name).await?;
    let found = found.filter(|named| named.package_type == PACKAGE_TYPE);
    Ok(found.map(|named| (named, rest)))
}

/// Refuses a new image that would replace an upstream's: below a registry's name, or in `library`.
pub(crate) async fn check_new_image(context: &Context, image: &ImageName) -> Result<(), OciError> {
    if image.owner == LIBRARY {
        let (db, name) = (&context.registry.db, mirrored_name(&image.to_string()));
        if db.fetch_optional::<i64>(name.is_bound()).await?.is_some() {
            return Err(Code::Denied.error(format!(
                "this site's mirror serves {image}; choose another name, or ask a site administrator to free it \
                 under Bound names"
            )));
        }
    }
    match find_registry(context, image).await? {
        None => Ok(()),
        Some((named, rest)) => Err(Code::Denied.error(format!(
            "{0}/{1} is a remote or virtual registry and takes no pushes; push to {0}/{rest}",
            image.owner, named.name
        ))),
    }
}

impl Pull<'_> {
    /// Serves a name that the local lookup missed. `None` leaves the response to that lookup.
    async fn after_miss(&self) -> Result<Option<Response>, OciError> {
        let (context, image) = (self.context, self.image);
        if let Some((named, name)) = self.named_registry().await? {
            if self.is_local_name().await? {
                return Ok(None);
            }
            // The path has chosen a single remote, whose upstream may itself be a mirror.
            let remotes = match named.settings {
                Settings::Remote(_) => context.upstreams.remotes(&named).await?,
                Settings::Virtual(_) => remotes_of_host(context, &named).await?,
            };
            let served = self.serve(&named, &remotes, name).await?;
            return served.map(Some).ok_or_else(|| self.not_found());
        }
        if context.query.get("ns").is_some() {
            return Ok(None);
        }
        let Some(default) = context.upstreams.find_default(PACKAGE_TYPE).await? else {
            return Ok(None);
        };
        if !self.may_use(&default).await? {
            return Ok(None);
        }
        if self.is_local().await? {
            return Ok(None);
        }
        let remotes = context.upstreams.remotes(&default).await?;
        match self.serve(&default, &remotes, &image.to_string()).await {
            Err(error)
                if self
                    .could_reveal_accounts(&error, &default, &remotes)
                    .await? =>
            {
                tracing::info!(%image, %error, "the default registry did not serve an image");
                Ok(None)
            }
            Ok(Some(response)) if self.is_for_manifest() => {
                context.upstreams.bind_mirrored(&image.to_string()).await?;
                Ok(Some(response))
            }
            served => served,
        }
    }

    fn is_for_manifest(&self) -> bool {
        matches!(self.endpoint, Endpoint::Manifest(_))
    }

    /// Whether the name belongs to this site and not to its mirror.
    async fn is_local(&self) -> Result<bool, OciError> {
        Ok(match self.image.owner.as_str() {
            LIBRARY => self.is_local_name().await?,
            _ => self.is_below_account().await?,
        })
    }

    /// Returns whether any invented name would get this error. A name below an account does not, so it would stand out.
    async fn could_reveal_accounts(
        &self,
        error: &OciError,
        named: &NamedRegistry,
        remotes: &[Remote],
    ) -> Result<bool, OciError> {
        let name = self.image.to_string();
        match (error.status.as_u16(), &named.settings) {
            _ if self.image.owner == LIBRARY
                || self.caller.viewer.user().is_some_and(|it| it.is_admin) =>
            {
                Ok(false)
            }
            (403, Settings::Virtual(settings)) => Ok(!Policy::of(settings).allows(&name)),
            (502 | 507, _) => {
                for remote in remotes {
                    if self
                        .context
                        .upstreams
                        .has_served(remote, &name, None)
                        .await?
                    {
                        return Ok(false);
                    }
                }
                Ok(true)
            }
            _ => Ok(false),
        }
    }

    /// Like [`find_registry`], if the caller may use the registry.
    async fn named_registry(&self) -> Result<Option<(NamedRegistry, &str)>, OciError> {
        Ok(match find_registry(self.context, self.image).await? {
            Some(found) if self.may_use(&found.0).await? => Some(found),
            _ => None,
        })
    }

    async fn may_use(&self, named: &NamedRegistry) -> Result<bool, RegistryError> {
        let upstreams = &self.context.upstreams;
        match upstreams.check_read(&self.caller.viewer, named).await {
            Err(RegistryError::PackageNotFound) => Ok(false),
            checked => checked.map(|()| true),
        }
    }

    /// Whether a local image, even a hidden or deleted one, has the requested name.
    async fn is_local_name(&self) -> Result<bool, RegistryError> {
        let owner = Owners::Named(self.image.owner.clone());
        Ok(self.find(&owner, &self.image.package).await?.is_taken)
    }

    /// Whether the name begins with that of an account, even a hidden, disabled or renamed one.
    async fn is_below_account(&self) -> Result<bool, OciError> {
        let query = "SELECT id FROM users WHERE name_key = $1 \
             UNION ALL SELECT user_id FROM user_redirects WHERE name_key = $1";
        let db = &self.context.registry.db;
        let found: Vec<i64> = db.fetch_all(sql!(query, self.image.owner)).await?;
        Ok(!found.is_empty())
    }

    async fn find(&self, owners: &Owners, name: &str) -> Result<NameMatches, RegistryError> {
        let registry = &self.context.registry;
        registry.find_by_name(owners, PACKAGE_TYPE, name).await
    }

    /// Serves `name` from a registry's owners, or else from the first remote that has the image.
    async fn serve(
        &self,
        named: &NamedRegistry,
        remotes: &[Remote],
        name: &str,
    ) -> Result<Option<Response>, OciError> {
        let (mut policy, mut images) = (Policy::default(), Vec::new());
        for remote in remotes {
            images.push(RemoteImage::new(self.context, remote, name)?);
        }
        if let Settings::Virtual(settings) = &named.settings {
            policy = Policy::of(settings);
            if policy.merges(name) || images.iter().any(|image| policy.merges(&image.name)) {
                images.retain(|image| policy.allows(&image.name));
                return Box::pin(self.serve_merged(settings, name, (&images, &policy))).await;
            }
            let (found, ..) = self.find_member_image(settings, name).await?;
            if found.is_taken {
                return self.serve_member_image(settings, found).await;
            }
        }
        // Of two spellings, such as `alpine` and `library/alpine`, only the upstream's is matched.
        images.retain(|image| policy.allows(&image.name));
        if images.is_empty() && !remotes.is_empty() {
            let message = format!("this registry's rules do not allow {name} from upstreams");
            return Err(Code::Denied.error(message));
        }
        let upstreams = &self.context.upstreams;
        let full_name = images.first().map_or(name, |image| &image.name);
        let candidates = upstreams
            .candidates(named, remotes, full_name, None)
            .await?;
        images.retain(|image| (candidates.remotes.iter()).any(|it| it.id == image.remote.id));
        for (index, image) in images.iter().enumerate() {
            if index + 1 == images.len() || image.exists().await? {
                let served = image.serve(self, &policy).await?;
                if served.is_some() && self.is_for_manifest() {
                    upstreams.bind_remote(&candidates, image.remote).await?;
                }
                return Ok(served);
            }
        }
        Ok(None)
    }

    /// Finds an image of a virtual registry's owners, as `{image}` or as `{owner}/{image}`.
    /// Returns the owners and the name by which it was looked up too.
    async fn find_member_image<'n>(
        &self,
        settings: &VirtualSettings,
        name: &'n str,
    ) -> Result<(NameMatches, Owners, &'n str), OciError> {
        let owners = Owners::Ids(settings.owners.clone());
        let found = self.find(&owners, name).await?;
        let Some((owner, rest)) = name.split_once('/').filter(|_| !found.is_taken) else {
            return Ok((found, owners, name));
        };
        let organizations = &self.context.state.forge.organizations;
        let namespace = organizations.follow_namespace_even_hidden(&Viewer::Anonymous, owner);
        Ok(match namespace.await?.map(|it| it.owner.id) {
            Some(id) if settings.owners.contains(&id) => {
                let owner = Owners::Ids(vec![id]);
                (self.find(&owner, rest).await?, owner, rest)
            }
            _ => (found, owners, name),
        })
    }

    async fn serve_member_image(
        &self,
        settings: &VirtualSettings,
        found: NameMatches,
    ) -> Result<Option<Response>, OciError> {
        let rank = |owner| settings.owners.iter().position(|id| *id == owner);
        let Some((_, guarded)) = found.exact.into_iter().min_by_key(|it| rank(it.0)) else {
            return Ok(None);
        };
        let head = match self
            .context
            .registry
            .read(&self.caller.viewer, guarded)
            .await
        {
            Ok(head) => head,
            Err(error) => return Err(refusal(&self.caller, error)),
        };
        let local = ImageName::new(head.owner.to_ascii_lowercase(), head.name);
        self.context.set_alias(self.image);
        let served = read_local(self.context, &local, self.endpoint).await;
        served.map(Some)
    }

    fn not_found(&self) -> OciError {
        let image = self.image;
        match self.endpoint {
            Endpoint::Manifest(reference) => crate::pull::unknown_manifest(image, reference),
            Endpoint::Blob(digest) => crate::pull::unknown_blob(image, digest),
            _ => RegistryError::PackageNotFound.into(),
        }
    }
}
