//! Lists of things that cannot exist here. Clients read them on their way to something else.

use domain::permissions::authorize_browsing;
use domain::tokens::Category;
use frontend_core::permission::{AnyUnit, Read, Repo};
use github_core::{Context, Error, Paging, Result, Routes};

pub(crate) fn routes() -> Routes {
    let lists = ["autolinks", "comments", "invitations"];
    let routes = Routes::new().get("/user/repository_invitations", of_user);
    lists.iter().fold(routes, |all, list| {
        all.get(&format!("/repos/{{owner}}/{{repo}}/{list}"), of_repository)
    })
}

async fn of_repository(_: Repo<Read, AnyUnit>, paging: Paging) -> Result {
    Ok(paging.respond(&[(); 0], 0))
}

async fn of_user(cx: Context, paging: Paging) -> Result {
    Error::require(authorize_browsing(&cx.viewer, Category::User))?;
    cx.user().map(|_| paging.respond(&[(); 0], 0))
}
