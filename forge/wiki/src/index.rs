//! The pages of one commit.

use git_id::ObjectId;
use git_pack::ReadError;
use git_services::{CachedServices, Services as _};

use crate::limits::TREE_ENTRIES;
use crate::name::{key, title_of_file, title_of_slug};

/// A Markdown file of a wiki.
#[derive(Clone, Debug)]
pub(crate) struct Page {
    pub(crate) title: String,
    pub(crate) path: String,
    pub(crate) blob: ObjectId,
    key: String,
}

impl Page {
    /// Returns whether this is the sidebar or the footer rather than a page of its own.
    pub(crate) fn is_fragment(&self) -> bool {
        matches!(self.key.as_str(), "_sidebar" | "_footer")
    }

    /// Returns the file's directory with a final slash, or nothing at the root.
    pub(crate) fn directory(&self) -> &str {
        &self.path[..self.path.rfind('/').map_or(0, |slash| slash + 1)]
    }
}

/// All pages, ordered by title. As on GitHub, directories are not part of a page's name.
#[derive(Debug, Default)]
pub(crate) struct Index(Vec<Page>);

impl Index {
    /// Lists the pages of a tree. Of files with the same title, the one nearest the root is kept.
    pub(crate) fn read(services: &CachedServices<'_>, tree: &ObjectId) -> Result<Self, ReadError> {
        let entries = services
            .list_tree(tree, true, TREE_ENTRIES)?
            .entries
            .into_iter();
        let files = entries.filter(|entry| entry.mode.is_file());
        let mut pages = Vec::from_iter(files.filter_map(|file| {
            let path = String::from_utf8(file.path).ok()?;
            let title = title_of_file(&path)?;
            Some(Page {
                key: key(&title),
                blob: file.id,
                title,
                path,
            })
        }));
        let depth = |page: &Page| page.path.matches('/').count();
        pages.sort_by_cached_key(|page| (page.key.clone(), page.title.clone(), depth(page)));
        pages.dedup_by(|next, first| next.title == first.title);
        Ok(Self(pages))
    }

    pub(crate) fn pages(&self) -> &[Page] {
        &self.0
    }

    /// Finds the page with this title, or else one that differs only in case or dashes.
    pub(crate) fn by_title(&self, title: &str) -> Option<&Page> {
        let key = key(title);
        let rest = &self.0[self.0.partition_point(|page| page.key < key)..];
        let mut similar = rest.iter().take_while(|page| page.key == key);
        let exact = similar.clone().find(|page| page.title == title);
        exact.or_else(|| similar.next())
    }

    /// Finds a page by a decoded path segment, or by the path of its file.
    pub(crate) fn by_slug(&self, slug: &str) -> Option<&Page> {
        // Gitea writes spaces as plus signs. Its SDK encodes an encoded name a second time.
        let spaced = slug.replace('+', " ");
        let twice = percent_encoding::percent_decode_str(&spaced).decode_utf8_lossy();
        let mut titles = [slug, &twice].into_iter().map(title_of_slug);
        titles
            .find_map(|title| self.by_title(&title))
            .or_else(|| self.by_title(slug))
            .or_else(|| self.by_title(&title_of_slug(slug.rsplit_once('/')?.1)))
    }
}
