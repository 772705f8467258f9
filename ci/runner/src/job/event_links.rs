//! The links in `github.event`.
//!
//! A server without a public URL can only guess its address when it builds an event. A task has the
//! address by which the runner called it.

use ci_workflow::Value;

/// The fields of an event whose content is the user's.
const USER_FIELDS: [&str; 3] = ["client_payload", "inputs", "payload"];

/// Returns the server's URL in the event of a `github` context.
pub(super) fn base(github: &Value) -> Option<String> {
    let page = github
        .get("event")
        .get("repository")
        .get("html_url")
        .to_text();
    page.rsplitn(3, '/').nth(2).map(str::to_owned)
}

/// Makes the event's links begin with the task's `server_url`.
pub(super) fn rebase(github: &mut Value) {
    let server = github.get("server_url").to_text();
    if let Some(old) = base(github).filter(|old| *old != server) {
        let event = replace("", github.get("event"), &format!("{old}/"), &server);
        github.set("event", event);
    }
}

fn replace(name: &str, value: &Value, old: &str, new: &str) -> Value {
    match value {
        Value::String(text) if name.ends_with("url") || ["href", "compare"].contains(&name) => text
            .strip_prefix(old)
            .map_or_else(|| value.clone(), |path| format!("{new}/{path}").into()),
        Value::Array(items) => Value::array(items.iter().map(|it| replace(name, it, old, new))),
        Value::Object(_) if !USER_FIELDS.contains(&name) => Value::object(
            value
                .entries()
                .map(|(name, it)| (name, replace(name, it, old, new))),
        ),
        _ => value.clone(),
    }
}
