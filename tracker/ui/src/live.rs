//! The marker by which a page follows changes. `tracker-live` serves its script.

use frontend_ui::visitor::Visitor;
use maud::{Markup, html};
use tracker_core::Topic;

/// Makes the page refresh the elements with these ids, or without any all of it, when a topic changes.
pub fn follow(visitor: &Visitor, topics: &[Topic], ids: &[&str]) -> Markup {
    marker(visitor, topics, Some(ids.join(" ")))
}

/// Makes the page emit `live:change` when a topic changes, and leaves the update to its own script.
pub fn follow_manually(visitor: &Visitor, topics: &[Topic]) -> Markup {
    marker(visitor, topics, None)
}

fn marker(visitor: &Visitor, topics: &[Topic], ids: Option<String>) -> Markup {
    let names: Vec<String> = topics.iter().map(Topic::to_string).collect();
    html! {
        span hidden data-follow=(names.join(" ")) data-follow-since=(visitor.now().millis())
            data-follow-manual[ids.is_none()] data-follow-ids=[ids] {}
    }
}
