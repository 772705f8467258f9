//! The licence of an upstream's module. Modules declare none, so its text is recognised.

use async_trait::async_trait;
use registry_common::parse;
use registry_protocol::{
    FileSource, Inspector, ReleaseFile, RequestedVersion, Result, Upload, encode_segment,
};

use super::names::escape;

/// Licences by a phrase of their text, without case, spaces and punctuation.
const PHRASES: [(&str, &str); 14] = [
    ("AGPL-3.0-only", "gnuafferogeneralpubliclicenseversion319"),
    ("LGPL-3.0-only", "gnulessergeneralpubliclicenseversion329"),
    ("LGPL-2.1-only", "gnulessergeneralpubliclicenseversion21feb"),
    ("GPL-3.0-only", "gnugeneralpubliclicenseversion329"),
    ("GPL-2.0-only", "gnugeneralpubliclicenseversion2june"),
    ("SSPL-1.0", "serversidepubliclicense"),
    ("BUSL-1.1", "businesssourcelicense"),
    ("MPL-2.0", "mozillapubliclicenseversion20"),
    ("EPL-2.0", "eclipsepubliclicensev20"),
    ("Apache-2.0", "apachelicenseversion20"),
    ("MIT", "freeofchargetoanypersonobtainingacopyofthissoftware"),
    ("ISC", "withorwithoutfeeisherebygrantedprovidedthat"),
    ("Unlicense", "thisisfreeandunencumberedsoftware"),
    ("BSD-2-Clause", "redistributionanduseinsourceandbinaryforms"),
];

#[async_trait]
impl Inspector for super::Go {
    fn ecosystem(&self) -> &'static str {
        "Go"
    }

    fn is_metadata(&self, file_name: &str) -> bool {
        !file_name.ends_with(".zip")
    }

    async fn licenses(&self, version: &RequestedVersion<'_>) -> Result<Vec<String>> {
        let path = format!(
            "{}/@v/{}.zip",
            escape(version.name),
            escape(version.version)
        );
        let path = Vec::from_iter(path.split('/').map(encode_segment));
        let file = ReleaseFile {
            name: format!("{}.zip", version.version),
            source: FileSource::Upstream(path.join("/")),
            ..ReleaseFile::default()
        };
        version.inspect(Some(&file), licenses).await
    }
}

fn is_license_file(path: &str) -> bool {
    let below = path.split_once('@').and_then(|it| it.1.split_once('/'));
    let name = below.map_or("", |it| it.1).to_ascii_uppercase();
    let stems = ["LICENSE", "LICENCE", "COPYING", "UNLICENSE"];
    !name.contains('/') && !name.ends_with(".GO") && stems.iter().any(|it| name.starts_with(it))
}

/// Returns one expression that requires every licence in the module's root directory.
fn licenses(archive: &Upload) -> Result<Vec<String>> {
    let limit = parse::unpack_limit(archive.size());
    let files = parse::read_zip(archive.reader(), limit, is_license_file)?;
    let letters = (files.values().flatten()).filter(|it| it.is_ascii_alphanumeric());
    let text = String::from_iter(letters.map(|it| char::from(it.to_ascii_lowercase())));
    let found = PHRASES.iter().filter(|it| text.contains(it.1));
    let ids = Vec::from_iter(found.map(|(id, _)| match *id {
        "BSD-2-Clause" if text.contains("alladvertisingmaterials") => "BSD-4-Clause",
        "BSD-2-Clause" if text.contains("endorseorpromote") => "BSD-3-Clause",
        id => id,
    }));
    Ok(Vec::from_iter((!ids.is_empty()).then(|| ids.join(" AND "))))
}
