//! Creating, changing and deleting releases, and generating their notes.

use axum::extract::Path;
use frontend_core::permission::Write;
use frontend_releases::{
    Latest, ReleaseContext, ReleaseEdit, ReleaseError, Selector, append_notes,
};
use github_core::{Body, Context, Error, Result, Unsupported, created, no_content, ok};
use serde::Deserialize;
use serde_json::{Value, json};

use super::read::model;
use super::{IdPath, translate};

/// How often a release is saved while the other jobs of a matrix save it too.
const ATTEMPTS: usize = 10;

#[derive(Default, Deserialize)]
#[serde(default)]
pub(super) struct ReleaseInput {
    tag_name: Option<String>,
    target_commitish: Option<String>,
    name: Option<String>,
    body: Option<String>,
    draft: Option<bool>,
    prerelease: Option<bool>,
    /// Text, which some clients send as a boolean.
    make_latest: Option<Value>,
    generate_release_notes: bool,
}

#[derive(Deserialize)]
pub(super) struct NotesInput {
    tag_name: String,
    #[serde(default)]
    target_commitish: String,
    previous_tag_name: Option<String>,
    #[serde(default, rename = "configuration_file_path")]
    _configuration_file_path: Unsupported,
}

/// Returns the name of a tag, for which workflows often pass `github.ref`.
fn short_tag(name: &str) -> &str {
    name.strip_prefix("refs/tags/").unwrap_or(name)
}

impl ReleaseInput {
    fn edit(&self) -> Result<ReleaseEdit<'_>> {
        let latest = self
            .make_latest
            .as_ref()
            .map(Value::to_string)
            .unwrap_or_default();
        Ok(ReleaseEdit {
            tag: self.tag_name.as_deref().map(short_tag),
            target: self.target_commitish.as_deref(),
            tag_message: None,
            title: self.name.as_deref(),
            notes: self.body.as_deref(),
            is_draft: self.draft,
            is_prerelease: self.prerelease,
            latest: match latest.trim_matches('"') {
                "" => None,
                "true" => Some(Latest::Yes),
                "false" => Some(Latest::No),
                "legacy" => Some(Latest::ByDate),
                _ => {
                    let message = "make_latest must be true, false or legacy";
                    return Err(Error::invalid("Release", "make_latest", message));
                }
            },
            allows_pending_tags: true,
        })
    }
}

pub(super) async fn create(
    cx: Context,
    releases: ReleaseContext<Write>,
    Body(input): Body<ReleaseInput>,
) -> Result {
    let mut edit = input.edit()?;
    let tag = edit
        .tag
        .ok_or_else(|| Error::missing_field("Release", "tag_name"))?;
    let mut notes = edit.notes.unwrap_or_default().to_owned();
    if input.generate_release_notes {
        let generated = releases.generate_notes(tag, edit.target.unwrap_or_default(), None);
        notes = append_notes(&notes, &generated.await.map_err(translate)?);
        edit.title = edit.title.filter(|title| !title.is_empty()).or(Some(tag));
    }
    edit.notes = Some(&notes);
    let release = releases
        .store
        .save(&releases.writer(), None, edit)
        .await
        .map_err(translate)?;
    Ok(created(&model(&cx, &releases, release).await?))
}

pub(super) async fn update(
    cx: Context,
    releases: ReleaseContext<Write>,
    Path((_, _, id)): IdPath,
    Body(input): Body<ReleaseInput>,
) -> Result {
    let (edit, writer) = (input.edit()?, releases.writer());
    for _ in 0..ATTEMPTS {
        let old = releases.release(Selector::Id(id)).await?;
        match releases.store.save(&writer, Some(&old), edit).await {
            Ok(release) => return Ok(ok(&model(&cx, &releases, release).await?)),
            Err(ReleaseError::Changed) => {}
            Err(error) => return Err(translate(error)),
        }
    }
    Err(ReleaseError::Changed.into())
}

pub(super) async fn delete(releases: ReleaseContext<Write>, Path((_, _, id)): IdPath) -> Result {
    let release = releases.release(Selector::Id(id)).await?;
    releases.store.delete(&releases.repo, &release).await?;
    Ok(no_content())
}

pub(super) async fn generate_notes(
    releases: ReleaseContext<Write>,
    Body(input): Body<NotesInput>,
) -> Result {
    let tag = short_tag(&input.tag_name);
    let previous = input
        .previous_tag_name
        .as_deref()
        .filter(|tag| !tag.is_empty());
    let notes = releases.generate_notes(tag, &input.target_commitish, previous.map(short_tag));
    let notes = notes.await.map_err(translate)?;
    Ok(ok(&json!({ "name": tag, "body": notes })))
}
