//! The lists of issues and of pull requests: a repository's, and the signed-in user's own.

mod bulk;
pub(crate) mod dashboard;
pub(crate) mod filter;
pub(crate) mod pulls;
pub(crate) mod query;
mod rows;

use std::collections::HashMap;

use axum::response::IntoResponse;
use domain::{Action, Repository, Slice};
use frontend_ui::components::{
    Alert, Avatar, Button, EmptyState, Heading, Link, Menu, Pager, icon, tabs,
};
use frontend_ui::error::PageError;
use frontend_ui::form::Errors;
use frontend_ui::format::number;
use frontend_ui::layout::Page;
use frontend_ui::visitor::Visitor;
use frontend_ui::{Icon, icons};
use maud::{Markup, Render, html};
use tracker_core::{
    IssueDetails, IssueId, Kind, State, StateCounts, SubIssueProgress, Tracker, authorize,
};

use self::filter::{SORTS, Search};
use self::pulls::{PullLists, PullSummary};
use self::query::{Query, Term};
use crate::context::{Context, Result, page_error};
use crate::parts::{label_chip, search_path};
use crate::triage::Triage;

/// The tabs of the user's own lists, with their qualifiers. The last is only for pull requests.
const ROLES: [(&str, &str); 4] = [
    ("Created", "author"),
    ("Assigned", "assignee"),
    ("Mentioned", "mentions"),
    ("Review requested", "review-requested"),
];

/// Renders the page that lists the visitor's issues or pull requests in all repositories.
#[boxed::future]
pub async fn own_list(visitor: &Visitor, tracker: &Tracker, kind: Kind) -> Result {
    let list = List::load(visitor, tracker, None, kind).await;
    let others = list.query.without(|term| {
        term.is("-author", "@me") || ROLES.iter().any(|(_, name)| term.is(name, "@me"))
    });
    let roles = ROLES[..3 + usize::from(kind == Kind::Pull)]
        .iter()
        .map(|(label, name)| {
            Link::new(*label, search_path("", &others.clone().with(name, "@me")))
                .current(list.query.has(name, "@me"))
        });
    let title = &format!("Your {}", list.noun());
    let switch = html! {
        div.button-group {
            (Button::link("Issues", "/issues").pressed(kind == Kind::Issue))
            (Button::link("Pull requests", "/pulls").pressed(kind == Kind::Pull))
        }
    };
    let content = html! {
        (Heading::page(title).action(switch))
        (tabs("Your part", roles))
        div.tools { (list.search_box()) }
        (list.card(&html! {}, None))
        (list.pager())
    };
    Ok((
        list.errors.status(),
        Page { title, content }.render(visitor),
    )
        .into_response())
}

impl Context {
    /// Renders the page that lists the repository's issues or pull requests.
    #[boxed::future]
    pub async fn list(&self, kind: Kind) -> Result {
        let Self {
            visitor,
            tracker,
            repo,
        } = self;
        authorize(self.viewer(), repo, kind, Action::Read).map_err(page_error)?;
        let (list, options, pinned) = tokio::join!(
            Box::pin(List::load(visitor, tracker, Some(repo), kind)),
            Box::pin(self.options(kind)),
            Box::pin(tracker.pinned(self.viewer(), repo, kind))
        );
        let (options, pinned) = (options?, pinned?);
        let may_triage = authorize(self.viewer(), repo, kind, Action::Triage).is_ok();
        let bulk = (may_triage && !list.items.is_empty()).then(|| bulk::menus(&options));
        let card = list.card(&list.filters(&options), bulk.as_ref());
        let (title, new) = match kind {
            Kind::Issue => (
                "Issues",
                Button::link("New issue", self.path("issues/new/choose")),
            ),
            Kind::Pull => (
                "Pull requests",
                Button::link("New pull request", self.path("pulls/new")),
            ),
        };
        let links = visitor.cross_links();
        let offers = match kind {
            Kind::Issue => html! {},
            Kind::Pull => links.push_offers(visitor, repo).await,
        };
        let content = html! {
            h1.visually-hidden { (title) }
            (offers)
            @if !pinned.is_empty() { (rows::pinned(visitor, &pinned)) }
            div.tools {
                (list.search_box())
                div.button-group {
                    (Button::link("Labels", self.path("labels")).icon(icons::LuTag))
                    (Button::link("Milestones", self.path("milestones")).icon(icons::LuMilestone))
                }
                @if repo.archived.is_none() { (new.primary().hotkey("c")) }
            }
            @if bulk.is_some() { (bulk::form(self, card)) } @else { (card) }
            (list.pager())
        };
        self.page(title, content, &list.errors).await
    }
}

/// One page of the results of a search.
struct List<'a> {
    visitor: &'a Visitor,
    kind: Kind,
    is_site_wide: bool,
    /// The page that its filter links lead to; empty for the current one.
    path: &'static str,
    query: Query,
    state: Option<State>,
    counts: StateCounts,
    items: Vec<IssueDetails>,
    /// The numbers of ticked tasks and of all tasks, for each item.
    tasks: Vec<(usize, usize)>,
    sub_issues: HashMap<IssueId, SubIssueProgress>,
    pulls: HashMap<IssueId, PullSummary>,
    total: u64,
    /// The reason why the search failed.
    errors: Errors,
}

impl<'a> List<'a> {
    fn new(visitor: &'a Visitor, repo: Option<&Repository>, kind: Kind, query: &str) -> Self {
        Self {
            visitor,
            kind,
            is_site_wide: repo.is_none(),
            path: "",
            query: Query::parse(query),
            state: None,
            counts: StateCounts::default(),
            items: Vec::new(),
            tasks: Vec::new(),
            sub_issues: HashMap::new(),
            pulls: HashMap::new(),
            total: 0,
            errors: Errors::new(),
        }
    }

    async fn load(
        visitor: &'a Visitor,
        tracker: &Tracker,
        repo: Option<&Repository>,
        kind: Kind,
    ) -> Self {
        let default = if repo.is_some() {
            "is:open"
        } else {
            "is:open author:@me"
        };
        let mut list = Self::new(
            visitor,
            repo,
            kind,
            visitor.query("q").as_deref().unwrap_or(default),
        );
        if let Err(error) = Box::pin(list.search(tracker, repo)).await {
            list.errors = Errors::from_page_error("q", error);
        }
        list
    }

    async fn search(
        &mut self,
        tracker: &Tracker,
        repo: Option<&Repository>,
    ) -> Result<(), PageError> {
        let visitor = self.visitor;
        let search = Search::resolve(visitor, tracker, repo, self.kind, &self.query).await?;
        let slice = Pager::new(visitor).slice();
        self.state = search.filter.state;
        self.fetch_rows(tracker, &search, slice).await
    }

    async fn fetch_rows(
        &mut self,
        tracker: &Tracker,
        search: &Search<'_>,
        slice: Slice,
    ) -> Result<()> {
        let viewer = &self.visitor.viewer;
        let (page, counts) = tracker
            .list_with_counts(viewer, search.repo.as_ref(), &search.filter, slice)
            .await?;
        self.counts = counts;
        self.set_rows(tracker, page).await
    }

    async fn set_rows(
        &mut self,
        tracker: &Tracker,
        page: domain::Page<IssueDetails>,
    ) -> Result<()> {
        let viewer = &self.visitor.viewer;
        let issues = Vec::from_iter(page.items.iter().map(|it| &it.issue));
        self.tasks = tracker.task_counts(&issues).await?;
        let parents = Vec::from_iter(issues.iter().filter(|it| !it.is_pull).map(|it| it.id));
        self.sub_issues = tracker.sub_issue_progress(viewer, &parents).await?;
        if issues.iter().any(|it| it.is_pull)
            && let Some(source) = tracker.extension::<PullLists>()
        {
            self.pulls = source.0.summaries(viewer, &page.items).await?;
        }
        (self.items, self.total) = (page.items, page.total);
        Ok(())
    }

    fn noun(&self) -> &'static str {
        if self.kind == Kind::Pull {
            "pull requests"
        } else {
            "issues"
        }
    }

    fn search_box(&self) -> Markup {
        let (label, text) = (
            format!("Search {}", self.noun()),
            format!("{} ", self.query),
        );
        html! {
            form.search-box.grow method="get" role="search" aria-label=(label) {
                (icon(icons::LuSearch))
                input type="search" name="q" value=(text.trim_start()) placeholder=(label) aria-label=(label) spellcheck="false";
            }
        }
    }

    fn pager(&self) -> Markup {
        Pager::new(self.visitor).links(self.total)
    }

    fn card(&self, filters: &Markup, bulk: Option<&Markup>) -> Markup {
        let sorts = SORTS.iter().enumerate().map(|(index, (_, value, label))| {
            let rest = self.query.without(|term| term.name == "sort");
            let is_current = self.query.has("sort", value) || (index == 0 && rest == self.query);
            Link::new(*label, search_path("", &rest.with("sort", value))).current(is_current)
        });
        html! {
            @if let Some(message) = self.errors.get("q") { (Alert::error(message)) }
            div.card.issue-list {
                header {
                    @if bulk.is_some() { input.issue-select-all.needs-script type="checkbox" aria-label="Select all"; }
                    nav.issue-tabs aria-label="State" {
                        (self.state_tab(State::Open, icons::LuCircleDot, self.counts.open, "Open"))
                        (self.state_tab(State::Closed, icons::LuCheck, self.counts.closed, "Closed"))
                    }
                    div.row.issue-filters { (filters) @if self.kind == Kind::Pull { (pulls::filters(self)) } (menu("Sort").links(sorts)) }
                    @if let Some(bulk) = bulk { (bulk) }
                }
                @if self.items.is_empty() {
                    (self.empty())
                } @else {
                    (rows::render(self, bulk.is_some()))
                }
            }
        }
    }

    fn state_tab(&self, state: State, symbol: Icon, count: u64, label: &str) -> Link {
        let rest = self.query.without(is_state);
        let mut query = Query::default().with("is", state.as_str());
        query.0.extend(rest.0);
        let more = if self.counts.is_lower_bound { "+" } else { "" };
        let link = Link::new(
            format!("{}{more} {label}", number(count)),
            search_path("", &query),
        );
        link.icon(symbol).current(self.state == Some(state))
    }

    fn empty(&self) -> EmptyState {
        let (noun, is_searched) = (self.noun(), !self.query.without(is_state).0.is_empty());
        let symbol = if self.kind == Kind::Pull {
            icons::LuGitPullRequest
        } else {
            icons::LuCircleDot
        };
        if self.is_site_wide && self.visitor.query("q").is_none() {
            let text = "Those that you open in any repository are listed here.";
            return EmptyState::new(symbol, format!("You have no open {noun}"), text);
        }
        if is_searched || self.total > 0 {
            let text = "Try other words, or qualifiers such as label:bug, author:@me, no:assignee and sort:votes.";
            let clear = Button::link("Clear the search", self.visitor.path());
            return EmptyState::new(icons::LuSearch, format!("No {noun} match"), text)
                .action(clear);
        }
        let state = self
            .state
            .map(|state| format!("{} ", state.as_str()))
            .unwrap_or_default();
        let text = match self.kind {
            Kind::Issue => "Open an issue to report a bug, suggest a feature or plan a task.",
            Kind::Pull => "Push a branch, then open a pull request to have it reviewed and merged.",
        };
        EmptyState::new(symbol, format!("No {state}{noun}"), text)
    }

    /// Renders a link that adds a qualifier to the search, or removes it again.
    fn toggle(&self, name: &str, value: &str, content: impl Render) -> Markup {
        let href = search_path(self.path, &self.query.toggled(name, value));
        html! { a href=(href) aria-current=[self.query.has(name, value).then_some("true")] { (content) } }
    }

    fn filters(&self, options: &Triage) -> Markup {
        let accounts = |name: &str| {
            html! {
                @if self.visitor.user().is_some() { (self.toggle(name, "@me", "You")) }
                @for it in &options.accounts { (self.toggle(name, &it.name, html! { (Avatar::from(it)) (it.name) })) }
            }
        };
        let labels = html! { @for it in &options.labels { (self.toggle("label", &it.name, label_chip(it))) } };
        let milestones = html! { @for it in &options.milestones { (self.toggle("milestone", &it.title, &it.title)) } };
        let optional = |title: &str, items: Markup| {
            let name = title.to_lowercase();
            menu(title)
                .filter(format!("Filter by {name}"))
                .item(self.toggle("no", &name, format!("No {name}")))
                .item(items)
        };
        html! {
            @if self.visitor.user().is_some() { (menu("Author").filter("Filter by author").item(accounts("author"))) }
            (optional("Label", labels))
            (optional("Milestone", milestones))
            (optional("Assignee", accounts("assignee")))
        }
    }
}

fn is_state(term: &Term) -> bool {
    term.name == "state"
        || ["open", "closed", "merged"]
            .iter()
            .any(|state| term.is("is", state))
}

fn menu(title: &str) -> Menu {
    Menu::new(title).class("quiet small").right()
}
