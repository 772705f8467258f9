//! The colours and labels of severities.

use frontend_ui::components::Tone;
use maud::{Markup, html};
use scan_core::Severity;

/// Returns the colour of a severity.
pub fn severity_tone(severity: Severity) -> Tone {
    match severity {
        Severity::Critical | Severity::High => Tone::Danger,
        Severity::Medium => Tone::Warning,
        Severity::Low => Tone::Info,
        Severity::Info => Tone::Neutral,
    }
}

/// Renders a severity as a coloured label.
pub fn severity_badge(severity: Severity) -> Markup {
    html! { span class={ "badge " (severity_tone(severity).class()) " security-" (severity) } { (severity) } }
}

/// Renders the severity of an advisory. An unrated one shows what it counts as only if that is not the default.
pub fn rating_badge(severity: Severity, is_unrated: bool) -> Markup {
    html! {
        @if is_unrated {
            span class={ "badge " (Tone::Warning.class()) } title={ "It counts as " (severity) "." } { "unrated" } " "
        }
        @if !is_unrated || severity != Severity::Medium { (severity_badge(severity)) }
    }
}
