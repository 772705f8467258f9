//! One search, and what each kind finds for it.

use domain::{Page, Slice, Viewer};
use frontend_ui::components::Pager;
use frontend_ui::error::PageError;
use frontend_ui::visitor::Visitor;
use maud::Markup;

use crate::SearchPagesModule;
use crate::kind::Kind;
use crate::kinds::{code, commits, issues, packages, people, repositories};
use crate::limits::{PAGE_ROWS, PREVIEW_ROWS};
use crate::query::Query;
use crate::scope::Scope;

/// A visitor's query, with its scope.
pub(crate) struct Search<'a> {
    pub(crate) visitor: &'a Visitor,
    pub(crate) module: &'a SearchPagesModule,
    pub(crate) query: Query,
    pub(crate) scope: Scope,
}

/// The purpose for which results of a kind are loaded.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Purpose {
    /// The requested page of that kind.
    Page,
    /// Its section of the overview.
    Preview,
    /// Its number in the side bar.
    Count,
    /// The list below the search box.
    Suggestions,
}

/// The result of searching one kind.
pub(crate) enum Outcome {
    Found(Found),
    /// The query is not one for this kind, for this reason.
    Skipped(String),
    Failed(PageError),
}

/// Some results of one kind.
#[derive(Default)]
pub(crate) struct Found {
    /// The rendered results.
    pub(crate) html: Markup,
    /// The same results as suggestions.
    pub(crate) suggestions: Vec<Suggestion>,
    /// The number of results on all pages.
    pub(crate) total: u64,
    /// Whether there may be more than `total`.
    pub(crate) is_lower_bound: bool,
    /// Why results may be missing for now, or unexpectedly.
    pub(crate) warnings: Vec<String>,
    /// A note on content that such a search never covers.
    pub(crate) notes: Vec<String>,
}

/// A result in one line.
pub(crate) struct Suggestion {
    pub(crate) href: String,
    pub(crate) icon: Markup,
    pub(crate) label: String,
    pub(crate) detail: String,
}

impl<'a> Search<'a> {
    pub(crate) async fn new(
        visitor: &'a Visitor,
        module: &'a SearchPagesModule,
        text: &str,
    ) -> Result<Self, PageError> {
        let mut query = Query::parse(text)?;
        let scope = Scope::resolve(visitor, &mut query).await?;
        Ok(Self {
            visitor,
            module,
            query,
            scope,
        })
    }

    pub(crate) fn viewer(&self) -> &Viewer {
        &self.visitor.viewer
    }

    pub(crate) fn pager(&self) -> Pager<'a> {
        Pager::new(self.visitor).rows(PAGE_ROWS)
    }

    pub(crate) fn slice(&self, purpose: Purpose) -> Slice {
        let limit = match purpose {
            Purpose::Page => return self.pager().slice(),
            Purpose::Preview | Purpose::Suggestions => PREVIEW_ROWS,
            Purpose::Count => 1,
        };
        Slice { limit, offset: 0 }
    }

    /// Searches one kind.
    pub(crate) async fn run(&self, kind: Kind, purpose: Purpose) -> (Kind, Outcome) {
        if let Some(reason) = self.reason_to_skip(kind) {
            return (kind, Outcome::Skipped(reason));
        }
        let found = match kind {
            Kind::Code => Box::pin(code::contents(self, purpose)).await,
            Kind::Symbols => Box::pin(code::symbols(self, purpose)).await,
            Kind::Files => Box::pin(code::files(self, purpose)).await,
            Kind::Commits => Box::pin(commits::find(self, purpose)).await,
            Kind::Issues => Box::pin(issues::find(self, purpose, false)).await,
            Kind::Pulls => Box::pin(issues::find(self, purpose, true)).await,
            Kind::Packages => Box::pin(packages::find(self, purpose)).await,
            Kind::Repositories => Box::pin(repositories::find(self, purpose)).await,
            Kind::People => Box::pin(people::find(self, purpose)).await,
        };
        (kind, found.map_or_else(Outcome::Failed, Outcome::Found))
    }

    /// Returns whether the query is too short for code, files and commits.
    pub(crate) fn too_short(&self) -> Option<&'static str> {
        let reason = "One character is too short to search code, files and commits. Type more.";
        self.query.is_one_letter().then_some(reason)
    }

    /// Returns whether the site has no index of code.
    pub(crate) fn lacks_index(&self) -> Option<&'static str> {
        let reason = "This site has no index of code, symbols and files. \
                      Each repository can still be searched from its Code tab.";
        (!self.module.code.is_enabled()).then_some(reason)
    }

    fn reason_to_skip(&self, kind: Kind) -> Option<String> {
        if let Some(term) = kind.foreign_term(&self.query) {
            return Some(format!(
                "“{}” does not apply to {}. To search for this text, put it in quotes.",
                term.raw,
                kind.label().to_lowercase()
            ));
        }
        let reason = match kind {
            _ if kind.is_indexed_code() && self.lacks_index().is_some() => self.lacks_index(),
            Kind::Code | Kind::Files if self.query.unscoped().next().is_none() => {
                Some("Add the text to search for.")
            }
            Kind::Code | Kind::Files | Kind::Commits => self.too_short(),
            Kind::Symbols => code::symbol_name(&self.query)
                .is_none()
                .then_some("Symbols are found by one name, such as “parse” or “Parser.parse”."),
            Kind::People => people::reason_to_skip(self),
            _ => None,
        };
        reason.map(str::to_owned)
    }
}

/// Collects one page of several lists that follow each other, the best matches first.
pub(crate) struct Tiers<T> {
    wanted: Slice,
    pub(crate) page: Page<T>,
}

impl<T> Tiers<T> {
    pub(crate) fn new(wanted: Slice) -> Self {
        let (items, total) = (Vec::new(), 0);
        let page = Page { items, total };
        Self { wanted, page }
    }

    fn room(&self) -> usize {
        self.wanted.limit as usize - self.page.items.len()
    }

    /// Returns the part of the next list to fetch. It is never empty, since its total is needed.
    pub(crate) fn slice(&self) -> Slice {
        Slice {
            limit: u32::try_from(self.room()).unwrap_or(u32::MAX).max(1),
            offset: self.wanted.offset.saturating_sub(self.page.total),
        }
    }

    pub(crate) fn add(&mut self, next: Page<T>) {
        let room = self.room();
        self.page.items.extend(next.items.into_iter().take(room));
        self.page.total += next.total;
    }
}
