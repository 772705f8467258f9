//! The page components that code, wikis and pull requests share: commit lists, diffs, statuses and
//! conflicts. Their routes and assets are in `frontend-code`.

mod comparison;
mod conflict;
mod context;
mod diff;
pub mod editing;
pub mod limits;
mod location;
mod patch;
mod rendered;
mod severity;
mod status;
mod subjects;
mod summary;
mod symbols;

pub use comparison::render_comparison;
pub use conflict::ConflictView;
pub use context::{CodePage, WritePage};
pub use diff::{
    CUT_DIFF, diff_layout, diff_links, load_file_diff, mark_generated, render_diff,
    render_text_diff,
};
pub use location::{Location, commit_url, page_url, parent};
pub use patch::patch_response;
pub use rendered::{RenderedKind, rendered_switch};
pub use severity::{rating_badge, severity_badge, severity_tone};
pub use status::{status_icon, status_link, status_rows};
pub use subjects::Subjects;
pub use summary::{
    CommitSummary, Person, Summaries, commit_list, commit_list_at, path_commit_list,
    signature_badge,
};
pub use symbols::{has_symbols, outline_button};
