//! The dashboard's lists of open work.

use domain::Slice;
use frontend_ui::components::counter;
use frontend_ui::visitor::Visitor;
use futures_util::future::try_join_all;
use maud::{Markup, html};
use tracker_core::{Kind, Tracker};

use super::filter::Search;
use super::{List, rows};
use crate::context::Result;
use crate::limits::DASHBOARD_ROWS;
use crate::parts::search_path;

struct Section {
    id: &'static str,
    title: &'static str,
    kind: Kind,
    query: &'static str,
}

static SECTIONS: [Section; 3] = [
    Section {
        id: "review-requests",
        title: "Waiting for your review",
        kind: Kind::Pull,
        query: "awaiting:@me -author:@me",
    },
    Section {
        id: "own-pulls",
        title: "Your pull requests",
        kind: Kind::Pull,
        query: "author:@me",
    },
    Section {
        id: "assigned-issues",
        title: "Issues assigned to you",
        kind: Kind::Issue,
        query: "assignee:@me",
    },
];

/// Renders the signed-in user's review requests, pull requests and assigned issues, if there are any.
#[boxed::future]
pub async fn open_work(visitor: Visitor, tracker: Tracker) -> Result<Markup> {
    let sections = SECTIONS
        .each_ref()
        .map(|it| Box::pin(it.render(&visitor, &tracker)));
    let sections = try_join_all(sections).await?;
    Ok(html! { @for section in sections { (section) } })
}

impl Section {
    async fn render(&self, visitor: &Visitor, tracker: &Tracker) -> Result<Markup> {
        let query = format!("is:open {} archived:false sort:updated-desc", self.query);
        let mut list = List::new(visitor, None, self.kind, &query);
        list.path = if self.kind == Kind::Pull {
            "/pulls"
        } else {
            "/issues"
        };
        let search = Search::resolve(visitor, tracker, None, self.kind, &list.query).await?;
        let slice = Slice {
            limit: DASHBOARD_ROWS,
            offset: 0,
        };
        let page = tracker
            .list(&visitor.viewer, None, &search.filter, slice)
            .await?;
        list.set_rows(tracker, page).await?;
        Ok(html! {
            @if !list.items.is_empty() {
                section.card id=(self.id) {
                    header {
                        h2 { (self.title) " " (counter(list.total)) }
                        a.end href=(search_path(list.path, &list.query)) { "View all" span.visually-hidden { ": " (self.title) } }
                    }
                    (rows::render(&list, false))
                }
            }
        })
    }
}
