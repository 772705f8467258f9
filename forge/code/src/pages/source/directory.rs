use std::collections::HashMap;
use std::sync::Arc;

use frontend_code_ui::{CodePage, CommitSummary, Location, Subjects, Summaries, parent};
use frontend_content::{RefKind, TreeNode, Weight, decode_path, read_submodule_urls, short_id};
use frontend_documents::Documents;
use frontend_ui::components::{Button, icon, relative_seconds};
use frontend_ui::error::PageError;
use frontend_ui::format::{number, plural};
use frontend_ui::icons;
use git_pack::ReadError;
use git_services::{LanguageSize, Mode, Services};
use maud::{Markup, html};

use super::about;
use super::readme::Readme;
use super::submodule::Submodule;
use crate::limits::MAX_DISPLAYED_ENTRIES;
use crate::pages::toolbar::{self, BRANCHES, TAGS};

/// The bytes that an entry takes beside its name and URL, with its commit.
const ENTRY_BYTES: usize = 500;

pub(super) struct Directory {
    /// The entries, directories first.
    entries: Vec<Entry>,
    /// The number of further entries.
    omitted: usize,
    readme: Option<Readme>,
    /// The number of commits and the languages; only for the root.
    totals: Option<(usize, Arc<[LanguageSize]>)>,
}

struct Entry {
    name: String,
    url: String,
    mode: Mode,
    submodule: Option<Submodule>,
    last_commit: Option<Arc<CommitSummary>>,
}

impl Weight for Directory {
    fn weight(&self) -> usize {
        let entries = self.entries.iter();
        let entries = entries.map(|entry| ENTRY_BYTES + entry.name.len() + entry.url.len());
        entries.sum::<usize>() + self.readme.as_ref().map_or(0, Weight::weight)
    }
}

impl Directory {
    pub(super) fn read(
        services: &dyn Services,
        location: &Location,
        node: &TreeNode,
    ) -> Result<Self, ReadError> {
        let (objects, tip) = (services.objects(), &location.tip);
        let changes = services.last_changes(tip, &node.path)?.unwrap_or_default();
        let mut changes: Vec<_> = changes.iter().collect();
        let is_leaf = |mode| !matches!(Mode::of(mode), Mode::Directory | Mode::Submodule);
        changes.sort_by_key(|change| (is_leaf(change.entry.mode), &change.entry.name));
        let submodules = match changes
            .iter()
            .any(|change| Mode::of(change.entry.mode) == Mode::Submodule)
        {
            true => read_submodule_urls(objects, tip)?,
            false => HashMap::new(),
        };
        let (mut entries, mut summaries) = (Vec::new(), Summaries::default());
        for change in changes.iter().take(MAX_DISPLAYED_ENTRIES) {
            let child = node.join(&change.entry);
            entries.push(Entry {
                name: decode_path(&change.entry.name),
                url: location.url("src", &decode_path(&child.path)),
                mode: child.mode,
                submodule: (child.mode == Mode::Submodule)
                    .then(|| Submodule::new(&child, &submodules)),
                last_commit: change
                    .commit
                    .map(|id| summaries.get(objects, &id))
                    .transpose()?,
            });
        }
        Ok(Self {
            omitted: changes.len() - entries.len(),
            entries,
            readme: Readme::find(objects, location, node)?,
            totals: match node.path.is_empty() {
                true => Some((services.count(tip, b"")?, services.languages(&node.id)?)),
                false => None,
            },
        })
    }

    /// Returns the length of the history, such as `12 commits`, for the root.
    pub(super) fn commit_count(&self) -> Option<String> {
        let (commits, _) = self.totals.as_ref()?;
        Some(plural(*commits as u64, "commit", "commits"))
    }

    /// Returns the last commit of each entry.
    pub(super) fn commits(&self) -> impl Iterator<Item = &CommitSummary> {
        self.entries
            .iter()
            .filter_map(|entry| entry.last_commit.as_deref())
    }

    pub(super) async fn render(
        &self,
        page: &CodePage,
        documents: &Documents,
        location: &Location,
        subjects: &Subjects,
        commit_bar: Markup,
    ) -> Result<Markup, PageError> {
        let notice = pull_notice(page, location).await;
        let readme = match &self.readme {
            Some(readme) => readme.render(page, documents, location).await?,
            None => html! {},
        };
        let content = html! {
            h1.visually-hidden { (page.repo.full_name()) @if !location.path.is_empty() { "/" (location.path) } }
            (notice)
            (tools(page, location))
            section.card aria-label="Files" {
                (commit_bar)
                table.file-table {
                    @if !location.path.is_empty() {
                        tr {
                            td colspan="3" {
                                a.directory href=(location.url("src", parent(&location.path))) aria-label="Parent directory" {
                                    (icon(icons::LuFolder)) ".."
                                }
                            }
                        }
                    }
                    @for entry in &self.entries { (entry.render(page, subjects)) }
                }
                @if self.omitted > 0 {
                    footer.faint { (number(self.omitted as u64)) " more entries are not shown. Use “Go to file” to find them." }
                }
            }
            (readme)
        };
        let Some((_, languages)) = &self.totals else {
            return Ok(content);
        };
        let about = about::render(page, location, self.readme.is_some(), languages).await?;
        Ok(html! { div.columns { div { (content) } (about) } })
    }
}

/// Renders, for the root of a branch, its pull request or offers to open one.
async fn pull_notice(page: &CodePage, location: &Location) -> Markup {
    let (visitor, links) = (&page.visitor, page.visitor.cross_links());
    if !location.path.is_empty() || location.kind != RefKind::Branch {
        return html! {};
    }
    if location.name != page.default_branch() {
        let branch = [(location.name.clone(), location.tip)];
        let pulls = links.pulls_of_branches(visitor, &page.repo, &branch).await;
        if let Some(pull) = pulls.get(&location.name) {
            return html! { div.row.branch-notice { span.grow { "This branch has a pull request." } (pull) } };
        }
    }
    links.push_offers(visitor, &page.repo).await
}

fn tools(page: &CodePage, location: &Location) -> Markup {
    let is_root = location.path.is_empty();
    let refs = |namespace: &str, one: &str, many: &str| {
        let count = page.view.refs().beginning_with(namespace).len() as u64;
        Button::link(plural(count, one, many), format!("{}/{many}", page.url)).quiet()
    };
    html! {
        div.tools {
            (toolbar::path_bar(page, location, "src"))
            @if is_root {
                (refs(BRANCHES, "branch", "branches").icon(icons::LuGitBranch))
                (refs(TAGS, "tag", "tags").icon(icons::LuTag))
            }
            div.row.end {
                (Button::link("Search the code", location.url_of("search")).icon_only(icons::LuSearch))
                (toolbar::go_to_file(location, "src"))
                (toolbar::new_file(page, location))
                @if is_root { (toolbar::clone_menu(page, location)) }
            }
        }
    }
}

impl Entry {
    fn render(&self, page: &CodePage, subjects: &Subjects) -> Markup {
        let (symbol, kind) = match self.mode {
            Mode::Directory => (icons::LuFolder, Some("Directory")),
            Mode::Submodule => (icons::LuFolderGit2, Some("Submodule")),
            Mode::Link => (icons::LuFileSymlink, Some("Symbolic link")),
            Mode::File | Mode::Executable => (icons::LuFile, None),
        };
        let target = self
            .submodule
            .as_ref()
            .and_then(|submodule| submodule.target(page));
        html! {
            tr {
                td {
                    a.directory[self.mode == Mode::Directory] href=(target.as_ref().unwrap_or(&self.url)) title=[kind] {
                        (icon(symbol)) (self.name)
                        @if let Some(submodule) = &self.submodule { " @ " (short_id(&submodule.commit)) }
                    }
                }
                td { @if let Some(commit) = &self.last_commit { (subjects.link(page, commit)) } }
                td { @if let Some(commit) = &self.last_commit { (relative_seconds(&page.visitor, commit.time)) } }
            }
        }
    }
}
