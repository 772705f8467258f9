//! The licences of an upstream's gem, which the compact index leaves out.

use async_trait::async_trait;
use registry_protocol::{Inspector, RequestedVersion, Result};

#[async_trait]
impl Inspector for super::RubyGems {
    fn ecosystem(&self) -> &'static str {
        "RubyGems"
    }

    fn is_metadata(&self, file_name: &str) -> bool {
        file_name.ends_with(".gemspec.rz")
    }

    async fn licenses(&self, version: &RequestedVersion<'_>) -> Result<Vec<String>> {
        (version.inspect(version.file(".gem"), super::gem::licenses)).await
    }
}
