//! The EditorConfig properties of a file.

mod glob;

use std::collections::BTreeMap;

use axum::Json;
use axum::extract::Path;
use frontend_content::{TreeNode, read_blob, resolve_commit};
use frontend_core::api::{ApiError, Query};
use frontend_markup::text::decode_lossy;
use git_id::ObjectId;
use git_pack::{Objects, ReadError};
use http::StatusCode;

use crate::contents::{Code, RefQuery};
use crate::limits::{EDITORCONFIG_BYTES, EDITORCONFIG_DEPTH};

type Properties = BTreeMap<String, String>;

/// The properties whose values are not case-sensitive.
const STANDARD: [&str; 7] = [
    "charset",
    "end_of_line",
    "indent_size",
    "indent_style",
    "insert_final_newline",
    "tab_width",
    "trim_trailing_whitespace",
];

/// Returns a file's properties for a path below its directory, and whether it has `root = true`.
fn evaluate(text: &str, path: &str) -> (Properties, bool) {
    let (mut properties, mut is_root, mut section_applies) = (Properties::new(), false, None);
    let lines = text
        .trim_start_matches('\u{feff}')
        .split(['\r', '\n'])
        .map(str::trim);
    for line in lines.filter(|line| !line.starts_with(['#', ';'])) {
        if let Some(name) = line
            .strip_prefix('[')
            .and_then(|rest| rest.strip_suffix(']'))
        {
            section_applies = Some(glob::matches(name, path));
        } else if let Some((key, value)) = line.split_once('=') {
            let (key, mut value) = (key.trim().to_lowercase(), value.trim().to_owned());
            match section_applies {
                None => is_root |= key == "root" && value.eq_ignore_ascii_case("true"),
                Some(false) => {}
                Some(true) => {
                    if STANDARD.contains(&key.as_str()) {
                        value.make_ascii_lowercase();
                    }
                    properties.insert(key, value);
                }
            }
        }
    }
    (properties, is_root)
}

/// Combines the files from the path's directory upwards, of which the nearest wins.
fn collect(
    objects: &Objects,
    commit: &ObjectId,
    path: &str,
) -> Result<Result<Properties, ApiError>, ReadError> {
    let (mut combined, mut budget) = (None, EDITORCONFIG_BYTES);
    for end in path.rmatch_indices('/').map(|(at, _)| at + 1).chain([0]) {
        let (directory, rest) = path.split_at(end);
        let file = TreeNode::follow(objects, commit, &format!("{directory}.editorconfig"))?;
        let Some(file) = file.filter(|file| file.mode.is_file()) else {
            continue;
        };
        let Some(bytes) = read_blob(objects, &file.id, budget)? else {
            let limit = EDITORCONFIG_BYTES >> 10;
            let message = format!("the .editorconfig files of this path exceed {limit} KiB");
            return Ok(Err(ApiError::invalid(message)));
        };
        budget -= bytes.len() as u64;
        let (mut properties, is_root) = evaluate(&decode_lossy(&bytes), rest);
        properties.append(&mut combined.unwrap_or_default());
        combined = Some(properties);
        if is_root {
            break;
        }
    }
    let missing = || ApiError::new(StatusCode::NOT_FOUND, "there is no .editorconfig file");
    Ok(combined.ok_or_else(missing))
}

/// Gets the EditorConfig properties of a file, which need not exist.
#[utoipa::path(
    get,
    path = "/repos/{owner}/{repo}/editorconfig/{*filepath}",
    tag = "repository",
    operation_id = "repoGetEditorConfig",
    params(("filepath" = String, Path, description = "The path of the file"), RefQuery),
    responses((status = 200, body = BTreeMap<String, String>)),
)]
pub(crate) async fn get(
    Code { view, .. }: Code,
    Path((_, _, path)): Path<(String, String, String)>,
    Query(query): Query<RefQuery>,
) -> Result<Json<Properties>, ApiError> {
    if path.matches('/').count() > EDITORCONFIG_DEPTH {
        let message = format!("a path has at most {EDITORCONFIG_DEPTH} directories");
        return Err(ApiError::invalid(message));
    }
    let commit = resolve_commit(&view, &query.revision).await?;
    let read = view.run(move |services| collect(services.objects, &commit, &path));
    read.await?.map(Json)
}
