//! The content of the page that refuses an edit.

use maud::{Markup, PreEscaped, html};

use super::StoredForm;
use super::controls::{self, Kind};
use super::merge::Merge;
use super::snapshot::Snapshot;
use crate::components::Alert;

/// Renders the edits of a form that cannot be shown any more. Secrets have no digests, so they are left out.
pub(super) fn unsaved(reason: &str, rendered: &Snapshot, submitted: &[(String, String)]) -> Markup {
    let edits = submitted
        .iter()
        .filter(|(name, value)| rendered.is_edited(name, value));
    html! {
        (Alert::error(reason))
        dl.properties { @for (name, value) in edits {
            dt { "Your " (name.replace('_', " ")) }
            dd { pre.box tabindex="0" { (value) } }
        } }
    }
}

/// Renders the form with the merged values, below both values of each conflict. The form is based
/// on the stored values, so saving it again replaces them.
pub(super) fn render(form: &StoredForm, merge: &Merge, has_files: bool) -> Markup {
    let (start, end) = form.html.rsplit_once(&form.content).unwrap_or_default();
    let secrets = form
        .controls
        .iter()
        .zip(&merge.fields)
        .filter(|(control, (_, values))| {
            control.kind == Kind::Secret && values.iter().any(|value| !value.is_empty())
        });
    let value = |text: &str| html! { @if text.is_empty() { em { "Empty" } } @else { pre.box tabindex="0" { (text) } } };
    let explanation = html! {
        p {
            "Nothing was saved, because somebody changed these values after you opened the form. "
            "It still has your changes. Check them, then save again."
        }
        @for conflict in &merge.conflicts {
            p { strong { (conflict.label) } }
            dl.properties {
                dt { "Current value" }
                dd { @if let Some(stored) = &conflict.stored { (value(stored)) } @else { em { "Deleted" } } }
                dt { "Your value" }
                dd { (value(&conflict.submitted)) }
            }
        }
        @for (control, _) in secrets {
            p { "Secrets are never sent back. If “" (control.label(0)) "” is empty, enter it again." }
        }
        @if has_files { p { "If your files are no longer selected, choose them again." } }
    };
    html! {
        (PreEscaped(start))
        (Alert::error(explanation))
        (PreEscaped(controls::fill(&form.content, &merge.fields)))
        (PreEscaped(end))
    }
}
