//! Package types for model files: ONNX, PyTorch and TensorFlow.
//!
//! They share their routes and their index. A version is a set of files that are published together.
//! Each type inspects its model files by streaming and seeking, and writes the code that loads them.

mod index;
mod instructions;
mod onnx;
mod protobuf;
mod pytorch;
mod report;
mod routes;
mod tensorflow;

use std::cmp::Ordering;

use async_trait::async_trait;
use axum::response::Response;
use registry_common::file_names::{MAX_VERSION_BYTES, check_name, is_plain};
use registry_protocol::{
    Context, Fetch, Format, Instruction, PackageIndex, Result, Setup, Upstream,
};
use semver::Version;

/// The types of this crate.
pub const ALL: &[&dyn Format] = &[&Kind::Onnx, &Kind::PyTorch, &Kind::TensorFlow];

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Kind {
    Onnx,
    PyTorch,
    TensorFlow,
}

/// Parses a semantic version that may start with `v`, have leading zeros or lack its last numbers.
fn parse_version(text: &str) -> Option<Version> {
    let bare = text.strip_prefix('v').unwrap_or(text);
    let (numbers, label) = bare.split_at(bare.find('-').unwrap_or(bare.len()));
    let mut numbers = numbers.splitn(3, '.').map(|it| it.parse::<u64>().ok());
    let [major, minor, patch] = std::array::from_fn(|_| numbers.next().unwrap_or(Some(0)));
    let parsed = Version::parse(&format!("{}.{}.{}{label}", major?, minor?, patch?)).ok();
    parsed.filter(|_| is_plain(text) && text.len() <= MAX_VERSION_BYTES)
}

#[async_trait]
impl Format for Kind {
    fn name(&self) -> &'static str {
        match self {
            Self::Onnx => "onnx",
            Self::PyTorch => "pytorch",
            Self::TensorFlow => "tensorflow",
        }
    }

    fn title(&self) -> &'static str {
        match self {
            Self::Onnx => "ONNX",
            Self::PyTorch => "PyTorch",
            Self::TensorFlow => "TensorFlow",
        }
    }

    fn canonical_name(&self, name: &str) -> Result<String> {
        check_name(name)
    }

    fn compare_versions(&self, a: &str, b: &str) -> Ordering {
        (parse_version(a), a).cmp(&(parse_version(b), b))
    }

    fn is_prerelease(&self, version: &str) -> bool {
        parse_version(version).is_some_and(|it| !it.pre.is_empty())
    }

    fn index_marks(&self) -> &'static [&'static str] {
        &[r#""versions""#, r#""model_path""#, "\n[]"]
    }

    async fn handle(&self, context: &Context) -> Result<Response> {
        routes::handle(*self, context).await
    }

    fn instructions(&self, setup: &Setup<'_>) -> Vec<Instruction> {
        instructions::steps(*self, setup)
    }

    fn public_upstream(&self) -> Option<&'static str> {
        (*self == Self::PyTorch).then_some("https://download.pytorch.org/models")
    }

    async fn fetch_package(&self, upstream: &Upstream, name: &str) -> Result<Option<PackageIndex>> {
        let name = name.to_owned();
        let Some(bytes) = upstream.get(Fetch::index(&name)).await? else {
            let mut listed = self.fetch_catalog(upstream, "").await?.into_iter();
            return Ok(listed.find(|it| it.name.eq_ignore_ascii_case(&name)));
        };
        let parse = move || index::parse(name, &bytes).map(Some);
        upstream.blocking(parse).await
    }

    async fn fetch_catalog(&self, upstream: &Upstream, _: &str) -> Result<Vec<PackageIndex>> {
        if *self == Self::Onnx
            && let Some(bytes) = upstream.get(Fetch::index(onnx::manifest::PATH)).await?
        {
            return upstream
                .blocking(move || onnx::manifest::parse(&bytes))
                .await;
        }
        Ok(Vec::new())
    }
}
