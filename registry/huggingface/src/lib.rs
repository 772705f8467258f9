//! The Hugging Face Hub API for models and data sets.
//!
//! A repository is a package, its commits are versions, and its branches and tags are aliases.

mod card;
mod commit;
mod error;
mod files;
mod ignore;
mod info;
mod lfs;
mod operations;
mod refs;
mod remote;
mod repo;
mod repos;
mod revision;
mod routes;
mod tree;
mod xet;

use std::cmp::Ordering;

use async_trait::async_trait;
use axum::response::Response;
use registry_protocol::{Context, Error, Format, Instruction, Result, Setup};

use crate::refs::{MAIN, is_commit_id};
use crate::repo::{Kind, Repo};

/// The types of this crate.
pub const ALL: &[&dyn Format] = &[&HuggingFace];

const TYPE: &str = "huggingface";

#[derive(Debug)]
struct HuggingFace;

#[async_trait]
impl Format for HuggingFace {
    fn name(&self) -> &'static str {
        TYPE
    }

    fn title(&self) -> &'static str {
        "Hugging Face"
    }

    fn canonical_name(&self, name: &str) -> Result<String> {
        Ok(Repo::of_package(name)?.name)
    }

    fn ignores_case(&self) -> bool {
        true
    }

    /// A commit's id starts with its time.
    fn compare_versions(&self, a: &str, b: &str) -> Ordering {
        a.cmp(b)
    }

    fn has_commits(&self) -> bool {
        true
    }

    fn default_alias(&self) -> &'static str {
        MAIN
    }

    fn index_marks(&self) -> &'static [&'static str] {
        &[r#""siblings""#, r#""branches""#]
    }

    async fn handle(&self, context: &Context) -> Result<Response> {
        (routes::handle(context).await).or_else(error::Failure::into_result)
    }

    fn error_response(&self, error: &Error) -> Response {
        error::response(error)
    }

    fn instructions(&self, setup: &Setup<'_>) -> Vec<Instruction> {
        let package = setup.package.filter(|(_, it)| is_commit_id(&it.version));
        let package = package.and_then(|(name, it)| Some((Repo::of_package(name).ok()?, it)));
        let (kind, id, revision) = match &package {
            Some((repo, release)) => (repo.kind, repo.id(), release.version.as_str()),
            None => (Kind::Model, "NAMESPACE/NAME", MAIN),
        };
        let (repo_type, option, import, load) = match kind {
            Kind::Model => (
                "model",
                "",
                "transformers import AutoModel",
                "model = AutoModel.from_pretrained",
            ),
            Kind::Dataset => (
                "dataset",
                " --repo-type dataset",
                "datasets import load_dataset",
                "data = load_dataset",
            ),
        };
        let (url, token) = (setup.url, "HF_TOKEN=\"$DEVFLOW_TOKEN\"");
        // Without either, the clients send their saved token for huggingface.co.
        let (access, argument) = match setup.is_private {
            true => (token, "os.environ[\"DEVFLOW_TOKEN\"]"),
            false => ("HF_HUB_DISABLE_IMPLICIT_TOKEN=1", "False"),
        };
        let variables = format!("HF_ENDPOINT={url} {access}");
        let mut install = format!("hf download {id}{option} --revision {revision}");
        let mut code = format!("from {import}\n\n{load}(\"{id}\", revision=\"{revision}\")");
        let mut steps = Vec::new();
        if setup.is_hosted() {
            install = format!("{variables} {install}");
            code = format!(
                "import os\nfrom huggingface_hub import snapshot_download\nfrom {import}\n\n\
                 path = snapshot_download(\"{id}\", repo_type=\"{repo_type}\", revision=\"{revision}\",\n    \
                 endpoint=\"{url}\", token={argument})\n{load}(path)"
            );
        } else {
            steps.push(Instruction::commands(
                "Set up",
                format!("export {variables}"),
            ));
        }
        let publish = format!("HF_ENDPOINT={url} {token} hf upload {id} .{option}");
        steps.extend([
            Instruction::commands("Install", install),
            Instruction::file("Load", "main.py", code),
            Instruction::commands("Publish", publish),
        ]);
        steps
    }

    fn public_upstream(&self) -> Option<&'static str> {
        Some("https://huggingface.co")
    }
}
