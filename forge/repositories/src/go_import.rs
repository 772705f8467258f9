//! The page from which the `go` command learns where a module's repository is
//! (<https://go.dev/ref/mod#vcs-find>).

use axum::Extension;
use axum::extract::Request;
use axum::middleware::Next;
use axum::response::{Html, IntoResponse, Response};
use domain::accounts::UserName;
use frontend_core::request::BaseUrl;
use http::Uri;
use maud::{DOCTYPE, html};

/// Middleware that responds to `?go-get=1` on any path at or below a repository. It wraps all
/// routes, since a package may have the name of a page, such as `tags`.
///
/// The response is computed from the path alone. It needs no credentials, and is the same for a
/// private repository and a missing one.
#[boxed::future]
pub async fn go_import(
    Extension(base): Extension<BaseUrl>,
    request: Request,
    next: Next,
) -> Response {
    let Some((owner, name)) = parse(request.uri()).filter(|_| request.method().is_safe()) else {
        return next.run(request).await;
    };
    let url = format!("{}/{owner}/{name}", base.as_str());
    let root = url.split_once("://").map_or("", |(_, rest)| rest);
    let url = url.strip_suffix(".git").unwrap_or(&url);
    let source = format!("{url}/src/HEAD{{/dir}}");
    let page = html! {
        (DOCTYPE)
        html {
            head {
                meta name="go-import" content={ (root) " git " (url) ".git" };
                meta name="go-source" content={ (root) " _ " (source) " " (source) "/{file}#L{line}" };
            }
            body { "go get " (root) }
        }
    };
    Html(page.into_string()).into_response()
}

/// Returns the owner and repository name in a request of the `go` command.
fn parse(uri: &Uri) -> Option<(&str, &str)> {
    uri.query()?.split('&').find(|pair| *pair == "go-get=1")?;
    let mut segments = uri.path().split('/').skip(1);
    let (owner, name) = (segments.next()?, segments.next()?);
    let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || b"-._".contains(&byte);
    let is_valid = UserName::new(owner).is_ok() && !name.is_empty() && name.bytes().all(is_plain);
    is_valid.then_some((owner, name))
}
