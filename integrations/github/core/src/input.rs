//! Query strings and JSON bodies, read with the lenient parser of `/api/v1`.

use std::collections::BTreeMap;
use std::sync::Arc;

use axum::extract::{FromRequest, Request};
use frontend_core::AppState;
pub use frontend_core::api::Query;
pub use frontend_core::api::json::Body;
use frontend_core::api::json::{parse, read};
use frontend_core::limits::JSON_BYTES;
use serde::Deserialize;
use serde::de::{DeserializeOwned, IgnoredAny};

use crate::{Error, Result};

/// A JSON body in which `null` differs from an absent field.
#[derive(Debug)]
pub struct Patch<T>(pub T, pub Nulls);

/// The top-level fields of a body that are `null`.
#[derive(Clone, Debug, Default)]
pub struct Nulls(Vec<String>);

impl Nulls {
    fn parse(body: &[u8]) -> Result<Self> {
        let mut fields: BTreeMap<String, Option<IgnoredAny>> = parse(body)?;
        fields.retain(|_, value| value.is_none());
        Ok(Self(fields.into_keys().collect()))
    }

    /// Returns whether a field was sent as `null`.
    pub fn contains(&self, field: &str) -> bool {
        self.0.iter().any(|name| name.eq_ignore_ascii_case(field))
    }
}

impl<T: DeserializeOwned> FromRequest<Arc<AppState>> for Patch<T> {
    type Rejection = Error;

    async fn from_request(request: Request, state: &Arc<AppState>) -> Result<Self> {
        let body = read(request, state, JSON_BYTES).await?;
        Ok(Self(parse(&body)?, Nulls::parse(&body)?))
    }
}

/// The direction of a sort.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Direction {
    /// Ascending.
    Asc,
    /// Descending.
    Desc,
}

/// Splits a parameter such as `bug, ui` into its non-empty items.
pub fn comma_list(text: &str) -> Vec<String> {
    let items = text
        .split(',')
        .map(str::trim)
        .filter(|item| !item.is_empty());
    items.map(str::to_owned).collect()
}
