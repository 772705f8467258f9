/// The content security policy of pages. Only images, such as badges, may come from other hosts.
pub(crate) const PAGE_POLICY: &str = "default-src 'none'; style-src 'self'; script-src 'self'; \
     img-src 'self' https: data:; media-src 'self'; connect-src 'self'; form-action 'self'; \
     base-uri 'none'; frame-ancestors 'none'";

/// Returns whether a path belongs to settings, the administration or signing in, whose pages show
/// tokens and keys.
pub(crate) fn may_show_secrets(path: &str) -> bool {
    let segments: Vec<&str> = path.split('/').skip(1).take(3).collect();
    matches!(
        segments[..],
        ["user" | "login", ..] | ["-", "admin", ..] | [_, _, "settings"]
    )
}
