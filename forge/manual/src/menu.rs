//! The manual's navigation, which is read from its index.
//!
//! A heading of the index is a group. In a row of its table, the pages that the first cell links to
//! are entries, and those of the second cell are indented below them.

use std::sync::LazyLock;

use maud::{Markup, html};

use crate::files::{File, INDEX};

static GROUPS: LazyLock<Vec<Group>> =
    LazyLock::new(|| parse(File::at(INDEX).map_or("", File::text)));

#[derive(Debug)]
struct Group {
    title: &'static str,
    entries: Vec<Entry>,
}

#[derive(Debug)]
enum Entry {
    /// A first cell without links, such as "Languages".
    Label(&'static str),
    Page(&'static File),
    Subpage(&'static File),
}

impl Group {
    fn contains(&self, file: &File) -> bool {
        self.entries.iter().any(|entry| match entry {
            Entry::Label(_) => false,
            Entry::Page(page) | Entry::Subpage(page) => page.path == file.path,
        })
    }
}

fn parse(index: &'static str) -> Vec<Group> {
    let mut groups: Vec<Group> = Vec::new();
    for line in index.lines() {
        if line.starts_with("##") {
            let (title, entries) = (line.trim_start_matches('#').trim(), Vec::new());
            groups.push(Group { title, entries });
        } else if let Some(group) = groups.last_mut()
            && line.contains("](")
            && let Some((first, second)) = line.trim_start_matches('|').split_once('|')
        {
            if !first.contains("](") {
                group.entries.push(Entry::Label(first.trim()));
            }
            group.entries.extend(linked_pages(first).map(Entry::Page));
            group
                .entries
                .extend(linked_pages(second).map(Entry::Subpage));
        }
    }
    groups.retain(|group| !group.entries.is_empty());
    groups
}

fn linked_pages(cell: &str) -> impl Iterator<Item = &'static File> {
    cell.split("](").skip(1).filter_map(|rest| {
        let (target, _) = rest.split_once(')')?;
        match target.strip_prefix("../") {
            Some(path) => File::at(path),
            None => File::at(&format!("docs/{target}")),
        }
    })
}

/// Returns the title of the group that lists a page.
pub(crate) fn group_of(file: &File) -> Option<&'static str> {
    let group = GROUPS.iter().find(|group| group.contains(file));
    group.map(|group| group.title)
}

/// Renders the menu, with the group of the current page open.
pub(crate) fn render(current: Option<&File>) -> Markup {
    let link = |page: &File, class: Option<&str>| {
        let is_current = current.is_some_and(|file| file.path == page.path);
        html! {
            a class=[class] href=(page.url()) aria-current=[is_current.then_some("page")] { (page.title()) }
        }
    };
    html! {
        nav.manual-menu aria-label="Pages of the manual" {
            @for group in GROUPS.iter() {
                details open[current.is_some_and(|file| group.contains(file))] {
                    summary { (group.title) }
                    @for entry in &group.entries {
                        @match entry {
                            Entry::Label(label) => { span { (label) } }
                            Entry::Page(page) => { (link(page, None)) }
                            Entry::Subpage(page) => { (link(page, Some("manual-nested"))) }
                        }
                    }
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::files::FILES;

    #[test]
    fn every_page_of_docs_is_in_the_index_and_begins_with_its_title() {
        let pages = FILES.iter().filter(|file| file.is_markdown());
        for page in pages.filter(|file| file.path.starts_with("docs/") && file.path != INDEX) {
            assert!(group_of(page).is_some(), "{INDEX} lacks {}", page.path);
            assert_ne!(page.title(), page.path, "the first line is no heading");
        }
    }
}
