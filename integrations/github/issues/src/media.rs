//! The fields `body_html` and `body_text`, which media types ask for.

use domain::{DbError, Repository};
use futures_util::future::BoxFuture;
use github_core::{Media, Result};
use github_models::issues::plain_text;
use serde::Serialize;
use serde_json::Value;
use serde_json::value::{RawValue, to_raw_value};

use crate::api::Api;

/// A serialized model, or a list of them.
pub(crate) type Json = Box<RawValue>;

fn encode_error(error: serde_json::Error) -> DbError {
    DbError::Encode(error.to_string())
}

impl Api {
    /// Serializes a model or a list, with the forms of `body` that the request accepts.
    pub(crate) fn present<'a>(
        &'a self,
        repository: &'a Repository,
        model: &impl Serialize,
    ) -> BoxFuture<'a, Result<Json>> {
        Box::pin(self.render_bodies(repository, to_raw_value(model)))
    }

    async fn render_bodies(
        &self,
        repository: &Repository,
        json: serde_json::Result<Json>,
    ) -> Result<Json> {
        let json = json.map_err(encode_error)?;
        if !matches!(self.media, Media::Html | Media::Text | Media::Full) {
            return Ok(json);
        }
        let mut value: Value = serde_json::from_str(json.get()).map_err(encode_error)?;
        let mut items = match &mut value {
            Value::Array(items) => Vec::from_iter(items),
            item => vec![item],
        };
        items.retain(|item| item["body"].is_string());
        let texts = Vec::from_iter(items.iter().filter_map(|item| item["body"].as_str()));
        let rendered = self
            .tracker()
            .render(self.viewer(), repository, &texts)
            .await?;
        for (item, html) in items.into_iter().zip(rendered) {
            let html = html.into_string();
            if self.media != Media::Html {
                item["body_text"] = plain_text(&html).into();
            }
            if self.media != Media::Text {
                item["body_html"] = html.into();
            }
        }
        Ok(to_raw_value(&value).map_err(encode_error)?)
    }
}
