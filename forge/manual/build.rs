//! Writes the list of the files that the crate embeds: the pages and images of `docs/`, and the
//! targets of the symbolic links in `linked/`.

use std::path::{Path, PathBuf};
use std::{env, fs, io};

const DOCS: &str = "../../docs";
const DOCS_EXTENSIONS: [&str; 5] = ["gif", "jpg", "md", "png", "webp"];

/// The directory that has a link to each served file outside `docs/`, under that file's own path.
const LINKED: &str = "linked";

fn main() -> io::Result<()> {
    let (mut docs, mut linked) = (Vec::new(), Vec::new());
    list(Path::new(DOCS), "docs/", &mut docs)?;
    list(Path::new(LINKED), "", &mut linked)?;
    docs.retain(|(_, file)| {
        let extension = file.extension().unwrap_or_default();
        DOCS_EXTENSIONS.iter().any(|known| extension == *known)
    });
    let mut files = [docs, linked].concat();
    files.sort();
    let entries = files.iter().map(|(path, file)| {
        let file = format!("concat!(env!(\"CARGO_MANIFEST_DIR\"), \"/\", {file:?})");
        format!("File {{ path: {path:?}, content: include_bytes!({file}) }},\n")
    });
    let entries: String = entries.collect();
    let directory = env::var_os("OUT_DIR").ok_or_else(|| io::Error::other("OUT_DIR is not set"))?;
    println!("cargo::rerun-if-changed={DOCS}\ncargo::rerun-if-changed={LINKED}");
    fs::write(
        Path::new(&directory).join("files.rs"),
        format!("&[\n{entries}]\n"),
    )
}

/// Adds the files below a directory, each with its path in the repository. Skips hidden files.
fn list(directory: &Path, prefix: &str, files: &mut Vec<(String, PathBuf)>) -> io::Result<()> {
    let unreadable =
        |error: io::Error| io::Error::other(format!("list {}: {error}", directory.display()));
    for entry in fs::read_dir(directory).map_err(unreadable)? {
        let entry = entry?;
        let (name, file) = (entry.file_name(), entry.path());
        let name = name.to_string_lossy();
        if name.starts_with('.') {
            continue;
        }
        if file.is_dir() {
            list(&file, &format!("{prefix}{name}/"), files)?;
        } else {
            files.push((format!("{prefix}{name}"), file));
        }
    }
    Ok(())
}
