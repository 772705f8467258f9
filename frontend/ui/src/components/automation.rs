//! Notes about automations, for the pages that show one or that end somebody's access.

use domain::AccountId;
use domain::automations::{Kind, Pause, Tally};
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
    let own = tallies
        .iter()
        .filter(|it| it.responsible_id == user && it.kind != Kind::ServiceToken);
    let parts = Vec::from_iter(own.map(|it| {
        let noun = it.kind.noun();
        plural(it.total, noun, &format!("{noun}s"))
    }));
    (!parts.is_empty()).then(|| parts.join(", "))
}

/// Renders a reminder of the service tokens whose secrets a user knows. `list` is the page that lists them.
pub fn issued_tokens(tallies: &[Tally], user: AccountId, list: &str) -> Markup {
    let issued = tallies
        .iter()
        .find(|it| it.responsible_id == user && it.kind == Kind::ServiceToken);
    html! {
        @if let Some(tally) = issued {
            p {
                "This user issued " strong { (plural(tally.total, "service token", "service tokens")) }
                ". Such tokens keep working after their issuer leaves. " a href=(list) { "Review and rotate" }
            }
        }
    }
}
