//! Responses against Microsoft's OpenAPI file, whose path is in `WINGET_OPENAPI`.

use registry_testkit::harness::Harness;
use registry_testkit::harness::client::Shell;
use serde_json::json;

use super::{BASE, form, manifests, search_request};

#[tokio::test(flavor = "multi_thread")]
async fn responses_match_the_published_schemas() {
    let Some(path) = std::env::var_os("WINGET_OPENAPI") else {
        return println!(
            "SKIPPED: WINGET_OPENAPI does not name WinGet-1.10.0.yaml of winget-cli-restsource"
        );
    };
    let Some(shell) = Shell::with(&["python3"]) else {
        return;
    };
    let h = Harness::start(crate::registry_systems::ALL).await;
    assert_eq!(
        h.send(form(BASE, &manifests(), &[b"setup"])).await.status,
        201
    );
    let get = async |path: &str| h.get(&format!("{BASE}/{path}")).await.json();
    let search = async |body| h.send(search_request(BASE, &body)).await.json();
    let responses = json!([
        ["InformationResponse", get("information").await],
        [
            "ManifestSingleResponse",
            get("packageManifests/Acme.Demo").await
        ],
        [
            "ManifestSingleResponse",
            get("packageManifests/Acme.Absent").await
        ],
        ["ManifestSearchResponse", search(json!({})).await],
        ["BadRequestError", search(json!({"Query": 1})).await],
        ["NotFoundError", get("absent").await],
    ]);
    shell.write("responses.json", responses.to_string());
    shell.write("openapi.yaml", std::fs::read(path).unwrap());
    shell.write("validate.py", include_str!("validate.py"));
    let output = shell
        .run("python3 validate.py openapi.yaml responses.json")
        .await;
    assert!(output.contains("6 responses, 0 errors"), "{output}");
}
