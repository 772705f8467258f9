//! The embedded files and their addresses.

use crate::PATH;

/// An embedded file.
#[derive(Debug)]
pub(crate) struct File {
    /// The path in the repository.
    pub(crate) path: &'static str,
    pub(crate) content: &'static [u8],
}

/// All embedded files, ordered by path. `build.rs` lists them.
pub(crate) static FILES: &[File] = include!(concat!(env!("OUT_DIR"), "/files.rs"));

/// The path of the manual's index.
pub(crate) const INDEX: &str = "docs/README.md";

impl File {
    /// Returns the file at a path of the repository. A directory stands for its README.
    pub(crate) fn at(path: &str) -> Option<&'static Self> {
        let is_readme = |file: &Self| file.path.strip_suffix("/README.md") == Some(path);
        let mut files = FILES.iter();
        files.find(|file| file.path == path || is_readme(file))
    }

    /// Returns the file that is served under a [name](name_of).
    pub(crate) fn named(name: &str) -> Option<&'static Self> {
        FILES.iter().find(|file| name_of(file.path) == name)
    }

    /// Returns the file that a name in another case, with `docs/`, `.md` or a last slash refers to.
    pub(crate) fn named_loosely(name: &str) -> Option<&'static Self> {
        let name = name_of(name.trim_end_matches('/'));
        let mut files = FILES.iter();
        let in_other_case = || files.find(|file| name_of(file.path).eq_ignore_ascii_case(name));
        Self::named(name).or_else(in_other_case)
    }

    /// Returns the file's address, from the root of the site.
    pub(crate) fn url(&self) -> String {
        match name_of(self.path) {
            "" => PATH.to_owned(),
            name => format!("{PATH}/{name}"),
        }
    }

    pub(crate) fn is_markdown(&self) -> bool {
        self.path.ends_with(".md")
    }

    /// Returns the media type if the file is an image.
    pub(crate) fn image_type(&self) -> Option<&'static str> {
        frontend_markup::media_type(self.path).filter(|kind| kind.starts_with("image/"))
    }

    /// Returns the content of a text file, and nothing for an image.
    pub(crate) fn text(&self) -> &'static str {
        str::from_utf8(self.content).unwrap_or_default()
    }

    /// Returns the heading in the first line of a page, or the path of any other file.
    pub(crate) fn title(&self) -> &'static str {
        // Reading no further keeps the rest of the file out of memory.
        let line = self.content.split(|byte| *byte == b'\n').next();
        let line = line.and_then(|line| str::from_utf8(line).ok());
        let heading = line.and_then(|line| line.strip_prefix("# "));
        let heading = heading.filter(|_| self.is_markdown());
        heading.map_or(self.path, str::trim)
    }

    /// Returns the directory from which the file's relative links start.
    pub(crate) fn directory(&self) -> &'static str {
        self.path
            .rsplit_once('/')
            .map_or("", |(directory, _)| directory)
    }
}

/// Returns the part of a file's address after `/-/help/`: its path without `docs/`, `README` and `.md`.
fn name_of(path: &str) -> &str {
    let name = path.strip_prefix("docs/").unwrap_or(path);
    match name.strip_suffix(".md").unwrap_or(name) {
        "README" => "",
        name => name.strip_suffix("/README").unwrap_or(name),
    }
}
