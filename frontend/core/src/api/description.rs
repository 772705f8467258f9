use std::sync::{Arc, OnceLock};

use serde_json::Value;

/// The OpenAPI description of all mounted routes. Pages get it as a request extension.
#[derive(Clone, Debug)]
pub struct ApiDescription(Arc<(String, OnceLock<Value>)>);

impl ApiDescription {
    /// Wraps the description's JSON text.
    pub fn new(text: String) -> Self {
        Self(Arc::new((text, OnceLock::new())))
    }

    /// Returns the JSON text.
    pub fn text(&self) -> &str {
        &self.0.0
    }

    /// Returns the document, which is parsed on first use.
    pub fn document(&self) -> &Value {
        let parse = || serde_json::from_str(self.text()).unwrap_or_default();
        self.0.1.get_or_init(parse)
    }
}
