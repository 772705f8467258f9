use std::marker::PhantomData;
use std::ops::Deref;
use std::sync::Arc;

use axum::extract::FromRequestParts;
use domain::permissions::{Audience, authorize_organization_part};
use domain::tokens::{Category, Level, TokenPermission};
use domain::{Namespace, Viewer};
use http::request::Parts;
use serde::Deserialize;

use crate::AppState;
use crate::api::ApiError;
use crate::permission::{markers, path_parameters, redirect};

/// The people who may use a route, as a type parameter of [`Org`].
pub trait OrgAudience: Send + Sync {
    /// The audience that the viewer must be in.
    const AUDIENCE: Audience;
    /// A permission that a token may name instead of the organisation's scope. The handler checks it.
    const ALTERNATIVE: Option<TokenPermission> = None;
}

/// Everyone who may see the organisation, on a route that creates a repository in it.
#[derive(Clone, Copy, Debug)]
pub struct Creators;

impl OrgAudience for Creators {
    const AUDIENCE: Audience = Audience::Anyone;
    const ALTERNATIVE: Option<TokenPermission> = Some(TokenPermission::Administration);
}

markers! {
    OrgAudience::AUDIENCE: Audience;
    /// Everyone who may see the organisation.
    Anyone = Audience::Anyone;
    /// Its owners and members.
    Members = Audience::Members;
    /// Its owners and the billing role.
    Billing = Audience::Billing;
    /// Its owners.
    Owners = Audience::Owners;
}

/// The organisation named by the path parameter `org`, in whose audience `A` the viewer is. A token
/// needs `read:organization` for GET and HEAD, and `write:organization` for other methods, or the
/// [`TokenPermission`] that is among the route's extensions. A former name is redirected.
#[derive(Clone, Debug)]
pub struct Org<A> {
    namespace: Namespace,
    audience: PhantomData<A>,
}

impl<A: OrgAudience> Org<A> {
    /// Checks a request's viewer against an organisation that was loaded for that viewer.
    pub fn authorize(parts: &Parts, found: Option<Namespace>) -> Result<Self, ApiError> {
        let viewer = parts.extensions.get().unwrap_or(&Viewer::Anonymous);
        let found = found.filter(|found| found.owner.is_organization);
        let namespace = found.ok_or_else(ApiError::not_found)?;
        let level = match parts.method.is_safe() {
            true => Level::Read,
            false => Level::Write,
        };
        let permission = parts.extensions.get::<TokenPermission>().copied();
        let has_alternative = (viewer.signed_in().zip(A::ALTERNATIVE))
            .is_some_and(|(who, it)| who.scopes.permissions().contains_key(&it));
        if !(has_alternative && namespace.is_visible_to(viewer)) {
            ApiError::require(authorize_organization_part(
                viewer,
                A::AUDIENCE,
                level,
                permission.filter(|it| it.category() == Category::Organization),
                &namespace,
            ))?;
        }
        domain::read_only::note_owner(namespace.owner.id.0);
        Ok(Self {
            namespace,
            audience: PhantomData,
        })
    }

    /// Returns the organisation.
    pub fn into_inner(self) -> Namespace {
        self.namespace
    }
}

impl<A> Deref for Org<A> {
    type Target = Namespace;

    fn deref(&self) -> &Namespace {
        &self.namespace
    }
}

#[derive(Deserialize)]
struct OrgPath {
    org: String,
}

impl<A: OrgAudience> FromRequestParts<Arc<AppState>> for Org<A> {
    type Rejection = ApiError;

    async fn from_request_parts(
        parts: &mut Parts,
        state: &Arc<AppState>,
    ) -> Result<Self, ApiError> {
        let OrgPath { org: name } = path_parameters(parts).await?;
        let viewer = parts.extensions.get().unwrap_or(&Viewer::Anonymous);
        let found = state
            .forge
            .organizations
            .follow_namespace(viewer, &name)
            .await?;
        let org = Self::authorize(parts, found)?;
        if !org.owner.name.eq_ignore_ascii_case(&name) {
            return Err(redirect(
                parts,
                "organisation",
                &[&name],
                &[&org.owner.name],
            ));
        }
        Ok(org)
    }
}
