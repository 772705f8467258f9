//! The record of a version's publishes, and the rules by which reads are judged.

use std::collections::BTreeSet;

/// The result of a publish request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Outcome {
    /// It is under way, or ended without a definite response.
    Unknown,
    Acknowledged,
    /// It was refused because the version exists.
    Conflict,
    /// It was not sent, or refused for another reason.
    Failed,
}

/// The clients' record of one version. Files are known by their checksums.
#[derive(Clone, Debug, Default)]
pub(super) struct Version {
    pub(super) publishes: Vec<(String, Outcome)>,
    /// The file that a read returned first.
    pub(super) seen: Option<String>,
}

/// A read of the index and a download of the file.
#[derive(Clone, Debug)]
pub(super) struct Read {
    /// The version's entry in the index, with a checksum if the type lists one.
    pub(super) listed: Option<Option<String>>,
    pub(super) file: Option<String>,
}

impl Version {
    pub(super) fn has(&self, outcome: Outcome) -> bool {
        self.publishes.iter().any(|(_, other)| *other == outcome)
    }

    /// Whether several files competed for it.
    pub(super) fn is_contested(&self) -> bool {
        let files: BTreeSet<_> = self.publishes.iter().map(|(file, _)| file).collect();
        files.len() > 1
    }

    /// Whether a response has shown that it exists. Versions are never deleted.
    pub(super) fn must_exist(&self) -> bool {
        self.seen.is_some() || self.has(Outcome::Acknowledged) || self.has(Outcome::Conflict)
    }

    /// Judges a read. `existed` is the value of [`Self::must_exist`] when the read began.
    pub(super) fn judge(&mut self, existed: bool, read: Read) -> Result<(), &'static str> {
        let (listed, file) = match (read.listed, read.file) {
            (None, None) if existed => return Err("is lost"),
            (None, None) => return Ok(()),
            (Some(_), None) => return Err("is in the index without its file"),
            (None, Some(_)) => return Err("has a file but is not in the index"),
            (Some(listed), Some(file)) => (listed, file),
        };
        let is_other_winner =
            |(other, outcome): &(String, _)| *other != file && *outcome == Outcome::Acknowledged;
        let may_have_won = |(other, outcome): &(String, _)| {
            *other == file && matches!(outcome, Outcome::Acknowledged | Outcome::Unknown)
        };
        if listed.is_some_and(|checksum| checksum != file) {
            Err("has another checksum in the index")
        } else if *self.seen.get_or_insert_with(|| file.clone()) != file {
            Err("changed its content")
        } else if self.publishes.iter().any(is_other_winner) {
            Err("is not the file that was acknowledged")
        } else if !self.publishes.iter().any(may_have_won) {
            Err("is a file that was refused or never sent")
        } else {
            Ok(())
        }
    }
}

#[cfg(test)]
mod tests {
    use super::Outcome::{Acknowledged, Conflict, Failed, Unknown};
    use super::{Read, Version};

    fn read(listed: &str, file: &str) -> Read {
        let some = |text: &str| (!text.is_empty()).then(|| text.to_owned());
        Read {
            listed: some(listed).map(Some),
            file: some(file),
        }
    }

    #[test]
    fn wrong_publish_histories_are_found() {
        // The outcomes of the files `a` and `b`, the index, the download, and part of the finding.
        let cases = [
            ([Acknowledged, Conflict], "a", "a", None),
            ([Unknown, Conflict], "a", "a", None),
            ([Unknown, Unknown], "b", "b", None),
            ([Unknown, Failed], "", "", None),
            ([Acknowledged, Failed], "", "", Some("lost")),
            ([Conflict, Conflict], "", "", Some("lost")),
            ([Unknown, Failed], "a", "", Some("without its file")),
            ([Unknown, Failed], "", "a", Some("not in the index")),
            ([Unknown, Unknown], "a", "b", Some("another checksum")),
            ([Acknowledged, Acknowledged], "a", "a", Some("acknowledged")),
            ([Acknowledged, Unknown], "b", "b", Some("acknowledged")),
            ([Unknown, Conflict], "b", "b", Some("refused")),
            ([Unknown, Unknown], "c", "c", Some("never sent")),
        ];
        for ([a, b], listed, file, expected) in cases {
            let mut version = Version {
                publishes: vec![("a".to_owned(), a), ("b".to_owned(), b)],
                seen: None,
            };
            let found = version.judge(version.must_exist(), read(listed, file));
            match expected {
                Some(part) => assert!(found.unwrap_err().contains(part), "{a:?} {b:?}"),
                None => assert_eq!(found, Ok(())),
            }
        }
    }

    #[test]
    fn a_version_that_was_read_stays_as_it_is() {
        let mut version = Version {
            publishes: vec![("a".to_owned(), Unknown), ("b".to_owned(), Unknown)],
            seen: None,
        };
        assert_eq!(version.judge(false, read("a", "a")), Ok(()));
        assert!(version.must_exist());
        let changed = version.judge(true, read("b", "b"));
        assert_eq!(changed, Err("changed its content"));
    }
}
