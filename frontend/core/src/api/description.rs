use std::sync::{Arc, LazyLock, OnceLock};

use serde_json::Value;

type Render = Box<dyn FnOnce() -> String + Send>;

/// The OpenAPI description of all mounted routes. Pages get it as a request extension.
#[derive(Clone, Debug)]
pub struct ApiDescription(Arc<(LazyLock<String, Render>, OnceLock<Value>)>);

impl ApiDescription {
    /// Wraps the function that renders the JSON text on first use.
    pub fn new(render: Render) -> Self {
        Self(Arc::new((LazyLock::new(render), OnceLock::new())))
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
