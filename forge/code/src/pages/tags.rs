use axum::response::Response;
use frontend_code_ui::{CodePage, CommitSummary};
use frontend_content::{tags_newest_first, truncate_lossy, unambiguous_name};
use frontend_core::request::encode_path;
use frontend_ui::components::{Button, EmptyState, Heading, Pager, relative_seconds, search_form};
use frontend_ui::error::PageError;
use frontend_ui::icons;
use git_pack::{Kind, Objects, ReadError};
use git_serve::Reference;
use maud::{Markup, html};

struct Tag {
    reference: Reference,
    /// The subject and time of an annotated tag.
    annotation: Option<(String, i64)>,
    /// `None` if the tag names a tree or a blob.
    commit: Option<CommitSummary>,
}

/// `GET /{owner}/{repo}/tags`: lists tags, newest first.
pub(super) async fn list(page: CodePage) -> Result<Response, PageError> {
    let (pager, text) = (Pager::new(&page.visitor), page.query("q").to_lowercase());
    let mut tags = tags_newest_first(&page.view).await?;
    tags.retain(|tag| {
        tag.name
            .as_tag()
            .is_some_and(|name| name.to_lowercase().contains(&text))
    });
    let (total, slice) = (tags.len() as u64, pager.slice());
    let read = page.view.read(move |objects| {
        let shown = tags
            .into_iter()
            .skip(usize::try_from(slice.offset).unwrap_or(usize::MAX));
        shown
            .take(slice.limit as usize)
            .map(|tag| Tag::read(objects, tag))
            .collect::<Result<Vec<_>, _>>()
    });
    let tags = read.await?;
    let content = html! {
        (Heading::page("Tags"))
        div.tools { (search_form(&page.visitor, "Find a tag")) }
        @if tags.is_empty() {
            @let hint = html! { "A tag marks a version. Create one with " code { "git tag v1.0" } " and " code { "git push --tags" } "." };
            (EmptyState::new(icons::LuTag, "No tags found", hint))
        } @else {
            div.card { ul.list { @for tag in &tags { (tag.render(&page)) } } }
        }
        (pager.links(total))
    };
    page.render("Tags", content).await
}

impl Tag {
    fn read(objects: &Objects, reference: Reference) -> Result<Self, ReadError> {
        let target = reference.peeled.unwrap_or(reference.id);
        let is_commit = objects
            .header(&target)?
            .is_some_and(|header| header.kind == Kind::Commit);
        let tag = match reference.peeled {
            Some(_) => objects.tag(&reference.id)?,
            None => None,
        };
        let subject = |message: &[u8]| {
            truncate_lossy(
                message
                    .split(|byte| *byte == b'\n')
                    .next()
                    .unwrap_or_default(),
            )
        };
        Ok(Self {
            reference,
            annotation: tag.map(|tag| (subject(&tag.message), tag.tagger.time)),
            commit: is_commit
                .then(|| CommitSummary::read(objects, &target))
                .transpose()?,
        })
    }

    fn render(&self, page: &CodePage) -> Markup {
        let name = self.reference.name.as_tag().unwrap_or_default();
        let Some(commit) = &self.commit else {
            return html! { li { span.name { (name) } p { "This tag does not point to a commit." } } };
        };
        let revision = encode_path(unambiguous_name(page.view.refs(), &self.reference.name));
        let (subject, time) = match &self.annotation {
            Some((subject, time)) if *time != 0 => (subject, *time),
            _ => (&commit.subject, commit.time),
        };
        html! {
            li.row {
                div.grow {
                    a.name href={ (page.url) "/src/tag/" (encode_path(name)) } { (name) }
                    div.meta { (relative_seconds(&page.visitor, time)) (commit.id_link(page)) span.truncate { (subject) } }
                }
                @for format in ["zip", "tar.gz"] {
                    (Button::link(format, format!("{}/archive/{revision}.{format}", page.url)).icon(icons::LuFileArchive).small())
                }
            }
        }
    }
}
