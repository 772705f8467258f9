//! Signing in, sessions, two-factor authentication, GPG keys and the encryption key.

mod encryption;
mod gpg;
mod sessions;
mod two_factor;

use platform_db::sql;

use crate::forge::TestForge;

const SECURITY: &str = "/user/settings/security";

/// Returns the actor and target of each audit event with an action, sorted.
async fn events(forge: &TestForge, action: &str) -> Vec<String> {
    let query = "SELECT actor_name, target FROM audit_events WHERE action = $1 \
                 ORDER BY actor_name, target";
    let rows = forge.forge.db.fetch_all(sql!(query, action)).await;
    let rows: Vec<(String, String)> = rows.unwrap();
    let describe = |(actor, target)| format!("{actor}: {target}");
    rows.into_iter().map(describe).collect()
}

/// Returns the text between two marks.
fn between<'a>(text: &'a str, start: &str, end: &str) -> &'a str {
    let (_, rest) = text
        .split_once(start)
        .unwrap_or_else(|| panic!("no {start} in {text}"));
    rest.split_once(end).unwrap().0
}
