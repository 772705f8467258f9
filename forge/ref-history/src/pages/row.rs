//! One entry of the Activity page.

use std::collections::HashMap;

use frontend_code_ui::CommitSummary;
use frontend_content::short_id;
use frontend_ui::components::{Button, Tone, badge, relative_time};
use frontend_ui::error::PageError;
use frontend_ui::form::Confirm;
use frontend_ui::format::encode_query;
use git_id::{ObjectId, RefName};
use git_pack::Kind as ObjectKind;
use maud::{Markup, html};

use crate::entry::{Entry, Kind, Tip, Via};
use crate::pages::context::ActivityPage;
use crate::pages::short_name;

impl Kind {
    pub(super) fn label(self) -> &'static str {
        match self {
            Self::Push => "Push",
            Self::ForcePush => "Force push",
            Self::Creation => "Creation",
            Self::Deletion => "Deletion",
            Self::Merge => "Merge",
        }
    }

    fn tone(self) -> Tone {
        match self {
            Self::Push => Tone::Neutral,
            Self::ForcePush => Tone::Warning,
            Self::Creation => Tone::Success,
            Self::Deletion => Tone::Danger,
            Self::Merge => Tone::Info,
        }
    }
}

impl Via {
    pub(super) fn label(self) -> &'static str {
        match self {
            Self::Edit => "Browser or API edit",
            Self::Mirror => "Mirror update",
            Self::Restore => "Restore or undo",
        }
    }
}

/// The context for rendering the entries of one page.
pub(super) struct Rows<'a> {
    page: &'a ActivityPage,
    /// The objects that are still stored, each with the commit that it is or tags.
    stored: HashMap<ObjectId, Option<CommitSummary>>,
    links_pushes: bool,
}

impl<'a> Rows<'a> {
    /// Reads the objects that the entries name.
    pub(super) async fn load(
        page: &'a ActivityPage,
        entries: &[Entry],
        links_pushes: bool,
    ) -> Result<Self, PageError> {
        let tips = entries.iter().flat_map(|it| [it.old, it.new]);
        let ids = Vec::from_iter(tips.filter_map(Tip::id));
        let read = page.view.read(move |objects| {
            let mut stored = HashMap::new();
            for id in ids.into_iter().filter(|id| objects.contains(id)) {
                let target = objects.peel(&id)?.unwrap_or(id);
                let commit = match objects.header(&target)?.map(|it| it.kind) {
                    Some(ObjectKind::Commit) => Some(CommitSummary::read(objects, &target)?),
                    _ => None,
                };
                stored.insert(id, commit);
            }
            Ok(stored)
        });
        Ok(Self {
            page,
            stored: read.await?,
            links_pushes,
        })
    }

    fn commit(&self, tip: Tip) -> Option<&CommitSummary> {
        self.stored.get(&tip.id()?)?.as_ref()
    }

    pub(super) fn render(&self, entry: &Entry) -> Markup {
        let (page, name) = (self.page, short_name(&entry.ref_name));
        let whole = page.filtered("push", entry.push_id);
        let shown = match entry.kind {
            Kind::ForcePush | Kind::Deletion => self.commit(entry.old).map(|it| ("Was: ", it)),
            _ => self.commit(entry.new).map(|it| ("", it)),
        };
        html! {
            li.row.ref-history-entry id={ "change-" (entry.id) } {
                div.grow {
                    div.row {
                        a.name.mono href=(page.filtered("ref", encode_query(name))) { (name) }
                        (badge(entry.kind.tone(), entry.kind.label()))
                        @if let Some(via) = entry.via { (badge(Tone::Neutral, via.label())) }
                    }
                    div.meta {
                        span { (actor(page, entry)) " " (relative_time(&page.visitor, entry.created)) }
                        span {
                            (self.tip(entry.old))
                            @if entry.old != Tip::Absent && entry.new != Tip::Absent { " → " }
                            (self.tip(entry.new))
                        }
                        @if let Some((prefix, commit)) = shown { span.truncate { (prefix) (commit.subject) } }
                    }
                }
                @if let Some(button) = self.comparison(entry) { (button.small()) }
                @if self.links_pushes { (Button::link("Whole push", whole).small()) }
                @if let Some(dialog) = self.restore_dialog(entry) { (dialog) }
            }
        }
    }

    fn tip(&self, tip: Tip) -> Markup {
        html! {
            @match (tip, self.commit(tip)) {
                (Tip::Absent, _) => {},
                (Tip::Purged, _) => { "purged" },
                (Tip::Object(id), Some(commit)) => {
                    a.mono href=(self.page.commit_address(commit.id)) title=(id.to_string()) { (short_id(&id)) }
                },
                (Tip::Object(id), None) => {
                    span.mono title=(id.to_string()) { (short_id(&id)) }
                    @if !self.stored.contains_key(&id) { " (no longer stored)" }
                },
            }
        }
    }

    /// Returns the link to the commits that a change took from its ref, or else to those that it added.
    fn comparison(&self, entry: &Entry) -> Option<Button> {
        // A wiki has no pages that list or compare commits.
        if self.page.subject.is_wiki() {
            return None;
        }
        let (url, old) = (&self.page.url, self.commit(entry.old)?.id);
        if entry.kind == Kind::Deletion {
            return Some(Button::link(
                "Its commits",
                format!("{url}/commits/commit/{old}"),
            ));
        }
        let new = self.commit(entry.new)?.id;
        Some(match entry.kind {
            Kind::ForcePush => {
                Button::link("Replaced commits", format!("{url}/compare/{new}...{old}"))
            }
            _ => Button::link("New commits", format!("{url}/compare/{old}...{new}")),
        })
    }

    fn restore_dialog(&self, entry: &Entry) -> Option<Confirm> {
        let (page, name) = (self.page, short_name(&entry.ref_name));
        let old = entry.old.id().filter(|id| self.stored.contains_key(id))?;
        let full_name = RefName::new(&entry.ref_name).ok()?;
        let current = page.view.refs().get(&full_name).map(|it| it.id);
        if !page.can_restore() || current == Some(old) {
            return None;
        }
        let message = html! {
            "This sets " code { (name) } " to " code { (short_id(&old)) } ", as it was before this change. "
            @if let Some(current) = current.filter(|_| !entry.new.is(current)) {
                strong { "It has moved to " code { (short_id(&current)) } " since, and that is replaced too. " }
            }
            "The restore is listed here, so you can undo it."
        };
        let trigger =
            Button::plain("Restore").aria_label(format!("Restore {name} to {}", short_id(&old)));
        let dialog = Confirm::new(&page.visitor, page.address("/restore"), "Restore")
            .title(format!("Restore {name}?"))
            .message(message)
            .hidden("entry", entry.id)
            .hidden(
                "current",
                current.map(|id| id.to_string()).unwrap_or_default(),
            );
        Some(dialog.trigger(trigger.small()))
    }
}

fn actor(page: &ActivityPage, entry: &Entry) -> Markup {
    html! {
        @match (&entry.actor_name, entry.actor_id) {
            (Some(name), _) => { a href=(page.filtered("actor", encode_query(name))) { (name) } },
            (None, Some(_)) => { "A deleted account" },
            (None, None) if entry.via == Some(Via::Mirror) => { "The mirror" },
            (None, None) => { "A deploy key or the server" },
        }
    }
}
