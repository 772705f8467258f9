use std::collections::HashMap;

use super::config::Variables;

/// Reads a `.gitmodules` file, and returns the URL of each submodule by its path.
pub fn submodule_urls(text: &[u8]) -> HashMap<Vec<u8>, Vec<u8>> {
    let (mut paths, mut urls) = (HashMap::new(), HashMap::new());
    for variable in Variables::new(text).filter(|variable| variable.section == b"submodule") {
        let values = match &variable.key[..] {
            b"path" => &mut paths,
            b"url" => &mut urls,
            _ => continue,
        };
        values.extend(variable.subsection.zip(variable.value));
    }
    let with_url = |(name, path): (Vec<u8>, Vec<u8>)| Some((path, urls.remove(&name)?));
    paths.into_iter().filter_map(with_url).collect()
}
