//! Repositories over REST and as web pages: browsing, history, search, archives and edits.

mod api;
mod content;
mod limits;
mod manage;
mod pages;
mod shared;

use std::sync::Arc;

use axum::Router;
use domain::Unit;
use frontend_core::{AppState, Asset, Module, NavigationArea, NavigationEntry};
use frontend_ui::icons;
use utoipa_axum::router::OpenApiRouter;

pub use api::{
    Accounts, BranchCommit, Commit, CommitDetails, Contents, ContentsDetails, PathContents,
    RepoUrls, Verification, attribute_commits, attribute_tips, read_path,
};
pub use content::{
    ByWeight, CommitPatch, PatchFormat, SizedCache, TreeNode, Weight, create_branch, decode_path,
    delete_branch, format_diff, parent_tree, parse_pointer, read_blob, read_decoded_commit,
    sized_cache, truncate_lossy,
};
pub use manage::LicenseModule;
pub use pages::{
    CodePage, commit_list, convert_hunk, diff_layout, go_import, load_file_diff, read_text,
    render_comparison, render_diff, short_id, status_icon, status_rows,
};
pub use shared::{CommitSignatures, resolve_commit};

/// The repositories module.
#[derive(Debug)]
pub struct CodeModule;

impl Module for CodeModule {
    fn api_routes(&self) -> OpenApiRouter<Arc<AppState>> {
        api::routes()
    }

    fn page_routes(&self) -> Router<Arc<AppState>> {
        pages::routes().merge(manage::routes())
    }

    fn navigation(&self) -> Vec<NavigationEntry> {
        let code = NavigationEntry::new(NavigationArea::Repository, "Code", "");
        let mut entries = manage::navigation();
        entries.push(code.icon(icons::LuCode).order(10).unit(Unit::Code));
        entries
    }

    fn assets(&self) -> Vec<Asset> {
        vec![
            Asset::style(frontend_markup::STYLE),
            Asset::style(include_str!("../assets/code.css")),
            Asset::script("diff.js", frontend_markup::diff::SCRIPT),
            Asset::script("code.js", include_str!("../assets/code.js")),
        ]
    }
}
