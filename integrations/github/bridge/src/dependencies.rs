//! The dependency graph: comparisons, the bill of materials, and snapshots from builds.

use std::collections::BTreeMap;

use frontend_core::permission::{AnyUnit, Read, Repo};
use github_core::{Error, Result, Routes, Time, created, encode_segment, ok};
use github_models::alerts::{ecosystem, ghsa_id};
use serde_json::{Value, json};

use crate::call::{Call, items, pick, text};

pub(crate) fn routes() -> Routes {
    Routes::new()
        .get(
            "/repos/{owner}/{repo}/dependency-graph/compare/{*basehead}",
            compare,
        )
        .get("/repos/{owner}/{repo}/dependency-graph/sbom", sbom)
        .post("/repos/{owner}/{repo}/dependency-graph/snapshots", submit)
}

fn vulnerability(it: &Value) -> Value {
    let ids = Vec::from_iter(
        [&it["id"]]
            .into_iter()
            .chain(items(&it["aliases"]))
            .filter_map(Value::as_str),
    );
    let severity = match it["severity"].as_str() {
        Some("medium") => "moderate",
        Some("info") | None => "low",
        Some(other) => other,
    };
    json!({
        "severity": severity, "advisory_ghsa_id": ghsa_id(&ids), "advisory_summary": it["summary"],
        "advisory_url": format!("https://osv.dev/vulnerability/{}", text(&it["id"])),
    })
}

async fn compare(call: Call) -> Result {
    let (base, head) = call
        .parameter("basehead")
        .and_then(|it| it.split_once("..."))
        .ok_or_else(Error::not_found)?;
    let found = call
        .get(&format!(
            "~/dependency-graph/compare?base={}&head={}",
            encode_segment(base),
            encode_segment(head)
        ))
        .await?;
    // The list cannot say that something was not checked, and its readers let a change pass.
    if let Some(reason) = items(&found["not_checked"]).first() {
        return Err(Error::unprocessable(format!(
            "the dependencies were not all checked: {}",
            text(reason)
        )));
    }
    let mut changes = Vec::new();
    for kind in ["added", "removed"] {
        for it in items(&found[kind])
            .iter()
            .filter(|it| call.query("name").is_none_or(|name| it["manifest"] == name))
        {
            let mut change = pick(it, "manifest name package_url license scope");
            (
                change["change_type"],
                change["version"],
                change["source_repository_url"],
            ) = (kind.into(), text(&it["version"]).into(), Value::Null);
            change["ecosystem"] = ecosystem(&text(&it["ecosystem"])).into();
            change["vulnerabilities"] = items(&it["vulnerabilities"])
                .iter()
                .map(vulnerability)
                .collect();
            changes.push(change);
        }
    }
    Ok(ok(&changes))
}

/// Converts the graph from CycloneDX to SPDX.
async fn sbom(repo: Repo<Read, AnyUnit>, call: Call) -> Result {
    const DOCUMENT: &str = "SPDXRef-DOCUMENT";
    let bom = call.get("~/dependency-graph/sbom").await?;
    let components = Vec::from_iter(
        [&bom["metadata"]["component"]]
            .into_iter()
            .chain(items(&bom["components"])),
    );
    let id = |index: usize| format!("SPDXRef-{index}");
    let ids = BTreeMap::from_iter(
        components
            .iter()
            .enumerate()
            .map(|(index, it)| (it["bom-ref"].as_str(), id(index))),
    );
    let packages = components.iter().enumerate().map(|(index, it)| {
        let purl = it.get("purl").map(|it| json!({ "referenceCategory": "PACKAGE-MANAGER", "referenceType": "purl", "referenceLocator": it }));
        json!({
            "SPDXID": id(index), "name": it["name"], "versionInfo": text(&it["version"]), "downloadLocation": "NOASSERTION", "filesAnalyzed": false,
            "licenseDeclared": it["licenses"][0]["expression"].as_str().unwrap_or("NOASSERTION"), "externalRefs": purl.as_slice(),
        })
    });
    let relate = |from: &str, kind: &str, to: &str| json!({ "spdxElementId": from, "relationshipType": kind, "relatedSpdxElement": to });
    let mut relationships = vec![relate(DOCUMENT, "DESCRIBES", &id(0))];
    for edges in items(&bom["dependencies"]) {
        let edge = |to: &Value| {
            Some(relate(
                ids.get(&edges["ref"].as_str())?,
                "DEPENDS_ON",
                ids.get(&to.as_str())?,
            ))
        };
        relationships.extend(items(&edges["dependsOn"]).iter().filter_map(edge));
    }
    let skipped = Vec::from_iter(
        items(&bom["metadata"]["properties"])
            .iter()
            .map(|it| text(&it["value"])),
    );
    Ok(ok(&json!({ "sbom": {
        "SPDXID": DOCUMENT, "spdxVersion": "SPDX-2.3", "name": repo.full_name(), "dataLicense": "CC0-1.0", "comment": skipped.join("\n"),
        "creationInfo": { "created": bom["metadata"]["timestamp"], "creators": ["Tool: DevFlow Code"] },
        "documentNamespace": call.cx.urls.repo_html(&repo, format!("/sbom/{}", call.cx.state.forge.db.new_id())),
        "packages": Value::from_iter(packages), "relationships": relationships,
    } })))
}

fn values(object: &Value) -> impl Iterator<Item = &Value> {
    object
        .as_object()
        .into_iter()
        .flat_map(serde_json::Map::values)
}

/// Stores a snapshot as an uploaded SBOM, which the next one of the same job and detector replaces.
async fn submit(call: Call) -> Result {
    let body = &call.body;
    let resolved = BTreeMap::from_iter(
        values(&body["manifests"])
            .flat_map(|it| values(&it["resolved"]))
            .map(|it| (text(&it["package_url"]), it)),
    );
    let components = resolved.iter().map(|(purl, it)| {
        json!({ "type": "library", "bom-ref": purl, "purl": purl, "scope": if it["scope"] == "development" { "excluded" } else { "required" } })
    });
    let direct = Vec::from_iter(
        resolved
            .iter()
            .filter(|it| it.1["relationship"] == "direct")
            .map(|it| it.0),
    );
    let edges = resolved
        .iter()
        .map(|(purl, it)| json!({ "ref": purl, "dependsOn": items(&it["dependencies"]) }));
    let bom = json!({
        "bomFormat": "CycloneDX", "specVersion": "1.5", "metadata": { "component": { "bom-ref": "root" } }, "components": Value::from_iter(components),
        "dependencies": Value::from_iter(edges.chain([json!({ "ref": "root", "dependsOn": direct })])),
    });
    let source = format!(
        "{} {}",
        text(&body["job"]["correlator"]),
        text(&body["detector"]["name"])
    );
    let name = format!(
        "snapshot-{:.12}",
        blake3::hash(source.as_bytes()).to_hex().as_str()
    );
    let [commit, git_ref] = ["sha", "ref"].map(|it| encode_segment(&text(&body[it])));
    call.send(
        &format!("PUT ~/dependency-graph/sboms/{name}?commit_sha={commit}&ref={git_ref}"),
        bom,
    )
    .await?;
    let db = &call.cx.state.forge.db;
    Ok(created(
        &json!({ "id": db.new_id(), "created_at": Time::from(db.now()), "result": "SUCCESS", "message": format!("The snapshot is stored as the SBOM {name}.") }),
    ))
}
