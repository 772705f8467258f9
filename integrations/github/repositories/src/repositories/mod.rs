//! Repositories and their settings.

mod about;
mod create;
mod keys;
mod list;
mod manage;
mod properties;
mod settings;
mod stars;

use github_core::Routes;

pub(crate) use list::load_page;

pub(crate) fn routes() -> Routes {
    about::routes()
        .merge(create::routes())
        .merge(keys::routes())
        .merge(list::routes())
        .merge(manage::routes())
        .merge(properties::routes())
        .merge(stars::routes())
}
