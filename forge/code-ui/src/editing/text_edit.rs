//! An editor's submission, and its three-way merge.

use std::collections::HashMap;
use std::hash::{DefaultHasher, Hash, Hasher};

use frontend_ui::components::Alert;
use frontend_ui::form::Errors;
use frontend_ui::format::plural;
use git_id::ObjectId;
use git_services::{MergedPart, merge_parts};
use http::StatusCode;
use maud::{Markup, Render, html};

use super::stored_text::{StoredText, normalize};
use crate::conflict::ConflictView;
use crate::limits::{MAX_EDIT_CONFLICT_BYTES, MAX_EDIT_CONFLICTS};

/// How often a request merges and commits, if the file changes in between.
pub const SAVE_ATTEMPTS: usize = 5;

/// The confirmation after an edit was merged.
pub const MERGED_MESSAGE: &str =
    "Your edit was merged with changes that were made in the meantime.";

/// The field that names the warnings which the user has seen.
const CONFIRMED_FIELD: &str = "_confirmed";

/// The part of an editor's form that is merged.
#[derive(Clone, Debug, Default)]
pub struct TextEdit {
    /// The path or title.
    pub name: String,
    /// The text, with LF line endings.
    pub content: String,
    /// The blob that the editor started from; `None` for a new file.
    pub base: Option<ObjectId>,
    /// The commit that the editor started from.
    pub commit: Option<ObjectId>,
    /// The other submitted fields, which include the resolutions.
    pub fields: HashMap<String, String>,
}

/// The edited file as it is now.
#[derive(Clone, Debug)]
pub struct Current {
    /// The path or title.
    pub name: String,
    /// The blob.
    pub id: ObjectId,
    /// `None` if the file is binary or too large.
    pub text: Option<StoredText>,
}

/// The versions with which an edit is merged.
#[derive(Clone, Debug, Default)]
pub struct Versions {
    /// The path or title that the editor started from.
    pub base_name: String,
    /// The text that the editor started from. Without it, every difference is a conflict.
    pub base: Option<StoredText>,
    /// `None` if the file does not exist.
    pub current: Option<Current>,
}

/// The result of merging an edit.
#[derive(Clone, Debug)]
pub struct MergedEdit {
    /// The path or title to save under.
    pub name: String,
    /// The bytes to save; `None` until the user has dealt with `conflicts`.
    pub content: Option<Vec<u8>>,
    /// Whether the result includes changes by others.
    pub is_merged: bool,
    /// The warnings and conflicts, for the form if it is shown again.
    pub conflicts: Markup,
}

impl MergedEdit {
    /// Returns the error of a form whose edit has no content to save yet.
    pub fn refusal() -> Errors {
        let message = "Your edit was not saved, because it conflicts with a change that was made in the meantime.";
        Errors::of("", message).with_status(StatusCode::CONFLICT)
    }
}

impl TextEdit {
    /// Reads a submitted form, given the names of its fields for the name and the base.
    pub fn from_fields(mut fields: HashMap<String, String>, name: &str, base: &str) -> Self {
        let mut take = |name: &str| fields.remove(name).unwrap_or_default();
        Self {
            name: take(name),
            content: normalize(&take("content")),
            base: take(base).parse().ok(),
            commit: take("commit").parse().ok(),
            fields,
        }
    }

    /// Returns another submitted field; empty if it is missing.
    pub fn field(&self, name: &str) -> &str {
        self.fields.get(name).map_or("", String::as_str)
    }

    /// Renders the hidden fields that a draft of the content keeps.
    pub fn base_fields(&self, base: &str) -> Markup {
        html! {
            @for (name, id) in [(base, self.base), ("commit", self.commit)] {
                input type="hidden" name=(name) value=(id.map(|id| id.to_string()).unwrap_or_default()) data-base-of="content";
            }
        }
    }

    /// Merges the edit into the current version. This compares texts, so call it on a blocking thread.
    pub fn merge(&self, versions: &Versions) -> MergedEdit {
        let (old_name, current) = (&versions.base_name, versions.current.as_ref());
        let (mut name, mut warnings, mut is_merged) = (&self.name, Vec::new(), false);
        let (mut text, mut views) = (Some(self.content.clone()), Vec::new());
        if current.is_none() && self.base.is_some() {
            warnings.push(format!(
                "“{old_name}” was deleted or renamed. Saving again creates “{name}” with your text."
            ));
        }
        if let Some(theirs) = current
            .map(|it| &it.name)
            .filter(|it| ![old_name, name].contains(it))
        {
            if name == old_name {
                (name, is_merged) = (theirs, true);
            } else {
                warnings.push(format!(
                    "“{old_name}” was renamed to “{theirs}”. Saving again renames it to “{name}”."
                ));
            }
        }
        if let Some(current) = current.filter(|it| Some(it.id) != self.base) {
            let base = versions
                .base
                .as_ref()
                .map(StoredText::editable)
                .unwrap_or_default();
            let parts = current
                .text
                .as_ref()
                .map(|it| merge_parts(&base, &self.content, &it.editable()));
            match parts.filter(|parts| fits_form(parts)) {
                Some(parts) => ((text, views), is_merged) = (self.resolve(&parts), true),
                None => warnings.push(format!(
                    "“{}” has changed too much to be merged here. Saving again replaces all of it with your text.",
                    current.name
                )),
            }
        }
        let confirmation = fingerprint(&(&warnings, current.map(|it| it.id)));
        let is_confirmed = warnings.is_empty() || self.field(CONFIRMED_FIELD) == confirmation;
        let stored = current
            .and_then(|it| it.text.as_ref())
            .or(versions.base.as_ref());
        MergedEdit {
            name: name.clone(),
            content: text.filter(|_| is_confirmed).map(|text| match stored {
                Some(stored) => stored.encode(&text),
                None => text.into_bytes(),
            }),
            is_merged,
            conflicts: render_conflicts(&warnings, &confirmation, &views),
        }
    }

    /// Returns the merged text if every conflict has a resolution, and the conflicts' fields.
    fn resolve(&self, parts: &[MergedPart]) -> (Option<String>, Vec<Markup>) {
        let clean = |index: usize| match parts.get(index) {
            Some(MergedPart::Clean(text)) => text.as_str(),
            _ => "",
        };
        let (mut text, mut views, mut is_resolved) = (String::new(), Vec::new(), true);
        for (index, part) in parts.iter().enumerate() {
            let MergedPart::Conflict([mine, theirs]) = part else {
                text += clean(index);
                continue;
            };
            let key = fingerprint(&(index, mine, theirs));
            let both = [end_line(mine).as_str(), theirs.as_str()].concat();
            let edited = normalize(self.fields.get(&format!("text-{key}")).unwrap_or(&both));
            let chosen = self.field(&format!("keep-{key}"));
            match chosen {
                "head" => text += mine,
                "base" => text += theirs,
                "both" => text += &both,
                "text" if both.ends_with('\n') => text += &end_line(&edited),
                "text" => text += &edited,
                _ => is_resolved = false,
            }
            let view = ConflictView {
                key: &key,
                legend: &format!("Conflict {}", views.len() + 1),
                context: [clean(index.saturating_sub(1)), clean(index + 1)],
                sides: [mine, theirs],
                labels: ["Keep yours", "Keep theirs", "Keep both, yours first"],
                chosen,
                text: &edited,
                // The user may change the content instead.
                is_required: false,
            };
            views.push(view.render());
        }
        (is_resolved.then_some(text), views)
    }
}

fn render_conflicts(warnings: &[String], confirmation: &str, views: &[Markup]) -> Markup {
    html! {
        @for warning in warnings { (Alert::warning(warning)) }
        @if !warnings.is_empty() { input type="hidden" name=(CONFIRMED_FIELD) value=(confirmation); }
        @if !views.is_empty() {
            section #edit-conflicts .card {
                header {
                    h2 { (plural(views.len() as u64, "conflict", "conflicts")) }
                    span.faint { "Choose the lines to keep, then save again. All other changes are merged." }
                }
                @for view in views { (view) }
            }
        }
    }
}

fn fits_form(parts: &[MergedPart]) -> bool {
    let sizes = parts.iter().filter_map(|part| match part {
        MergedPart::Conflict([mine, theirs]) => Some(mine.len() + theirs.len()),
        MergedPart::Clean(_) => None,
    });
    sizes.clone().count() <= MAX_EDIT_CONFLICTS && sizes.sum::<usize>() <= MAX_EDIT_CONFLICT_BYTES
}

fn end_line(text: &str) -> String {
    match text.is_empty() || text.ends_with('\n') {
        true => text.to_owned(),
        false => format!("{text}\n"),
    }
}

/// Hashes what the user decides on. If another build hashes differently, it only asks again.
fn fingerprint(value: &impl Hash) -> String {
    let mut hasher = DefaultHasher::new();
    value.hash(&mut hasher);
    format!("{:016x}", hasher.finish())
}
