//! Everyday use of skopeo, crane, oras and cosign.

use std::fs;

use anyhow::ensure;
use serde_json::json;

use super::Setup;
use crate::clients::noise;
use crate::harness::ADMINISTRATOR;

const LAYER_BYTES: usize = 3 << 20;
/// Copies all platforms of an image over plain HTTP.
pub(super) const SKOPEO_COPY: &str =
    "skopeo --insecure-policy copy --all --src-tls-verify=false --dest-tls-verify=false";
pub(super) const SKOPEO_LOGIN: &str = "skopeo login --tls-verify=false";

fn log_in(setup: &Setup, command: &str) -> anyhow::Result<()> {
    let (host, token) = (&setup.registry.host, &setup.registry.token);
    setup
        .tools
        .run(&format!("{command} -u {ADMINISTRATOR} -p {token} {host}"))
        .map(drop)
}

pub(super) fn skopeo(setup: &Setup) -> anyhow::Result<String> {
    let (tools, host) = (&setup.tools, &setup.registry.host);
    let layout = setup.build_image(1, LAYER_BYTES)?;
    let image = format!("docker://{}", setup.registry.image("skopeo/app"));
    let wrong = format!("{SKOPEO_LOGIN} -u {ADMINISTRATOR} -p wrong {host}");
    tools.expect_failure(&wrong, "invalid username/password")?;
    log_in(setup, SKOPEO_LOGIN)?;
    tools.run(&format!("{SKOPEO_COPY} oci:source {image}:v1"))?;
    tools.run(&format!("{SKOPEO_COPY} {image}:v1 oci:pulled"))?;
    layout.compare(&setup.path("pulled"))?;

    tools.run(&format!(
        "{SKOPEO_COPY} --format=v2s2 {image}:v1 {image}:docker"
    ))?;
    let inspect = "skopeo inspect --tls-verify=false";
    let list = tools.json(&format!("{inspect} --raw {image}:docker"))?;
    let docker_list = "application/vnd.docker.distribution.manifest.list.v2+json";
    ensure!(
        list["mediaType"] == docker_list,
        "not a Docker manifest list: {list}"
    );
    for architecture in ["amd64", "arm64"] {
        let found = tools.json(&format!(
            "{inspect} --override-arch={architecture} {image}:v1"
        ))?;
        ensure!(
            found["Architecture"] == architecture && found["Digest"] == layout.digest,
            "inspect of {architecture} gave {found}"
        );
    }

    let list_tags = format!("skopeo list-tags --tls-verify=false {image}");
    let tags = tools.json(&list_tags)?;
    ensure!(
        tags["Tags"] == json!(["docker", "v1"]),
        "wrong tags: {tags}"
    );
    tools.run(&format!("skopeo delete --tls-verify=false {image}:docker"))?;
    let tags = tools.json(&list_tags)?;
    ensure!(
        tags["Tags"] == json!(["v1"]),
        "wrong tags after a delete: {tags}"
    );
    tools.expect_failure(&format!("{inspect} {image}:docker"), "manifest unknown")?;
    tools.run(&format!("skopeo logout {host}"))?;
    tools.expect_failure(&format!("{inspect} {image}:v1"), "unauthorized")?;
    Ok(
        "login, multi-platform copy in and out, Docker format, inspect, list-tags, delete, logout"
            .to_owned(),
    )
}

pub(super) fn crane(setup: &Setup) -> anyhow::Result<String> {
    let (tools, registry) = (&setup.tools, &setup.registry);
    let layout = setup.build_image(2, LAYER_BYTES)?;
    let (image, copy) = (registry.image("crane/app"), registry.image("crane/copy"));
    tools.expect_failure(&format!("crane push source {image}:v1"), "unauthorized")?;
    log_in(setup, "crane auth login")?;
    tools.run(&format!("crane push source {image}:v1"))?;
    tools.run(&format!("crane copy {image}:v1 {copy}:v1"))?;
    tools.run(&format!("crane tag {copy}:v1 latest"))?;
    let digest = tools.run(&format!("crane digest {copy}:latest"))?;
    ensure!(digest == layout.digest, "the copy has the digest {digest}");
    tools.run(&format!("crane pull --format=oci {copy}@{digest} pulled"))?;
    layout.compare(&setup.path("pulled"))?;
    tools.run(&format!("crane validate --remote {copy}:v1"))?;
    let tags = tools.run(&format!("crane ls {copy}"))?;
    ensure!(tags == "latest\nv1", "wrong tags: {tags:?}");
    let catalog = tools.run(&format!("crane catalog --full-ref {}", registry.host))?;
    for name in [&image, &copy] {
        ensure!(
            catalog.lines().any(|line| line == name),
            "{name} is not in the catalog {catalog:?}"
        );
    }
    Ok(
        "login, push, copy across repositories, tag, digest, pull, validate, ls, catalog"
            .to_owned(),
    )
}

pub(super) fn oras(setup: &Setup) -> anyhow::Result<String> {
    let tools = &setup.tools;
    let name = setup.registry.image("oras/model");
    let files = [
        ("model.bin", noise(LAYER_BYTES)),
        ("sbom.json", json!({"components": []}).to_string()),
    ];
    for (file, content) in &files {
        fs::write(setup.path(file), content)?;
    }
    log_in(setup, "oras login --plain-http")?;
    // The flag forbids the fallback to referrer tags.
    let referrers = "--plain-http --distribution-spec v1.1-referrers-api --format json";
    let (model, sbom) = (
        "application/vnd.example.model",
        "application/vnd.example.sbom",
    );
    tools.run(&format!(
        "oras push --plain-http --artifact-type {model} {name}:v1 model.bin"
    ))?;
    let attached = tools.json(&format!(
        "oras attach {referrers} --artifact-type {sbom} {name}:v1 sbom.json"
    ))?;
    for (filter, expected) in [(sbom, vec![&attached["digest"]]), (model, Vec::new())] {
        let found = tools.json(&format!(
            "oras discover {referrers} --artifact-type {filter} {name}:v1"
        ))?;
        // oras 1.3 renamed the list.
        let list = found.get("referrers").unwrap_or(&found["manifests"]);
        let digests = list
            .as_array()
            .into_iter()
            .flatten()
            .map(|entry| &entry["digest"]);
        ensure!(
            digests.eq(expected),
            "wrong referrers of type {filter}: {found}"
        );
    }
    let digest = attached["digest"].as_str().unwrap_or_default();
    tools.run(&format!("oras pull --plain-http --output pulled {name}:v1"))?;
    tools.run(&format!(
        "oras pull --plain-http --output pulled {name}@{digest}"
    ))?;
    for (file, content) in &files {
        ensure!(
            fs::read(setup.path("pulled").join(file))? == content.as_bytes(),
            "{file} differs"
        );
    }
    Ok("login, push, attach, discover by the referrers API, pull".to_owned())
}

pub(super) fn cosign(setup: &Setup) -> anyhow::Result<String> {
    let tools = &setup.tools;
    let layout = setup.build_image(3, LAYER_BYTES)?;
    let name = setup.registry.image("cosign/app");
    let image = format!("{name}@{}", layout.digest);
    log_in(setup, "cosign login")?;
    tools.run(&format!("crane push source {name}:v1"))?;
    for key in ["signer", "other"] {
        tools.run(&format!(
            "cosign generate-key-pair --output-key-prefix {key}"
        ))?;
    }
    // Without a signing configuration and a transparency log, cosign contacts only the registry.
    let verify = |key| format!("cosign verify --insecure-ignore-tlog --key {key}.pub {image}");
    tools.expect_failure(&verify("signer"), "no signatures found")?;
    tools.run(&format!(
        "cosign sign --yes --use-signing-config=false --tlog-upload=false --key signer.key {image}"
    ))?;
    let verified = tools.json(&verify("signer"))?;
    let signed = &verified[0]["critical"]["image"]["docker-manifest-digest"];
    ensure!(
        *signed == layout.digest,
        "another image was verified: {verified}"
    );
    tools.expect_failure(&verify("other"), "no matching")?;
    Ok("login, sign, verify; an unsigned image and another key are rejected".to_owned())
}
