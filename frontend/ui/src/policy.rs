use http::{HeaderName, HeaderValue, header};

/// The content security policy of pages: only this server's styles, images and form targets.
pub(crate) const PAGE_POLICY: &str = "default-src 'none'; style-src 'self'; img-src 'self'; \
     form-action 'self'; base-uri 'none'; frame-ancestors 'none'";

/// Returns the header for a policy.
pub(crate) fn content_policy(policy: &'static str) -> (HeaderName, HeaderValue) {
    (
        header::CONTENT_SECURITY_POLICY,
        HeaderValue::from_static(policy),
    )
}
