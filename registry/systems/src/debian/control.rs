//! Paragraphs of control fields, as in `control`, `.dsc`, `Release`, `Packages` and `Sources`.

use std::collections::HashSet;

use registry_protocol::{Error, OrInvalid, Result};
use serde::{Deserialize, Serialize};

/// Fields that the registry states itself in an index, or that do not belong in one.
const RESERVED: &[&str] = &[
    "Package",
    "Version",
    "Filename",
    "MSDOS-Filename",
    "Directory",
    "Files",
    "Size",
    "MD5sum",
    "SHA1",
    "SHA256",
    "SHA512",
    "Checksums-Md5",
    "Checksums-Sha1",
    "Checksums-Sha256",
    "Checksums-Sha512",
    "Status",
];

/// Fields in their order. A value keeps its line breaks and the indentation after them.
#[derive(Default, Serialize, Deserialize)]
#[serde(transparent)]
pub(super) struct Paragraph(Vec<(String, String)>);

/// The stored metadata of a `.deb` or `.dsc` file.
#[derive(Default, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Metadata {
    pub(super) fields: Paragraph,
    /// The other files of a source package.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(super) files: Vec<String>,
}

fn is_field_name(name: &str) -> bool {
    !name.is_empty()
        && !name.starts_with(['#', '-'])
        && name.bytes().all(|it| it.is_ascii_graphic() && it != b':')
}

impl Paragraph {
    /// Parses exactly one paragraph. `what` names it in errors.
    pub(super) fn parse(what: &str, text: &str) -> Result<Self> {
        let invalid = |cause: &str| Error::invalid(format!("{what} {cause}"));
        let (mut fields, mut names) = (Vec::<(String, String)>::new(), HashSet::new());
        for line in text.trim().lines().map(str::trim_end) {
            if line.is_empty() {
                return Err(invalid("has more than one paragraph"));
            } else if line.starts_with([' ', '\t']) {
                let (_, value) = fields.last_mut().ok_or_else(|| invalid("has no field"))?;
                value.extend(["\n", line]);
            } else if !line.starts_with('#') {
                let field = line.split_once(':').map(|(name, it)| (name.trim_end(), it));
                let (name, value) = (field.filter(|(name, _)| is_field_name(name)))
                    .ok_or_else(|| invalid(&format!("has a line that is no field: {line:.80}")))?;
                if !names.insert(name.to_ascii_lowercase()) {
                    return Err(invalid(&format!("has the field {name} twice")));
                }
                fields.push((name.to_owned(), value.trim_start().to_owned()));
            }
        }
        Ok(Self(fields))
    }

    /// Returns the value of a field in any case, or `""`.
    pub(super) fn get(&self, name: &str) -> &str {
        let field = self.0.iter().find(|it| it.0.eq_ignore_ascii_case(name));
        field.map_or("", |(_, value)| value)
    }

    /// Returns the value of a field that an uploaded package must have.
    pub(super) fn require(&self, name: &str) -> Result<&str> {
        (Some(self.get(name)).filter(|value| !value.is_empty()))
            .or_invalid(&format!("the package has no {name} field"))
    }

    /// Returns the lines of a field such as `Files` as hash, size and name.
    pub(super) fn file_list(
        &self,
        name: &str,
    ) -> impl Iterator<Item = Option<(&str, u64, &str)>> + use<'_> {
        let lines = self.get(name).lines().filter(|line| !line.is_empty());
        lines.map(|line| match Vec::from_iter(line.split_whitespace())[..] {
            [hash, size, name] => Some((hash, size.parse().ok()?, name)),
            _ => None,
        })
    }

    /// Drops the fields that the registry states itself.
    pub(super) fn without_reserved(mut self) -> Self {
        self.0.retain(|(name, _)| !is_reserved(name));
        self
    }

    /// Appends the fields other than reserved ones and `except`. No value can start another field
    /// or paragraph.
    pub(super) fn write(&self, except: &str, output: &mut String) {
        for (name, value) in &self.0 {
            if !is_field_name(name) || is_reserved(name) || name.eq_ignore_ascii_case(except) {
                continue;
            }
            output.extend([name.as_str(), ":"]);
            for (number, line) in value.split('\n').enumerate() {
                let line = line.replace(|c: char| c.is_control() && c != '\t', "");
                match (number, line.trim_end()) {
                    (0, "") => {}
                    (_, "") => output.push_str(" ."),
                    (1.., line) if line.starts_with([' ', '\t']) => output.push_str(line),
                    (_, line) => output.extend([" ", line]),
                }
                output.push('\n');
            }
        }
    }
}

fn is_reserved(name: &str) -> bool {
    RESERVED.iter().any(|it| it.eq_ignore_ascii_case(name))
}
