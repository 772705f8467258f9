//! The page of a board: its header, tabs and filter, around one of the three views.

use frontend_ui::components::{Alert, Button, EmptyState, Heading, Link, search_form, tabs};
use frontend_ui::form::Errors;
use frontend_ui::format::{encode_query, plural};
use frontend_ui::icons;
use frontend_ui::visitor::Visitor;
use maud::{Markup, html};
use tracker_core::{Topic, TrackerError};
use tracker_ui::follow;

use super::list::badges;
use super::parts::view_look;
use super::{Result, columns, page, path, refusal, table, timeline};
use crate::cards::{Card, Cards};
use crate::extract::Target;
use crate::layout::{SavedFilter, View};

/// The view, filter and order in a page's address.
#[derive(Clone, PartialEq)]
pub(super) struct Selection {
    pub(super) view: View,
    pub(super) filter: String,
    pub(super) sort: String,
}

impl Selection {
    pub(super) fn of(visitor: &Visitor) -> Self {
        let [view, filter, sort] =
            ["view", "q", "sort"].map(|it| visitor.query(it).unwrap_or_default());
        let view = View::ALL.into_iter().find(|it| it.as_str() == view);
        Self::new(view.unwrap_or_default(), &filter, &sort)
    }

    /// The board view has the order that its users make.
    fn new(view: View, filter: &str, sort: &str) -> Self {
        Self {
            view,
            filter: filter.trim().to_owned(),
            sort: if view == View::Board { "" } else { sort }.to_owned(),
        }
    }

    pub(super) fn saved(filter: &SavedFilter) -> Self {
        Self::new(filter.view, &filter.query, &filter.sort)
    }

    /// Returns it as the query of an address, which is empty for the plain board.
    pub(super) fn query(&self) -> String {
        let view = if self.view == View::Board {
            ""
        } else {
            self.view.as_str()
        };
        let pairs = [("view", view), ("q", &self.filter), ("sort", &self.sort)];
        let pairs = pairs.into_iter().filter(|(_, value)| !value.is_empty());
        let pairs = pairs.map(|(name, value)| format!("{name}={}", encode_query(value)));
        match Vec::from_iter(pairs).join("&") {
            query if query.is_empty() => query,
            query => format!("?{query}"),
        }
    }
}

/// The inputs of a view.
pub(super) struct Shown<'a> {
    pub(super) visitor: &'a Visitor,
    pub(super) target: &'a Target,
    pub(super) selection: Selection,
    pub(super) cards: Cards,
    pub(super) is_writer: bool,
    /// The text before and after a card's id in the address of its form.
    card_path: [String; 2],
}

impl Shown<'_> {
    pub(super) fn card_path(&self, card: &Card) -> String {
        let [start, end] = &self.card_path;
        format!("{start}{}{end}", card.id)
    }

    fn heading(&self) -> Heading {
        let (target, board) = (self.target, &self.target.board);
        let link = |label: &str, rest: &str| {
            Button::link(
                label,
                target.path(&format!("{rest}{}", self.selection.query())),
            )
        };
        let mut heading = Heading::page(html! { (board.name) (badges(&target.scope, board)) })
            .action(link("Export CSV", "/export").icon(icons::LuDownload));
        if !board.description.is_empty() {
            heading = heading.description(&board.description);
        }
        if self.is_writer {
            heading = heading
                .action(
                    Button::link("Project settings", target.path("/settings"))
                        .icon_only(icons::LuSettings),
                )
                .action(link("Add items", "/add").icon(icons::LuPlus).primary());
        }
        heading
    }

    fn toolbar(&self) -> Markup {
        let (target, current) = (self.target, &self.selection);
        let filters = &target.board.layout.filters;
        let saved = filters.iter().find(|it| Selection::saved(it) == *current);
        let saved = saved.filter(|_| !(current.filter.is_empty() && current.sort.is_empty()));
        let views = View::ALL.map(|view| {
            let (label, symbol) = view_look(view);
            let filter = if saved.is_some() { "" } else { &current.filter };
            let link = Link::new(
                label,
                target.path(&Selection::new(view, filter, "").query()),
            );
            link.icon(symbol)
                .current(saved.is_none() && view == current.view)
        });
        let saved_links = filters.iter().map(|filter| {
            let link = Link::new(&filter.name, target.path(&Selection::saved(filter).query()));
            let is_current = saved.is_some_and(|saved| saved.id == filter.id);
            link.icon(icons::LuBookmark).current(is_current)
        });
        let is_custom = !(current.filter.is_empty() && current.sort.is_empty());
        html! {
            (tabs("Views", views.into_iter().chain(saved_links)))
            div.tools {
                (search_form(self.visitor, "Filter by word or field, such as is:open label:bug"))
                span.faint.nowrap { (plural(self.cards.items.len() as u64, "item", "items")) }
                @if is_custom {
                    @if self.is_writer && saved.is_none() {
                        (Button::link("Save filter", target.path(&format!("/filters/new{}", current.query()))).icon(icons::LuBookmark))
                    }
                    (Button::link("Clear", target.path(&Selection::new(current.view, "", "").query())).quiet())
                }
            }
        }
    }

    fn faults(&self) -> Markup {
        html! {
            @for rule in self.target.board.layout.rules.iter().filter(|_| self.is_writer) {
                @if let Some(fault) = &rule.fault {
                    (Alert::warning(html! {
                        "The rule " a href=(self.target.path(&format!("/rules/{}", rule.id))) { (rule.name) } " cannot work: " (fault) "."
                    }))
                }
            }
        }
    }

    fn view(&self) -> Markup {
        let text = match self.selection.filter.is_empty() {
            true => "Issues and pull requests appear here once they are added.",
            false => "Nothing on this project matches the filter.",
        };
        match self.selection.view {
            View::Board => columns::render(self),
            view if self.cards.items.is_empty() => {
                html! { (EmptyState::new(view_look(view).1, "No items", text)) }
            }
            View::Table => table::render(self),
            View::Timeline => timeline::render(self),
        }
    }
}

pub(super) async fn show(visitor: Visitor, target: Target) -> Result {
    let (scope, board, selection) = (&target.scope, &target.board, Selection::of(&visitor));
    let (cards, errors) = match scope.cards(board, &selection.filter, &selection.sort).await {
        Err(error @ TrackerError::Invalid { .. }) => (Cards::default(), refusal(&error)),
        cards => (cards?, Errors::new()),
    };
    let shown = Shown {
        visitor: &visitor,
        target: &target,
        card_path: [target.path("/cards/"), selection.query()],
        selection,
        cards,
        is_writer: scope.is_writer(),
    };
    let content = html! {
        div.wide.board-page {
            @if scope.is_organization() { (path(scope, [Link::new(&board.name, "")])) }
            (shown.heading())
            (shown.faults())
            (shown.toolbar())
            @match errors.get("q").or(errors.get("sort")) {
                Some(message) => (Alert::error(message)),
                None => (shown.view()),
            }
            (follow(&visitor, &[Topic::Board(board.id.0)], &[]))
        }
    };
    page((&visitor, scope), &board.name, content, &errors).await
}

pub(super) async fn export(visitor: Visitor, target: Target) -> Result {
    let Selection { filter, sort, .. } = Selection::of(&visitor);
    let cards = target.scope.cards(&target.board, &filter, &sort).await?;
    Ok(crate::export::respond(&target.board, &cards, &target.base)?)
}
