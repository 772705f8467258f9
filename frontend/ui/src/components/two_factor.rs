use frontend_core::auth::ENROLL_PATH;
use maud::html;

use crate::components::Alert;

/// Renders the notice that organisations withhold the visitor's access for lack of a second factor.
pub fn two_factor_notice(organizations: &str) -> Alert {
    Alert::warning(html! {
        "Two-factor authentication is required by " strong { (organizations) } ". "
        a href=(ENROLL_PATH) { "Set it up" } " to get your access back."
    })
}
