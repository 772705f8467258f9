//! The page components that issues, pull requests, boards and time tracking share. Their routes and
//! assets are in `tracker-pages`.
//!
//! * [`Context`] is a request for a page of a repository. It renders the list of either kind.
//! * [`Conversation`] renders the header, timeline, reply form and side bar of one issue or pull
//!   request. Their forms post to `/issues/{index}/…`, which serves both kinds.
//! * [`CommentCard`], [`Editor`] and the functions here are for texts that other crates store.

mod context;
mod conversation;
mod editor;
mod extension;
mod limits;
mod list;
mod live;
mod parts;
mod triage;

pub use context::{Context, Result, extract, page_error, refusal};
pub use conversation::{
    CommentCard, Conversation, Timeline, event_row, post_action, post_anchor, reaction_bar,
};
pub use editor::{Editor, Uploads, files_field};
pub use extension::{OptionalSection, Planning, PlanningPages, TimeTracking};
pub use list::dashboard::open_work;
pub use list::filter::search_filter;
pub use list::own_list;
pub use list::pulls::{PullLists, PullSource, PullSummary};
pub use list::query::{Query, Term};
pub use live::{follow, follow_manually};
pub use parts::{
    IssueState, due_date, format_day, label_chip, open_with, parse_day, percent_done, picker,
    progress, side_section, state_icon, user_link,
};
pub use triage::{Selection, Triage, milestone_or_none};
