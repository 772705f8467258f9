//! Debian packages.

use std::cmp::Ordering;

use async_trait::async_trait;
use axum::response::Response;
use registry_protocol::{Context, Format, Instruction, Result, Setup};

#[derive(Debug)]
pub(crate) struct Debian;

#[async_trait]
impl Format for Debian {
    fn name(&self) -> &'static str {
        "debian"
    }

    fn title(&self) -> &'static str {
        "Debian"
    }

    fn canonical_name(&self, name: &str) -> Result<String> {
        Ok(name.to_owned())
    }

    fn compare_versions(&self, a: &str, b: &str) -> Ordering {
        a.cmp(b)
    }

    async fn handle(&self, context: &Context) -> Result<Response> {
        Err(context.unknown_route())
    }

    fn instructions(&self, _: &Setup<'_>) -> Vec<Instruction> {
        Vec::new()
    }
}
