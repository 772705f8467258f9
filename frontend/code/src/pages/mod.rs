//! Web pages of repositories, rendered on the server and usable without scripts.
//!
//! A repository that the visitor may not see gets the 404 page. Repository text is escaped, or passes
//! through `frontend_markup`, which sanitises it.

mod aliases;
mod archive;
mod blame;
mod branches;
mod commit;
mod commits;
mod compare;
mod context;
mod diff;
mod edit;
mod find;
mod go_import;
mod location;
mod raw;
mod routes;
mod search;
mod source;
mod status;
mod summary;
mod tags;
mod toolbar;

pub(crate) use commit::patch_response;
pub use compare::changes as render_comparison;
pub use context::CodePage;
pub use diff::{
    convert_hunk, layout as diff_layout, load_file as load_file_diff, read_text,
    render as render_diff,
};
pub use go_import::go_import;
pub use location::short_id;
pub(crate) use routes::routes;
pub use status::{status_icon, status_rows};
pub use summary::commit_list;
