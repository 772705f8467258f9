//! Records responses, and finds the documented query parameters that a route does not read.

use std::collections::HashMap;
use std::fs::{self, File};
use std::io::Write;
use std::path::PathBuf;
use std::sync::{LazyLock, Mutex};

use platform_testkit::Response;
use serde_json::{Value, json};

use crate::Client;

struct Recorder {
    file: File,
    /// The documented query parameters of the routes that have not been probed.
    parameters: HashMap<String, Vec<String>>,
}

static RECORDER: LazyLock<Option<Mutex<Recorder>>> = LazyLock::new(|| {
    let directory = PathBuf::from(std::env::var_os("GITHUB_API_RECORD")?);
    let parameters = fs::read(directory.join("parameters.json"))
        .expect("run `node e2e/github/schema.js prepare DIR` first");
    Some(Mutex::new(Recorder {
        file: File::create(directory.join(format!("{}.jsonl", std::process::id()))).unwrap(),
        parameters: serde_json::from_slice(&parameters).unwrap(),
    }))
});

/// Appends a response to this process's recording, if recording is on.
pub(crate) async fn record(client: &Client, line: &str, response: &Response) {
    let (Some(recorder), Some(template)) = (&*RECORDER, response.header("x-devflow-route")) else {
        return;
    };
    let route = format!("{} {template}", line.split(' ').next().unwrap());
    let mut entry = json!({
        "route": route,
        "request": line,
        "status": response.status,
        "type": response.header("content-type"),
        "body": serde_json::from_slice::<Value>(&response.body).ok(),
    });
    let unprobed = match response.status {
        200 => recorder.lock().unwrap().parameters.remove(&route),
        _ => None,
    };
    if let Some(parameters) = unprobed {
        entry["ignored"] = ignored_parameters(client, line, parameters).await.into();
        entry["served"] = client.by("").probe("GET /routes").await.json();
    }
    let text = format!("{entry}\n");
    recorder
        .lock()
        .unwrap()
        .file
        .write_all(text.as_bytes())
        .unwrap();
}

/// Repeats a GET request with each parameter given twice, which a route refuses if it reads it.
async fn ignored_parameters(client: &Client, line: &str, parameters: Vec<String>) -> Vec<String> {
    let separator = if line.contains('?') { '&' } else { '?' };
    let mut ignored = Vec::new();
    for name in parameters {
        let response = client
            .probe(&format!("{line}{separator}{name}=a&{name}=b"))
            .await;
        if response.status == 200 {
            ignored.push(name);
        }
    }
    ignored
}
