//! Keeps anonymous visitors out of a site that requires signing in.

use axum::response::{IntoResponse, Redirect, Response};
use frontend_core::permission::authenticate_download;
use http::request::Parts;
use http::{StatusCode, header};

use crate::visitor::Visitor;

/// The pages that lead to a session, or that a secret in their link protects.
const OPEN_PAGES: [&str; 14] = [
    "/-/theme",
    "/login",
    "/logout",
    "/notifications/unsubscribe",
    "/user/activate_email",
    "/user/forgot_password",
    "/user/invitation",
    "/user/login",
    "/user/oauth2",
    "/user/recover_account",
    "/user/saml",
    "/user/sign_up",
    "/user/sso",
    "/user/two_factor",
];

/// Returns the response for an anonymous visitor, unless the page is open or the request has credentials.
pub(crate) async fn refusal(visitor: &Visitor, request: &Parts) -> Option<Response> {
    let mut rests = OPEN_PAGES
        .iter()
        .filter_map(|page| visitor.path().strip_prefix(page));
    if rests.any(|rest| rest.is_empty() || rest.starts_with('/')) {
        return None;
    }
    // Scripts download files with a token. The page itself still treats them as anonymous.
    match authenticate_download(&mut request.clone(), visitor.state()).await {
        Ok(true) => None,
        Err(error) => Some(error.into_response()),
        // A script that followed the redirect would save the sign-in page as its download.
        Ok(false)
            if request
                .headers
                .get(header::ACCEPT)
                .is_some_and(|it| it == "*/*")
                && visitor.path() != "/"
                && !request.headers.contains_key("sec-fetch-mode") =>
        {
            let challenge = [(header::WWW_AUTHENTICATE, "Basic realm=\"DevFlow Code\"")];
            Some(
                (
                    StatusCode::UNAUTHORIZED,
                    challenge,
                    "this site requires signing in\n",
                )
                    .into_response(),
            )
        }
        Ok(false) => Some(Redirect::to(&visitor.sign_in_path()).into_response()),
    }
}
