//! Stored tokens, grants, rules and subscriptions allow, refuse and cause what they did in the release.

use serde::Deserialize;
use serde_json::Value;

use super::client::Client;
use super::forge::Forge;
use super::recorded::compare;

/// The paths and branches of commits that a release accepted and that are refused on purpose.
const REFUSED_COMMITS: &[(&str, &str)] = &[
    // The rule for `release/*` applies besides the branch's own.
    (
        "/api/v1/repos/works/service/contents/new.txt",
        "release/open",
    ),
];

/// A request with the response that the release gave. `generator/probe.sh` writes them.
#[derive(Deserialize)]
struct Probe {
    /// The name of a token in the archive.
    user: String,
    method: String,
    path: String,
    body: Option<Value>,
    status: u16,
    /// A subset of the response.
    value: Option<Value>,
    /// Whether the response follows background work.
    polls: bool,
}

/// Sends the probes in order, since later ones depend on what earlier ones write.
pub(super) fn check(forge: &Forge) {
    let probes: Vec<Probe> = serde_json::from_slice(&forge.read("probes.json")).unwrap();
    assert!(!probes.is_empty());
    for mut probe in probes {
        let branch = probe.body.as_ref().and_then(|it| it["branch"].as_str());
        if branch.is_some_and(|branch| REFUSED_COMMITS.contains(&(&probe.path, branch))) {
            probe.status = 403;
        }
        let name = format!("{} {} as {}", probe.method, probe.path, probe.user);
        if probe.polls {
            forge.wait_for(&name, || probe.send(forge).is_empty().then_some(()));
        } else {
            let differences = probe.send(forge);
            assert!(differences.is_empty(), "{name}: {}", differences.join("\n"));
        }
    }
}

impl Probe {
    /// Sends the request, and returns how the response differs from the release's.
    fn send(&self, forge: &Forge) -> Vec<String> {
        let client = Client::new(forge, &["--oauth2-bearer", &forge.token(&self.user)]);
        let body = self.body.as_ref().map(Value::to_string);
        let mut options = vec!["-X", self.method.as_str()];
        if let Some(body) = body.as_deref() {
            options.extend(["-H", "content-type: application/json", "-d", body]);
        }
        let response = client.try_send(&self.path, &options);
        let mut differences = Vec::new();
        if response.status != self.status {
            let (expected, actual, text) = (self.status, response.status, response.text());
            differences.push(format!("the status was {expected} and is {actual}: {text}"));
        } else if let Some(expected) = &self.value {
            compare(&response.json(), expected, "response", &mut differences);
        }
        differences
    }
}
