//! Notes about automations, for the pages that show one or that end somebody's access.

use domain::AccountId;
use domain::automations::{Pause, Tally};
use maud::{Markup, html};

use crate::format::plural;

/// Renders why an automation is paused, if it is. `list` is the page on which it is taken over.
pub fn pause_note(pause: Option<Pause>, list: &str) -> Markup {
    html! {
        @if let Some(pause) = pause {
            p.small {
                "Paused because " (pause.to_string()) ". "
                a href={ (list) "?paused=true" } { "Review paused automations" }
            }
        }
    }
}

/// Describes the automations that depend on a user, as in "1 deploy key, 2 webhooks".
pub fn describe_automations(tallies: &[Tally], user: AccountId) -> Option<String> {
    let own = tallies.iter().filter(|it| it.responsible_id == user);
    let parts = Vec::from_iter(own.map(|it| {
        let noun = it.kind.noun();
        plural(it.total, noun, &format!("{noun}s"))
    }));
    (!parts.is_empty()).then(|| parts.join(", "))
}
