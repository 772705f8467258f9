//! Images that a virtual registry resolves by tag: each tag belongs to the first source that has it.

use std::collections::BTreeSet;

use axum::response::Response;
use domain::AccountId;
use http::StatusCode;
use registry_core::RegistryError;
use registry_upstream::{Policy, VirtualSettings};

use super::Pull;
use super::remote::RemoteImage;
use crate::endpoint::Endpoint;
use crate::error::OciError;
use crate::limits::MAX_LIST_ENTRIES;
use crate::lists;
use crate::name::{ImageName, Reference};
use crate::routes::read_local;
use crate::summary::PACKAGE_TYPE;

impl Pull<'_> {
    /// Serves a name from the owners, or else from the first remote that has the content.
    pub(super) async fn serve_merged(
        &self,
        settings: &VirtualSettings,
        name: &str,
        (images, policy): (&[RemoteImage<'_>], &Policy),
    ) -> Result<Option<Response>, OciError> {
        let (context, registry) = (self.context, &self.context.registry);
        let mut members = Vec::new();
        let (found, owners, local) = self.find_member_image(settings, name).await?;
        for (owner, guarded) in found.exact {
            let head = match registry.read(&self.caller.viewer, guarded).await {
                Err(RegistryError::PackageNotFound) => continue,
                head => head?,
            };
            members.push((
                owner,
                ImageName::new(head.owner.to_ascii_lowercase(), head.name),
            ));
        }
        context.set_alias(self.image);
        let version = match self.endpoint {
            Endpoint::Tags => {
                let members = Vec::from_iter(members.into_iter().map(|it| it.1));
                return self.merged_tags(&members, images).await;
            }
            Endpoint::Manifest(reference) => Some((*reference).to_owned()),
            Endpoint::Referrers(subject) => Some(subject.to_string()),
            _ => None,
        };
        if let Some(version) = version {
            let taken = registry
                .taken_versions(&owners, PACKAGE_TYPE, local)
                .await?;
            let holder =
                (settings.owners.iter()).find(|id| taken.contains(&(version.clone(), **id)));
            members.retain(|it| Some(&it.0) == holder);
            // A hidden or deleted tag is not replaced. A digest has the same content everywhere.
            if holder.is_some() && !version.contains(':') {
                return self.first_of(&members, (&[], policy)).await;
            }
        }
        self.first_of(&members, (images, policy)).await
    }

    /// Responds from the first source that has the content. A remote that fails is skipped if it may be,
    /// or if the request names a digest, which has the same content everywhere.
    async fn first_of(
        &self,
        members: &[(AccountId, ImageName)],
        (images, policy): (&[RemoteImage<'_>], &Policy),
    ) -> Result<Option<Response>, OciError> {
        for (_, local) in members {
            match Box::pin(read_local(self.context, local, self.endpoint)).await {
                Err(error) if matches!(error.status.as_u16(), 401 | 404) => {}
                served => return served.map(Some),
            }
        }
        let mut failure = None;
        for image in images {
            // An upstream lists no referrers for a manifest that it lacks, instead of failing.
            if let Endpoint::Referrers(subject) = self.endpoint
                && matches!(image.manifest(&Reference::Digest(*subject)).await, Ok(None))
            {
                continue;
            }
            match Box::pin(image.serve(self, policy)).await {
                Ok(None) => {}
                Err(error) if error.status == StatusCode::BAD_GATEWAY => {
                    let version = match self.endpoint {
                        Endpoint::Manifest(tag) if !tag.contains(':') => Some((*tag).to_owned()),
                        Endpoint::Referrers(subject) => Some(subject.to_string()),
                        _ => None,
                    };
                    let upstreams = &self.context.upstreams;
                    let all = Vec::from_iter(images.iter().map(|it| it.remote));
                    if let Some(version) = &version
                        && !upstreams
                            .may_skip(image.remote, &all, &image.name, Some(version))
                            .await?
                    {
                        return Err(error);
                    }
                    failure = failure.or(Some(error));
                }
                // The manifest that lists it may have come from a later remote.
                Err(error)
                    if error.status == StatusCode::FORBIDDEN
                        && matches!(self.endpoint, Endpoint::Blob(_)) =>
                {
                    failure = failure.or(Some(error));
                }
                served => return served,
            }
        }
        failure.map_or(Ok(None), Err)
    }

    async fn merged_tags(
        &self,
        members: &[ImageName],
        images: &[RemoteImage<'_>],
    ) -> Result<Option<Response>, OciError> {
        let (context, mut all) = (self.context, BTreeSet::new());
        let last = context.query.get("last").unwrap_or_default();
        for local in members {
            let access = context.open_for_pull(&self.caller, local).await?;
            all.extend(
                context
                    .registry
                    .tags(&access, last, MAX_LIST_ENTRIES + 1)
                    .await?,
            );
        }
        for image in images {
            all.extend(image.tags().await?.unwrap_or_default());
        }
        let exists = !(all.is_empty() && members.is_empty());
        exists
            .then(|| lists::upstream_tags(context, self.image, all))
            .transpose()
    }
}
