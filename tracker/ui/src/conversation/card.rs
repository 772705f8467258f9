//! The card of a description or a comment.

use domain::accounts::Owner;
use frontend_ui::components::{Avatar, Button, Link, Menu, Tone, badge, icon, relative_time};
use frontend_ui::form::{Confirm, Field};
use frontend_ui::format::byte_size;
use frontend_ui::icons;
use frontend_ui::visitor::Visitor;
use maud::{Markup, html};
use runtime::Timestamp;
use tracker_core::{Attachment, CommentDetails, MinimizedReason, Post, REACTIONS, ReactionCount};

use super::Conversation;
use crate::parts::user_link;

/// A text in a box, below its author and time.
#[derive(Debug)]
pub struct CommentCard<'a> {
    /// The element's id, to which the time links.
    pub anchor: String,
    /// The author.
    pub author: &'a Owner,
    /// When it was written.
    pub created: Timestamp,
    /// Markup after the time, such as badges.
    pub notes: Markup,
    /// The actions.
    pub menu: Option<Menu>,
    /// The rendered text.
    pub body: Markup,
    /// Markup after the text, such as reactions.
    pub footer: Markup,
}

impl CommentCard<'_> {
    /// Renders it.
    pub fn render(&self, visitor: &Visitor) -> Markup {
        let menu = self.menu.clone().unwrap_or_else(|| {
            Menu::icon_only(icons::LuEllipsis, "Share")
                .class("quiet small needs-script")
                .right()
        });
        let menu = menu
            .item(
                Button::plain("Copy link")
                    .icon(icons::LuLink)
                    .class("issue-copy-link needs-script"),
            )
            .item(
                Button::plain("Quote reply")
                    .icon(icons::LuTextQuote)
                    .class("issue-quote needs-script"),
            );
        html! {
            article.card.issue-comment id=(self.anchor) {
                header {
                    (Avatar::from(self.author))
                    span.grow {
                        (user_link(self.author)) " commented "
                        a.issue-when href={ "#" (self.anchor) } { (relative_time(visitor, self.created)) }
                        " " (self.notes)
                    }
                    (menu)
                }
                div.inside { (self.body) }
                (self.footer)
            }
        }
    }
}

/// Returns the URL fragment of a comment or of the description.
pub fn post_anchor(post: Post<'_>) -> String {
    match post.comment {
        Some(comment) => format!("issuecomment-{}", comment.id),
        None => format!("issue-{}", post.issue.id),
    }
}

/// Returns the address of one of a post's routes, relative to its issue.
pub fn post_action(post: Post<'_>, name: &str) -> String {
    let id = post
        .comment
        .map_or("body".to_owned(), |comment| comment.id.to_string());
    format!("posts/{id}/{name}")
}

impl Conversation {
    /// Renders a comment, or else the description, whose Markdown is `text`.
    pub fn card(
        &self,
        comment: Option<&CommentDetails>,
        text: &Markup,
        reactions: &[ReactionCount],
    ) -> Markup {
        let (issue, details) = (self.issue(), &self.details);
        let post = Post {
            issue,
            comment: comment.map(|it| &it.comment),
        };
        let (author, files) = comment.map_or((&details.author, &details.attachments), |it| {
            (&it.author, &it.attachments)
        });
        let (source, version, created) = match post.comment {
            Some(comment) => (&comment.body, comment.content_version, comment.created),
            None => (&issue.body, issue.content_version, issue.created),
        };
        let notes = html! {
            @if version > 0 { "· " a.issue-when href=(self.action_path(&post_action(post, "history"))) { "edited" } " " }
            @if comment.is_some() && author.id == issue.author_id { (badge(Tone::Neutral, "author")) }
        };
        let unlinked: Vec<&Attachment> = files
            .iter()
            .filter(|file| !source.contains(&file.uuid))
            .collect();
        let body = html! {
            @if !source.trim().is_empty() { (text) } @else if files.is_empty() { em.faint { "No description provided." } }
            @if !unlinked.is_empty() {
                ul.issue-files {
                    @for file in unlinked {
                        li { (icon(icons::LuPaperclip)) " " a href=(file.path()) { (file.name) } " " span.faint.small { (byte_size(file.size)) } }
                    }
                }
            }
        };
        let body = match post.comment.and_then(|it| it.minimized_reason) {
            Some(reason) => html! {
                details { summary.faint { "This comment was hidden as " (reason.as_str()) "." } (body) }
            },
            None => body,
        };
        let menu = self.post_menu(post);
        let has_tasks = menu.is_some() && text.0.contains("task-list-item");
        let footer = html! { @if has_tasks { (self.task_form(post, version)) } (self.reactions(post, reactions)) };
        CommentCard {
            anchor: post_anchor(post),
            author,
            created,
            notes,
            menu,
            body,
            footer,
        }
        .render(&self.context.visitor)
    }

    /// Renders the form that the script submits when a task is ticked.
    fn task_form(&self, post: Post<'_>, version: u64) -> Markup {
        let form = self
            .form(&post_action(post, "task"))
            .fragment()
            .hidden("version", version);
        html! { div.issue-tasks { (form.inline("")) } }
    }

    fn post_menu(&self, post: Post<'_>) -> Option<Menu> {
        post.authorize_edit(self.context.viewer(), &self.context.repo)
            .ok()?;
        let menu = Menu::icon_only(icons::LuEllipsis, "Actions")
            .class("quiet small")
            .right();
        let menu = menu.item(
            Link::new("Edit", self.action_path(&post_action(post, "edit"))).icon(icons::LuPencil),
        );
        if post.comment.is_none() {
            return Some(menu);
        }
        let menu = menu.item(self.minimize_item(post));
        let delete = Confirm::new(
            &self.context.visitor,
            self.action_path(&post_action(post, "delete")),
            "Delete comment",
        );
        let trigger = Button::plain("Delete").danger().icon(icons::LuTrash2);
        Some(
            menu.item(
                delete
                    .message("Its attachments and its history are deleted too.")
                    .trigger(trigger),
            ),
        )
    }

    fn minimize_item(&self, post: Post<'_>) -> Markup {
        let action = post_action(post, "minimize");
        if post.comment.is_some_and(|it| it.minimized_reason.is_some()) {
            return self
                .form(&action)
                .inline(Button::submit("Unhide").icon(icons::LuEye));
        }
        let reasons = MinimizedReason::ALL.map(|it| (it.as_str(), it.as_str()));
        let hide = Confirm::new(
            &self.context.visitor,
            self.action_path(&action),
            "Hide comment",
        )
        .message("Readers see the reason, and can still expand the comment.")
        .field(Field::select("hidden_as", "Reason", reasons))
        .trigger(Button::plain("Hide").icon(icons::LuEyeOff));
        html! { (hide) }
    }

    fn reactions(&self, post: Post<'_>, counts: &[ReactionCount]) -> Markup {
        let form = || self.form(&post_action(post, "react")).fragment();
        reaction_bar(
            post.comment.map(|it| it.id),
            counts,
            self.permissions.comment,
            &form,
        )
    }
}

/// Renders the reactions to a text. Its buttons send the name of one as `add` or `remove`.
pub fn reaction_bar(
    id: Option<tracker_core::EntryId>,
    counts: &[ReactionCount],
    may_react: bool,
    form: &dyn Fn() -> frontend_ui::form::Form,
) -> Markup {
    let (mut given, mut all) = (Vec::new(), Vec::new());
    for (name, emoji) in REACTIONS {
        let count = counts
            .iter()
            .find(|count| count.comment == id && count.content == name);
        let is_own = count.is_some_and(|count| count.is_own);
        let button = |label: String| {
            Button::submit(label)
                .value(if is_own { "remove" } else { "add" }, name)
                .pressed(is_own)
        };
        all.push(button(emoji.to_owned()).aria_label(name));
        given.extend(count.map(|count| {
            button(format!("{emoji} {}", count.total))
                .small()
                .disabled(!may_react)
        }));
    }
    let form = |buttons: &[Button]| form().inline(html! { @for button in buttons { (button) } });
    html! {
        @if may_react {
            div.row.issue-reactions {
                (Menu::icon_only(icons::LuSmilePlus, "Add a reaction").class("quiet small").item(form(&all)))
                @if !given.is_empty() { (form(&given)) }
            }
        } @else if !given.is_empty() {
            div.row.issue-reactions { @for button in &given { (button) } }
        }
    }
}
