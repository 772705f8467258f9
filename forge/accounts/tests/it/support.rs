//! Helpers for REST requests, forms and the database.

use domain::organizations::NewOrganization;
use domain::{Namespace, User};
use platform_db::sql;
use platform_testkit::api::call;
use platform_testkit::{PASSWORD, Response, TestForge};
use serde_json::Value;

pub(crate) const ACCOUNT: &str = "/user/settings/account";

pub(crate) async fn get(forge: &TestForge, user: &str, path: &str) -> Value {
    call(forge, user, &format!("GET {path}"), 200).await.json()
}

/// Returns one field of each item of a list, separated by spaces.
pub(crate) fn column(list: &Value, field: &str) -> String {
    let items = list.as_array().unwrap().iter();
    let texts: Vec<_> = items
        .map(|item| item[field].to_string().replace('"', ""))
        .collect();
    texts.join(" ")
}

#[track_caller]
pub(crate) fn assert_page(response: &Response, status: u16, text: &str) {
    let page = response.text();
    assert!(
        response.status == status && page.contains(text),
        "{} {page}",
        response.status
    );
}

/// Returns the text between the first `start` and the next quotation mark.
pub(crate) fn quoted<'a>(page: &'a str, start: &str) -> &'a str {
    let (_, rest) = page
        .split_once(start)
        .unwrap_or_else(|| panic!("no {start} in {page}"));
    rest.split('"').next().unwrap()
}

/// Returns the fields of a new account's form.
pub(crate) fn credentials(name: &str) -> Vec<(&str, &str)> {
    vec![
        ("user_name", name),
        ("password", PASSWORD),
        ("retype", PASSWORD),
    ]
}

pub(crate) async fn organization(forge: &TestForge, owner: &User, name: &str) -> Namespace {
    let new = NewOrganization {
        name,
        ..NewOrganization::default()
    };
    forge.forge.organizations.create(owner, new).await.unwrap()
}

pub(crate) async fn texts(forge: &TestForge, query: &str) -> Vec<String> {
    forge.forge.db.fetch_all(sql!(query)).await.unwrap()
}

/// Returns the actor and target of each audit event with this action, sorted.
pub(crate) async fn audited(forge: &TestForge, action: &str) -> Vec<String> {
    let query = "SELECT actor_name || '>' || target AS entry FROM audit_events WHERE action = $1";
    let mut entries: Vec<String> = forge.forge.db.fetch_all(sql!(query, action)).await.unwrap();
    entries.sort();
    entries
}
