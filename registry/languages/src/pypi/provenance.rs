//! The attestations of an upload (PEP 740). Each must be about the uploaded file; clients verify the signatures.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use registry_protocol::{Error, Multipart, OrInvalid, Part, PublishedFile, Result, Upload};
use serde_json::{Value, json};

use super::names::PROVENANCE_SUFFIX;

const MAX_BYTES: usize = 1 << 20;

/// Returns the provenance object for the field `attestations`, or the one that another index has put into `provenance`.
pub(super) fn read(form: &Multipart, content: &Part) -> Result<Option<PublishedFile>> {
    let parse = |text: &str| match text.len() > MAX_BYTES {
        true => Err(Error::too_large(
            "the list of attestations",
            MAX_BYTES as u64,
        )),
        false => serde_json::from_str::<Value>(text).or_invalid("the attestations are not JSON"),
    };
    let provenance = match (form.text("provenance"), form.text("attestations")) {
        (Some(text), _) => parse(text)?,
        (None, None | Some("[]")) => return Ok(None),
        (None, Some(text)) => {
            let bundle = json!({"publisher": {"kind": "unknown", "claims": null}, "attestations": parse(text)?});
            json!({"version": 1, "attestation_bundles": [bundle]})
        }
    };
    let sha256 = content.upload.checksums().sha256;
    for bundle in provenance["attestation_bundles"]
        .as_array()
        .or_invalid("the provenance has no attestation_bundles")?
    {
        for attestation in bundle["attestations"]
            .as_array()
            .or_invalid("the attestations must be a list")?
        {
            if !subject_digest(attestation)
                .or_invalid("an attestation has no statement with a subject")?
                .eq_ignore_ascii_case(&sha256)
            {
                return Err(Error::invalid("an attestation is about another file"));
            }
        }
    }
    let name = format!("{}{PROVENANCE_SUFFIX}", content.file_name);
    Ok(Some(PublishedFile::new(
        name,
        Upload::from_bytes(provenance.to_string()),
    )))
}

fn subject_digest(attestation: &Value) -> Option<String> {
    let statement = STANDARD
        .decode(attestation["envelope"]["statement"].as_str()?)
        .ok()?;
    let statement: Value = serde_json::from_slice(&statement).ok()?;
    statement["subject"][0]["digest"]["sha256"]
        .as_str()
        .map(str::to_owned)
}
