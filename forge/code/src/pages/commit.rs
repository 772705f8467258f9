use axum::extract::{Path, RawQuery};
use axum::response::Response;
use domain::Repository;
use frontend_code_ui::{
    CodePage, Person, commit_url, patch_response, render_diff, signature_badge, status_rows,
};
use frontend_content::{
    CommitPatch, Expected, PatchFormat, Revision, Verification, read_decoded_commit, short_id,
    truncate_lossy,
};
use frontend_core::permission::Downloadable;
use frontend_markup::markdown::{render_plain, render_title};
use frontend_ui::components::{Button, copy_button, relative_seconds};
use frontend_ui::error::PageError;
use frontend_ui::icons;
use frontend_ui::visitor::Visitor;
use git_id::ObjectId;
use git_pack::Commit;
use maud::{Markup, html};

/// `GET /{owner}/{repo}/commit/{id}`: shows a commit and its diff against the first parent. With
/// `.diff` or `.patch` appended, returns the commit as text.
pub(super) async fn show(
    visitor: Visitor,
    Path((_, _, revision)): Path<(String, String, String)>,
    RawQuery(query): RawQuery,
    repo: Downloadable,
) -> Result<Response, PageError> {
    let page = CodePage::open(visitor, Repository::clone(&repo)).await?;
    let revision = revision.trim_end_matches('/');
    let (format, name) = PatchFormat::split_suffix(revision).unzip();
    let id = Revision::resolve(&page.view, name.unwrap_or(revision), Expected::Commit)
        .await?
        .tip;
    if let Some(format) = format.map(|format| format.with_query(query.as_deref())) {
        let read = page
            .view
            .run(move |services| CommitPatch::read(services, &id, format));
        return patch_response(read.await?);
    }
    let read = page.view.read(move |objects| {
        Ok((
            read_decoded_commit(objects, &id)?,
            Verification::read(objects, &id)?,
        ))
    });
    let (commit, verification) = read.await?;
    let commit = commit.ok_or_else(PageError::not_found)?;
    let message = truncate_lossy(commit.message.trim_ascii());
    let (subject, body) = message.split_once('\n').unwrap_or((&message, ""));
    let subject = if subject.is_empty() {
        short_id(&id)
    } else {
        subject.to_owned()
    };
    let details = details(&page, &id, &commit, verification).await?;
    let changes = render_diff(&page, commit.parents.first().copied(), id).await?;
    let browse = Button::link("Browse files", commit_url(&page.url, "src", &id, ""));
    let texts = vec![
        render_title(&subject),
        render_plain(body.trim_start_matches(['\r', '\n'])),
    ];
    let texts = page.link_references(texts).await;
    let links = page.visitor.cross_links();
    let pulls = links.pulls_of_commit(&page.visitor, &page.repo, id).await;
    let content = html! {
        section.card.commit-card aria-label="Commit" {
            div.inside {
                div.row { h1.grow { (texts[0]) } (browse.icon(icons::LuCode)) }
                @if !body.trim().is_empty() { pre.wrap { (texts[1]) } }
                @if !pulls.is_empty() { ul.commit-pulls aria-label="Pull requests" { @for pull in &pulls { li { (pull) } } } }
            }
            (details)
        }
        (changes)
    };
    let title: String = subject.chars().take(80).collect();
    page.render(&title, content).await
}

/// Renders the people, the signature and the parents.
async fn details(
    page: &CodePage,
    id: &ObjectId,
    commit: &Commit,
    mut verification: Verification,
) -> Result<Markup, PageError> {
    let (author, committer) = (Person::new(&commit.author), Person::new(&commit.committer));
    let mut accounts = page
        .accounts(vec![author.email.as_str(), &committer.email])
        .await?;
    accounts.verify(&mut verification, &committer.email).await?;
    let statuses = &page.visitor.state().forge.statuses;
    let statuses = statuses.latest(page.repo.key, id).await?;
    let url = format!("{}/commit", page.url);
    Ok(html! {
        footer {
            span { (author.render(&accounts)) " authored " (relative_seconds(&page.visitor, commit.author.time)) }
            @if committer != author {
                span { (committer.render(&accounts)) " committed " (relative_seconds(&page.visitor, commit.committer.time)) }
            }
            (signature_badge(&verification))
            div.row.end.faint.small {
                @for parent in &commit.parents { span { "parent " a.commit-id href={ (url) "/" (parent) } { (short_id(parent)) } } }
                span { "commit " code.commit-id title=(id) { (short_id(id)) } }
                (copy_button("Copy the commit id", &id.to_string()))
                (Button::link("Patch", format!("{url}/{id}.patch")).small())
                (Button::link("Diff", format!("{url}/{id}.diff")).small())
            }
        }
        @if let Some(signer) = verification.verified_by() { footer.faint.small.wrap { "Signed by " (signer) } }
        @if let Some(problem) = verification.problem() { footer.faint.small { (problem) } }
        @if !statuses.is_empty() { ul.list.commit-checks #checks aria-label="Checks" { (status_rows(&statuses, |_| html! {})) } }
    })
}
