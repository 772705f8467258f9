//! `actions/upload-artifact/merge`: a download and an upload, in a temporary directory.

use std::collections::BTreeMap;

use async_trait::async_trait;

use super::download::find_own;
use super::files::{blocking, failed};
use super::{DownloadArtifact, Inputs, Service, UploadArtifact, unknown_input};
use crate::confined::Dir;
use crate::{Builtin, Error, Invocation};

const INPUTS: &str = "name pattern separate-directories delete-merged retention-days \
                      compression-level include-hidden-files";

pub(crate) struct MergeArtifacts;

#[async_trait]
impl Builtin for MergeArtifacts {
    fn unsupported_input(&self, inputs: &BTreeMap<String, String>) -> Option<String> {
        unknown_input(inputs, INPUTS)
    }

    async fn run(&self, call: &Invocation<'_>) -> Result<(), Error> {
        let inputs = Inputs(call);
        let name = inputs.get("name").unwrap_or("merged-artifacts");
        let pattern = inputs.get("pattern").unwrap_or("*");
        let is_flat = !inputs.flag("separate-directories")?;
        let must_delete = inputs.flag("delete-merged")?;
        let scratch =
            tempfile::TempDir::with_prefix_in("merge", &call.job_directory).map_err(failed)?;
        let mut inner = Invocation {
            inputs: BTreeMap::from([("pattern".into(), pattern.into())]),
            files: Dir::new(scratch.path()).map_err(failed)?,
            workspace: scratch.path().to_owned(),
            ..call.clone()
        };
        let mut artifacts = find_own(&inner).await?;
        // The result of an earlier attempt is replaced.
        artifacts.retain(|it| it.name != name);
        if artifacts.is_empty() {
            return Err(Error(format!(
                "the run has no artifacts that match {pattern:?}"
            )));
        }
        let ids = Vec::from_iter(artifacts.iter().map(|it| it.id.as_str())).join(",");
        inner.inputs = BTreeMap::from([
            ("artifact-ids".into(), ids),
            ("merge-multiple".into(), is_flat.to_string()),
        ]);
        // This version gives a single artifact a directory too.
        inner.env.insert("GITHUB_ACTION_REF".into(), "v4".into());
        DownloadArtifact.run(&inner).await?;

        inner.inputs.clone_from(&call.inputs);
        for (input, value) in [
            ("name", name),
            ("path", "."),
            ("if-no-files-found", "error"),
        ] {
            inner.inputs.insert(input.into(), value.into());
        }
        UploadArtifact.run(&inner).await?;
        if must_delete {
            for artifact in artifacts {
                Service(call).delete_artifact(&artifact.name).await?;
            }
        }
        blocking(move |_| scratch.close()).await
    }
}
