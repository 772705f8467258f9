//! The parts of every request.

use std::sync::Arc;

use axum::extract::FromRequestParts;
use domain::Viewer;
use frontend_core::AppState;
use github_core::{Context, Error, Media, Result};
use github_models::issues::services;
use http::request::Parts;
use review_merge::Merger;
use review_pulls::Pulls;
use review_reviews::Reviews;
use tracker_core::Tracker;

/// The caller, the use cases and the requested media type. It checks no permission.
pub(crate) struct Api {
    pub(crate) cx: Context,
    pub(crate) merger: Merger,
    pub(crate) media: Media,
}

impl FromRequestParts<Arc<AppState>> for Api {
    type Rejection = Error;

    async fn from_request_parts(parts: &mut Parts, state: &Arc<AppState>) -> Result<Self> {
        let Ok(cx) = Context::from_request_parts(parts, state).await;
        let merger = parts.extensions.get().ok_or_else(Error::not_found)?;
        Ok(Self {
            merger: services(&cx, merger),
            media: Media::of(&parts.headers),
            cx,
        })
    }
}

impl Api {
    pub(crate) fn viewer(&self) -> &Viewer {
        &self.cx.viewer
    }

    pub(crate) fn reviews(&self) -> &Reviews {
        &self.merger.reviews
    }

    pub(crate) fn pulls(&self) -> &Pulls {
        &self.reviews().pulls
    }

    pub(crate) fn tracker(&self) -> &Tracker {
        &self.pulls().tracker
    }
}
