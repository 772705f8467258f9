//! The search for users and organisations.

use domain::accounts::{DirectoryFilter, UserSort};
use domain::permissions::authorize_browsing;
use domain::tokens::Category;
use github_core::models::SimpleUser;
use github_core::search::{Term, parse};
use github_core::{Context, Direction, Error, Paging, Query, Result, Routes};
use serde::{Deserialize, Serialize};

use crate::shared::require_value;

pub(crate) fn routes() -> Routes {
    Routes::new().get("/search/users", search)
}

#[derive(Deserialize)]
struct SearchQuery {
    q: String,
    sort: Option<String>,
    order: Option<Direction>,
}

#[derive(Serialize)]
struct Match {
    #[serde(flatten)]
    user: SimpleUser,
    score: f32,
}

async fn search(cx: Context, Query(query): Query<SearchQuery>, paging: Paging) -> Result {
    Error::require(authorize_browsing(&cx.viewer, Category::User))?;
    require_value("sort", query.sort.as_deref(), "joined")?;
    let mut filter = to_filter(&cx, &parse(&query.q)?).await?;
    if query.sort.is_some() {
        filter.sort = UserSort::Created;
        filter.is_descending = query.order != Some(Direction::Asc);
    }
    let accounts = &cx.state.forge.accounts;
    let page = accounts
        .directory(&cx.viewer, &filter, paging.slice())
        .await?;
    let matches = page.items.iter().map(|user| Match {
        user: SimpleUser::of(user, &cx.urls),
        score: 1.0,
    });
    Ok(paging.respond_search(&matches.collect::<Vec<_>>(), page.total))
}

async fn to_filter(cx: &Context, terms: &[Term]) -> Result<DirectoryFilter> {
    let (mut filter, mut fields) = (DirectoryFilter::default(), Vec::new());
    for term in terms {
        match (
            term.qualifier.as_deref(),
            term.value.to_ascii_lowercase().as_str(),
        ) {
            _ if term.is_negated => return Err(term.unsupported()),
            (None, _) => filter.words.push(term.value.clone()),
            (Some("type"), "user") => filter.is_organization = Some(false),
            (Some("type"), "org" | "organization") => filter.is_organization = Some(true),
            (Some("in"), _)
                if term
                    .values
                    .iter()
                    .all(|field| field == "login" || field == "name") =>
            {
                fields.extend(term.values.iter().map(String::as_str));
            }
            (Some("user" | "org"), login) => {
                let id = cx.find_account(login).await?.map(|account| account.id);
                filter.ids.get_or_insert_default().extend(id);
            }
            _ => return Err(term.unsupported()),
        }
    }
    if !fields.is_empty() {
        filter.skips_name = !fields.contains(&"login");
        filter.skips_full_name = !fields.contains(&"name");
    }
    Ok(filter)
}
