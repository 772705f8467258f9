//! The types through their HTTP interfaces and with their real clients.

mod helm;
mod terraform;
mod vagrant;

use platform_testkit::Request;
use registry_infrastructure::ALL;
use registry_protocol::{Release, Setup};
use registry_testkit::harness::Harness;
use serde_json::Value;

fn put(path: &str, content: Vec<u8>) -> Request {
    Request::new("PUT", path).body("application/octet-stream", content)
}

/// Returns one step of a type's instructions for a release in a private registry.
fn step(
    h: &Harness,
    (format, url): (&str, &str),
    title: &str,
    package: (&str, &Release),
) -> String {
    let setup = Setup {
        url,
        label: "alice",
        is_private: true,
        package: Some(package),
    };
    let steps = h.server.format(format).unwrap().instructions(&setup);
    steps.into_iter().find(|it| it.title == title).unwrap().text
}

/// Returns the `version` of each entry of a JSON array.
fn versions(entries: &Value) -> Vec<String> {
    let entries = entries.as_array().unwrap().iter();
    Vec::from_iter(entries.map(|it| it["version"].as_str().unwrap().to_owned()))
}

/// Returns the stored details of all versions.
async fn details(h: &Harness) -> Vec<Value> {
    let query = platform_db::sql!("SELECT details FROM registry_details");
    let texts: Vec<String> = h.forge.forge.db.fetch_all(query).await.unwrap();
    Vec::from_iter(texts.iter().map(|it| serde_json::from_str(it).unwrap()))
}
