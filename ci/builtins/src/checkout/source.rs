//! Decides from which server `actions/checkout` fetches, and which token goes there.

use crate::archives::Service;
use crate::programs::input;
use crate::{Error, Invocation};

use super::options::Options;

/// Points the options at another server if the repository is there. That server never gets the
/// job's token, and gets the input `token` only if the step names the server too.
pub(super) async fn choose(call: &Invocation<'_>, options: &mut Options<'_>) -> Result<(), Error> {
    let named = input(call, "github-server-url").trim_end_matches('/');
    if named.eq_ignore_ascii_case(&call.server_url) || (named.is_empty() && options.is_own) {
        return Ok(());
    }
    let url = format!(
        "{}/api/actions/checkout-sources/{}",
        call.server_url, options.repository
    );
    let request = || call.http.get(&url).bearer_auth(&call.runtime_token);
    // Without an answer, nothing comes from the upstream.
    let sources = Service(call).json(request).await.unwrap_or_default();
    if named.is_empty() {
        if let Some(upstream) = sources["upstream"].as_str() {
            call.step.log(&format!(
                "Fetching {} from {upstream}, without a token",
                options.repository
            ));
            (options.server, options.token) = (upstream.to_owned(), "");
        }
    } else if sources["public_url"] != named {
        let is_valid =
            url::Url::parse(named).is_ok_and(|it| matches!(it.scheme(), "http" | "https"));
        if !is_valid || named.contains(|it: char| !it.is_ascii_graphic() || "\"\\=?#@".contains(it))
        {
            return Err(Error(
                "the input 'github-server-url' must be an http:// or https:// URL without credentials".into(),
            ));
        }
        options.server = named.to_owned();
        if options.token == call.token {
            options.token = "";
        }
    }
    Ok(())
}
