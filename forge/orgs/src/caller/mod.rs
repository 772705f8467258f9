//! The use cases of members, teams and collaborators, with the permission rules that all APIs share.
//!
//! They take an organisation or a repository from an extractor, which has checked the token's scope.

mod collaborators;
mod members;
mod teams;

use domain::permissions::{Reason, authorize_browsing, privileged_user};
use domain::tokens::Category;
use domain::{Access, Organizations, User, Viewer};
use frontend_core::AppState;
use frontend_core::api::ApiError;

/// The viewer on whose behalf a use case runs.
#[derive(Clone, Copy, Debug)]
pub struct Caller<'a> {
    state: &'a AppState,
    viewer: &'a Viewer,
}

impl<'a> Caller<'a> {
    /// Returns the viewer for the repositories of an organisation or a team. A token that covers only organisations
    /// sees the public ones.
    pub fn repository_reader(self) -> &'a Viewer {
        match authorize_browsing(self.viewer, Category::Repository) {
            Access::Granted => self.viewer,
            _ => &Viewer::Anonymous,
        }
    }

    /// Binds the use cases to a viewer.
    pub fn new(state: &'a AppState, viewer: &'a Viewer) -> Self {
        Self { state, viewer }
    }

    /// Returns the viewer's account, unless its token is limited to public resources.
    pub fn privileged_user(self) -> Result<&'a User, ApiError> {
        if self.viewer.user().is_none() {
            ApiError::require(Access::SignIn)?;
        }
        privileged_user(self.viewer).ok_or_else(|| ApiError::forbidden(Reason::PublicOnly))
    }
}

impl Caller<'_> {
    /// Finds a user whatever its visibility. Reveal it only as a member or a collaborator.
    #[boxed::future]
    pub async fn any_user(&self, name: &str) -> Result<User, ApiError> {
        let found = self.state.forge.accounts.by_name_even_disabled(name);
        found.await?.ok_or_else(ApiError::not_found)
    }

    fn organizations(&self) -> &Organizations {
        &self.state.forge.organizations
    }
}

fn permit_if(is_permitted: bool) -> Result<(), ApiError> {
    match is_permitted {
        true => Ok(()),
        false => Err(ApiError::forbidden(Reason::NotPermitted)),
    }
}
