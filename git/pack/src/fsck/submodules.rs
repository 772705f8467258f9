use std::collections::BTreeMap;

use super::config::Variables;

/// An entry of `.gitmodules`.
#[derive(Clone, Debug)]
pub struct Submodule {
    /// The name of its section.
    pub name: Vec<u8>,
    /// Its directory.
    pub path: Vec<u8>,
    /// The address of its repository.
    pub url: Vec<u8>,
    /// The branch that it follows.
    pub branch: Option<Vec<u8>>,
}

/// Reads a `.gitmodules` file, and returns the entries that have a path and a URL, sorted by name.
pub fn submodules(text: &[u8]) -> Vec<Submodule> {
    let mut sections = BTreeMap::<_, [Option<Vec<u8>>; 3]>::new();
    for variable in Variables::new(text).filter(|variable| variable.section == b"submodule") {
        let index = ["path", "url", "branch"]
            .iter()
            .position(|key| key.as_bytes() == variable.key);
        if let (Some(name), Some(index), Some(value)) = (variable.subsection, index, variable.value)
        {
            sections.entry(name).or_default()[index] = Some(value);
        }
    }
    sections
        .into_iter()
        .filter_map(|(name, [path, url, branch])| {
            Some(Submodule {
                name,
                path: path?,
                url: url?,
                branch,
            })
        })
        .collect()
}
