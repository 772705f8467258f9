//! Reads the configuration files, which come from the default branch.

use frontend_core::api::ApiError;
use git_store::View;
use serde::de::DeserializeOwned;

use crate::Result;

pub(crate) const AGENT: [&str; 2] = [".devflow/agent.yml", ".devflow/agent.yaml"];
pub(crate) const DEPENDABOT: [&str; 2] = [".github/dependabot.yml", ".github/dependabot.yaml"];
const FILE_BYTES: usize = 64 << 10;
const NODES: usize = 20_000;

pub(crate) fn parse<T: DeserializeOwned>(bytes: &[u8]) -> Result<T, String> {
    if bytes.len() > FILE_BYTES {
        return Err(format!("it is larger than {} KiB", FILE_BYTES >> 10));
    }
    let mut options = serde_saphyr::options! {
        with_snippet: false,
        budget: serde_saphyr::budget! { max_nodes: NODES, max_depth: 16 },
    };
    options.alias_limits.max_total_replayed_events = NODES;
    let file = frontend_markup::text::decode(bytes).ok_or("it is not a text file")?;
    serde_saphyr::from_str_with_options(&file.text, options)
        .map_err(|error| format!("{:.300}", error.to_string()))
}

/// Reads the first of the paths that exists. A faulty file is an invalid request.
pub(crate) async fn read<T: DeserializeOwned>(view: &View, paths: [&str; 2]) -> Result<Option<T>> {
    for path in paths {
        if let Some(head) = view.refs().head_id()
            && let Some(bytes) = ci_engine::read_file(view, head, path).await?
        {
            return parse(&bytes)
                .map(Some)
                .map_err(|cause| ApiError::invalid(format!("{path} is faulty: {cause}")));
        }
    }
    Ok(None)
}

/// Splits the errors that a user must correct from those that a retry may overcome.
pub(crate) fn refusal<T>(result: Result<T>) -> Result<Result<T, String>> {
    match result {
        Err(error) if error.status().is_client_error() => Ok(Err(error.message().to_owned())),
        result => result.map(Ok),
    }
}
