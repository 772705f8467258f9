//! Starting points for a new branch rule.

use frontend_ui::components::Button;
use frontend_ui::visitor::Visitor;
use maud::{Markup, html};

use super::form::Input;

struct Preset {
    name: &'static str,
    description: &'static str,
    approvals: u8,
    switches: &'static [&'static str],
}

#[rustfmt::skip]
const PRESETS: [Preset; 3] = [
    Preset { name: "Basic", description: "Writers may push, but not force-push or delete.", approvals: 0, switches: &["enable_push"] },
    Preset {
        name: "Reviewed", description: "Changes need a pull request with one current approval.", approvals: 1,
        switches: &["dismiss_stale_approvals", "block_on_rejected_reviews"],
    },
    Preset {
        name: "Strict", description: "Changes need two approvals, code owners, resolved threads and passing checks.", approvals: 2,
        switches: &["dismiss_stale_approvals", "block_on_rejected_reviews", "require_code_owner_approval", "require_last_push_approval",
            "require_resolved_threads", "enable_status_check"],
    },
];

fn chosen(visitor: &Visitor) -> Option<&'static Preset> {
    let name = visitor.query("preset")?;
    PRESETS.iter().find(|it| it.name == name)
}

/// Fills in the preset that the address names.
pub(super) fn apply(visitor: &Visitor, input: &mut Input) {
    if let Some(preset) = chosen(visitor) {
        input.insert(
            "required_approvals".to_owned(),
            preset.approvals.to_string(),
        );
        input.extend(
            preset
                .switches
                .iter()
                .map(|it| ((*it).to_owned(), "true".to_owned())),
        );
    }
}

/// Renders a link to each preset, and describes the chosen one.
pub(super) fn links(visitor: &Visitor) -> Markup {
    html! {
        p.row {
            "Start from a preset:"
            @for preset in &PRESETS { span title=(preset.description) { (Button::link(preset.name, visitor.query_with("preset", preset.name)).small()) } }
            @if let Some(preset) = chosen(visitor) { span.faint { (preset.description) } }
        }
    }
}
