//! The building blocks of pages. Each is a function that returns markup, or a builder that is
//! spliced into `html!`. Boxes, lists and tables are plain classes: see the [crate] documentation.

mod alert;
mod automation;
mod avatar;
mod button;
mod chart;
mod copy;
mod icon;
mod link;
mod menu;
mod pager;
mod rows;
mod section;
mod statistics;
mod time;
mod two_factor;

pub use alert::{Alert, Tone, badge};
pub use automation::{describe_automations, issued_tokens, pause_note};
pub use avatar::Avatar;
pub use button::Button;
pub use chart::Chart;
pub use copy::{code_block, copy_button, copy_field};
pub use icon::icon;
pub use link::{Link, breadcrumbs, counter, external_link, tabs};
pub use menu::Menu;
pub use pager::{Pager, search_form};
pub use rows::{account_row, repository_badges, repository_icon, repository_row};
pub use section::{DangerZone, EmptyState, Heading};
pub use statistics::{Stat, meter};
pub use time::{date, relative_seconds, relative_time};
pub use two_factor::two_factor_notice;
