//! Licence texts from the SPDX list, and recognising them in a repository.

use std::collections::HashSet;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::sync::{Arc, LazyLock};

use git_id::ObjectId;
use git_pack::{Objects, ReadError};
use git_services::Mode;
use git_store::{View, ViewError};
use quick_cache::sync::Cache;
use spdx::LicenseId;

/// The licences that are offered and recognised.
const COMMON: &[&str] = &[
    "0BSD",
    "AGPL-3.0",
    "Apache-2.0",
    "Artistic-2.0",
    "BSD-2-Clause",
    "BSD-3-Clause",
    "BSD-3-Clause-Clear",
    "BSD-4-Clause",
    "BSL-1.0",
    "CC-BY-4.0",
    "CC-BY-SA-4.0",
    "CC0-1.0",
    "EPL-1.0",
    "EPL-2.0",
    "EUPL-1.2",
    "GPL-2.0",
    "GPL-3.0",
    "ISC",
    "LGPL-2.1",
    "LGPL-3.0",
    "MIT",
    "MIT-0",
    "MPL-2.0",
    "MS-PL",
    "MulanPSL-2.0",
    "OFL-1.1",
    "OSL-3.0",
    "PostgreSQL",
    "Unlicense",
    "UPL-1.0",
    "WTFPL",
    "Zlib",
];

/// The placeholders in SPDX's texts.
const YEARS: [&str; 4] = ["<year>", "<YEAR>", "[yyyy]", "[year]"];
const HOLDERS: [&str; 7] = [
    "<copyright holders>",
    "<copyright holder>",
    "<COPYRIGHT HOLDER>",
    "[copyright holders]",
    "<owner>",
    "[name of copyright owner]",
    "[Owner Organization]",
];

/// The words of a text that are compared. Licences differ early, and their appendixes are optional.
const COMPARED_WORDS: usize = 1000;

/// The lowest similarity that counts as a match, in percent.
const MIN_SIMILARITY: usize = 88;

/// The largest licence file that is read, in bytes.
const FILE_BYTES: u64 = 128 << 10;

/// The most licence files that are read in one tree.
const MAX_FILES: usize = 8;

/// The number of commits whose result is cached.
const CACHED_COMMITS: usize = 4096;

/// Returns the licences that are offered.
pub fn common() -> impl Iterator<Item = LicenseId> {
    COMMON.iter().filter_map(|id| spdx::license_id(id))
}

/// Finds any SPDX licence by its identifier, in any letter case.
pub fn find(id: &str) -> Option<LicenseId> {
    let mut all = spdx::identifiers::LICENSES.iter();
    let found = all.find(|license| license.name.eq_ignore_ascii_case(id.trim()))?;
    spdx::license_id(found.name).filter(|license| !license.text().trim().is_empty())
}

/// Returns a licence's text with the year and the copyright holder filled in. The GNU licences
/// forbid changes, and stay as they are.
pub fn render(license: LicenseId, year: &str, holder: &str) -> String {
    let mut text = format!("{}\n", license.text().trim_end());
    if license.is_gnu() {
        return text;
    }
    text = text.replace("YEAR by AUTHOR EMAIL", "<year> by <owner>");
    for (placeholders, value) in [(&YEARS[..], year), (&HOLDERS[..], holder)] {
        for placeholder in placeholders {
            text = text.replace(placeholder, value);
        }
    }
    text
}

/// A licence that a file in a repository's root directory contains.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DetectedLicense {
    /// The SPDX identifier.
    pub id: &'static str,
    /// The full name.
    pub name: &'static str,
    /// The file's name.
    pub path: String,
}

/// Detects the licences of a commit.
#[boxed::future]
pub async fn detect(view: &View, tip: ObjectId) -> Result<Arc<[DetectedLicense]>, ViewError> {
    static RESULTS: LazyLock<Cache<ObjectId, Arc<[DetectedLicense]>>> =
        LazyLock::new(|| Cache::new(CACHED_COMMITS));
    if let Some(cached) = RESULTS.get(&tip) {
        return Ok(cached);
    }
    let found: Arc<[_]> = view.read(move |objects| scan(objects, &tip)).await?.into();
    RESULTS.insert(tip, Arc::clone(&found));
    Ok(found)
}

fn scan(objects: &Objects, tip: &ObjectId) -> Result<Vec<DetectedLicense>, ReadError> {
    let Some(commit) = objects.commit(tip)? else {
        return Ok(Vec::new());
    };
    let entries = objects.tree(&commit.tree)?.unwrap_or_default().into_iter();
    let files =
        entries.filter(|entry| Mode::of(entry.mode).is_file() && is_license_file(&entry.name));
    let mut found: Vec<DetectedLicense> = Vec::new();
    for file in files.take(MAX_FILES) {
        if objects
            .header(&file.id)?
            .is_none_or(|header| header.size > FILE_BYTES)
        {
            continue;
        }
        let content = objects.read(&file.id)?.map(|object| object.data);
        let license = identify(&String::from_utf8_lossy(&content.unwrap_or_default()));
        if let Some(license) = license.filter(|it| found.iter().all(|known| known.id != it.name)) {
            found.push(DetectedLicense {
                id: license.name,
                name: license.full_name,
                path: String::from_utf8_lossy(&file.name).into_owned(),
            });
        }
    }
    Ok(found)
}

/// Matches names such as `LICENSE`, `Licence.md`, `LICENSE-MIT`, `MIT-LICENSE` and `COPYING.LESSER`.
fn is_license_file(name: &[u8]) -> bool {
    let name = String::from_utf8_lossy(name).to_ascii_lowercase();
    let mut words = name.split(['.', '-', '_']);
    words.any(|word| {
        matches!(
            word,
            "license" | "licence" | "unlicense" | "copying" | "ofl"
        )
    })
}

/// A text reduced to its pairs of adjacent words, without copyright lines, case and punctuation.
struct Fingerprint {
    pairs: HashSet<u64>,
    words: usize,
}

impl Fingerprint {
    fn new(text: &str) -> Self {
        let text = text.to_lowercase().replace("licence", "license");
        let lines = text.lines().filter(|line| !is_copyright_notice(line));
        let words = lines.flat_map(|line| line.split(|c: char| !c.is_alphabetic()));
        let words: Vec<&str> = words.filter(|word| !word.is_empty()).collect();
        let hash = |pair: &[&str]| {
            let mut hasher = DefaultHasher::new();
            pair.hash(&mut hasher);
            hasher.finish()
        };
        Self {
            pairs: words.windows(2).take(COMPARED_WORDS).map(hash).collect(),
            words: words.len(),
        }
    }

    /// Returns the Dice coefficient in percent, or 0 if this text has substantial additional terms.
    fn similarity(&self, template: &Self) -> usize {
        if self.words > template.words + template.words / 20 + 30 {
            return 0;
        }
        let shared = self.pairs.intersection(&template.pairs).count();
        200 * shared / (self.pairs.len() + template.pairs.len()).max(1)
    }
}

/// Distinguishes `Copyright (c) 2020 …` from a wrapped sentence that begins with the word.
fn is_copyright_notice(line: &str) -> bool {
    let line = line.trim_start_matches(|c: char| !c.is_alphanumeric());
    let rest = line.strip_prefix("copyright").map(str::trim_start);
    rest.is_some_and(|rest| !rest.starts_with(|c: char| c.is_alphabetic() || c == ','))
}

fn identify(text: &str) -> Option<LicenseId> {
    static TEMPLATES: LazyLock<Vec<(LicenseId, Fingerprint)>> = LazyLock::new(|| {
        common()
            .map(|it| (it, Fingerprint::new(it.text())))
            .collect()
    });
    let text = Fingerprint::new(text);
    let scores = TEMPLATES
        .iter()
        .map(|(id, template)| (text.similarity(template), *id));
    let (score, license) = scores.max_by_key(|(score, _)| *score)?;
    (score >= MIN_SIMILARITY).then_some(license)
}

#[cfg(test)]
mod tests {
    use super::{COMMON, common, find, identify, render};

    #[test]
    fn every_offered_license_is_recognised_after_rewrapping() {
        assert_eq!(common().count(), COMMON.len());
        for license in common() {
            let text = render(license, "2031", "Example Ltd");
            let rewrapped = format!("\u{feff}{}", text.replace(", ", ",\r\n"));
            assert_eq!(identify(&text), Some(license));
            assert_eq!(identify(&rewrapped), Some(license));
        }
    }

    #[test]
    fn placeholders_are_filled() {
        for id in ["mit", "MIT-0", "0BSD", "ISC", "BSD-3-Clause", "Apache-2.0"] {
            let text = render(find(id).unwrap(), "2031", "Example Ltd");
            let notice = text.lines().find(|line| line.contains("2031"));
            assert!(notice.unwrap().contains("Example Ltd"), "{id}");
        }
    }

    #[test]
    fn an_omitted_appendix_matches_and_additional_terms_do_not() {
        let apache = find("Apache-2.0").unwrap();
        let (terms, _) = apache.text().split_once("APPENDIX").unwrap();
        assert_eq!(identify(terms), Some(apache));
        let restricted = "You may not sell the software or use it for a competing service. ";
        let mit = find("MIT").unwrap().text();
        assert_eq!(identify(&format!("{mit}{}", restricted.repeat(4))), None);
        assert_eq!(identify("All rights reserved."), None);
        assert_eq!(identify(""), None);
    }
}
