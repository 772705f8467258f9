//! Git LFS pointer files (git-lfs, `docs/spec.md`).

use crate::lfs::LfsObject;

/// The size that every pointer is below, in bytes.
pub const POINTER_BYTES: usize = 1024;

/// The versions that git-lfs reads: the current one and two from before its release.
const VERSIONS: [&str; 3] = [
    "https://git-lfs.github.com/spec/v1",
    "https://hawser.github.com/spec/v1",
    "http://git-media.io/v/2",
];

impl LfsObject {
    /// Returns its pointer, as git-lfs writes it.
    pub fn pointer(&self) -> String {
        let (version, Self { id, size }) = (VERSIONS[0], self);
        format!("version {version}\noid sha256:{id}\nsize {size}\n")
    }
}

/// Returns the object that a file points to, if the file is an LFS pointer.
pub fn parse_pointer(content: &[u8]) -> Option<LfsObject> {
    if content.len() >= POINTER_BYTES {
        return None;
    }
    let text = str::from_utf8(content).ok()?;
    let text = text.trim_start_matches('\u{feff}').trim();
    let version = text.lines().next()?.strip_prefix("version ")?;
    if !VERSIONS.contains(&version) {
        return None;
    }
    let value = |key: &str| text.lines().find_map(|line| line.strip_prefix(key));
    Some(LfsObject {
        id: value("oid sha256:")?.parse().ok()?,
        size: value("size ")?.parse().ok()?,
    })
}

#[cfg(test)]
mod tests {
    use super::parse_pointer;

    #[test]
    fn pointers_are_recognized_however_they_were_saved() {
        let oid = "ab".repeat(32);
        let clean =
            format!("version https://git-lfs.github.com/spec/v1\noid sha256:{oid}\nsize 7\n");
        for text in [
            clean.clone(),
            clean.replace('\n', "\r\n"),
            format!("\u{feff}{}", clean.trim()),
        ] {
            let object = parse_pointer(text.as_bytes()).unwrap();
            assert_eq!((object.id.to_string(), object.size), (oid.clone(), 7));
        }
        for text in [
            format!("An example:\n{clean}"),
            format!("{clean}{}", "x".repeat(1000)),
            clean.replace("size 7", "size -7"),
            clean.replace("sha256:ab", "sha256:"),
        ] {
            assert!(parse_pointer(text.as_bytes()).is_none(), "{text}");
        }
    }
}
