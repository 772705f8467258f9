//! The web editor, for small changes that need no clone.

use std::collections::HashMap;

use axum::extract::Path;
use axum::response::{IntoResponse, Response};
use frontend_code_ui::editing::{MERGED_MESSAGE, MergedEdit, SAVE_ATTEMPTS, TextEdit};
use frontend_code_ui::{CodePage, WritePage};
use frontend_content::{TreeNode, decode_path};
use frontend_core::new_commit::NewCommit;
use frontend_documents::{Documents, Format, hold_outside_images};
use frontend_markup::markdown::{RepositoryLinks, is_markdown};
use frontend_ui::components::{Alert, Button, Heading};
use frontend_ui::error::PageError;
use frontend_ui::form::{CsrfForm, Errors, Field, Form};
use frontend_ui::format::byte_size;
use frontend_ui::redirect::redirect;
use git_services::{EditError, FileAction, FileEdit, Mode};
use git_store::{CommitWriteError, CommitWriter, View};
use http::StatusCode;
use maud::{Markup, html};

use crate::limits::{MAX_EDIT_FORM_BYTES, MAX_EDITABLE_FILE_BYTES};
use crate::pages::compare::compare_url;
use crate::pages::edited_file::EditedFile;
use crate::pages::source::render_markdown;
use crate::pages::target::Target;

/// The field with the file's blob id when the editor was opened; empty for a new file.
const BASE_FIELD: &str = "sha";

/// The field with the branch on which the editor was opened.
const BRANCH_FIELD: &str = "_branch";

/// The field with the branch from which the user was told that a new one starts.
const START_FIELD: &str = "_start";

/// `GET /{owner}/{repo}/edit/branch/{branch}/{path}`: shows the editor for a file, or for a new
/// file if the path is a directory or does not exist.
pub(super) async fn show(
    Path((_, _, rest)): Path<(String, String, String)>,
    WritePage { page, writer }: WritePage,
) -> Result<Response, PageError> {
    let target = Target::find(&page, &rest).await?;
    let not_editable = || {
        let limit = byte_size(MAX_EDITABLE_FILE_BYTES);
        let message = format!(
            "Only UTF-8 text of at most {limit} can be edited here. Change this file in a clone."
        );
        PageError::new(StatusCode::UNPROCESSABLE_ENTITY, message)
    };
    let file = EditedFile {
        view: &page.view,
        writer: &writer,
        tip: target.tip,
        path: &target.path,
    };
    let mut form = TextEdit {
        name: target.path.clone(),
        commit: target.tip,
        ..TextEdit::default()
    };
    match file.node().await? {
        None => {}
        Some(node) if node.path.is_empty() => {}
        Some(node) if node.mode == Mode::Directory => form.name.push('/'),
        Some(node) if node.mode == Mode::Submodule => return Err(not_editable()),
        Some(node) => {
            let text = file
                .read(node.id, &node.path)
                .await?
                .ok_or_else(not_editable)?;
            (form.base, form.content) = (Some(node.id), text.editable());
        }
    }
    respond(&page, &target, &form, &Errors::new(), html! {}, html! {}).await
}

/// `POST` to the same URL: commits the change, unless `action` is `preview` or `diff`. With `delete`, it deletes the file.
pub(super) async fn submit(
    Path((_, _, rest)): Path<(String, String, String)>,
    WritePage { mut page, writer }: WritePage,
    documents: Documents,
    CsrfForm(fields): CsrfForm<HashMap<String, String>, MAX_EDIT_FORM_BYTES>,
) -> Result<Response, PageError> {
    let form = TextEdit::from_fields(fields, "path", BASE_FIELD);
    let mut attempts = 1..SAVE_ATTEMPTS;
    loop {
        let target = Target::find_or_default(&page, &rest, form.field(BRANCH_FIELD)).await?;
        if let Some(errors) = deleted_branch_error(&target, &form) {
            return respond(&page, &target, &form, &errors, html! {}, html! {}).await;
        }
        let file = EditedFile {
            view: &page.view,
            writer: &writer,
            tip: target.tip,
            path: &target.path,
        };
        if form.field("action") == "delete" {
            return Box::pin(delete(&page, &target, &file, &form)).await;
        }
        let (merged, old) = Box::pin(file.merge(&form)).await?;
        if let action @ ("preview" | "diff") = form.field("action") {
            let shown = match action {
                "diff" => {
                    file.changes(&form, target.url(&page, "src", &target.path))
                        .await?
                }
                _ => preview(&page, &documents, &target, form.clone()).await?,
            };
            let none = &Errors::new();
            return respond(&page, &target, &form, none, shown, merged.conflicts).await;
        }
        let Some(content) = merged.content else {
            let errors = MergedEdit::refusal();
            return respond(&page, &target, &form, &errors, html! {}, merged.conflicts).await;
        };
        let change = file_edit(old, &merged.name, content);
        let commit = describe_commit(&page, &target, &form, &change)?;
        let errors = match write(&writer, commit, change).await {
            Ok(()) => {
                let url = new_branch_url(&page, &target, &form);
                let next = redirect(url.unwrap_or_else(|| target.url(&page, "src", &merged.name)));
                return Ok(match merged.is_merged {
                    true => next.success(MERGED_MESSAGE).into_response(),
                    false => next.into_response(),
                });
            }
            Err(CommitWriteError::Edit(EditError::Changed { .. } | EditError::Missing { .. })) => {
                if attempts.next().is_some() {
                    page.view = View::open(&page.visitor.state().git, &page.repo).await?;
                    continue;
                }
                Errors::of("", "The file is being changed by others. Commit again.")
                    .with_status(StatusCode::CONFLICT)
            }
            Err(CommitWriteError::Edit(EditError::Exists { .. })) => {
                Errors::of("path", "This path exists already. Choose another one.")
            }
            Err(error) => Errors::from_failure(field_of(&error), &error),
        };
        return respond(&page, &target, &form, &errors, html! {}, merged.conflicts).await;
    }
}

/// Asks for a new branch if the edited one is gone.
fn deleted_branch_error(target: &Target, form: &TextEdit) -> Option<Errors> {
    let (deleted, start) = (target.deleted_branch.as_ref()?, &target.branch);
    let is_chosen = form.field(START_FIELD) == start && !form.field("new_branch").trim().is_empty();
    let message = format!(
        "The branch {deleted} was deleted or renamed. Name a new branch to apply your edit on top of {start}."
    );
    (!is_chosen).then(|| Errors::of("new_branch", message).with_status(StatusCode::CONFLICT))
}

async fn delete(
    page: &CodePage,
    target: &Target,
    file: &EditedFile<'_>,
    form: &TextEdit,
) -> Result<Response, PageError> {
    let change = FileEdit {
        path: file
            .node()
            .await?
            .map_or_else(|| target.path.clone().into_bytes(), |node| node.path),
        action: FileAction::Delete,
        expected: form.base,
    };
    let commit = describe_commit(page, target, form, &change)?;
    match write(file.writer, commit, change).await {
        Err(CommitWriteError::Edit(EditError::Changed { .. })) => {
            let message = "The file has changed, so it was not deleted. Reload the page to see the new version.";
            return Err(PageError::new(StatusCode::CONFLICT, message));
        }
        result => result?,
    }
    let next = match new_branch_url(page, target, form) {
        Some(url) => redirect(url),
        None => {
            redirect(target.url(page, "src", "")).success(format!("{} was deleted.", target.path))
        }
    };
    Ok(next.into_response())
}

fn file_edit(old: Option<TreeNode>, path: &str, content: Vec<u8>) -> FileEdit {
    let Some(old) = old else {
        return FileEdit {
            path: path.into(),
            action: FileAction::Create { content },
            expected: None,
        };
    };
    FileEdit {
        // The stored name may be in another encoding than the one shown.
        path: match decode_path(&old.path) == path {
            true => old.path.clone(),
            false => path.into(),
        },
        action: FileAction::Update {
            content: Some(content),
            from: Some(old.path),
        },
        expected: Some(old.id),
    }
}

fn describe_commit(
    page: &CodePage,
    target: &Target,
    form: &TextEdit,
    change: &FileEdit,
) -> Result<NewCommit, PageError> {
    let path = decode_path(&change.path);
    let subject = match (form.field("message").trim(), &change.action) {
        ("", FileAction::Delete) => format!("Delete {path}"),
        ("", FileAction::Create { .. }) => format!("Add {path}"),
        ("", _) => format!("Update {path}"),
        (subject, _) => subject.to_owned(),
    };
    let message = format!("{subject}\n\n{}", form.field("description").trim());
    let message = format!("{}\n", message.replace("\r\n", "\n").trim_end());
    target.commit(page, target.new_branch(form.field("new_branch")), message)
}

async fn write(
    writer: &CommitWriter,
    commit: NewCommit,
    change: FileEdit,
) -> Result<(), CommitWriteError> {
    let write = writer.write_files(move |context, edited| {
        commit.create(context, |tree| {
            edited.edit(context, tree, vec![change.clone()])
        })
    });
    write.await.map(drop)
}

/// Returns the page that follows the commit, if the form asks for a new branch.
fn new_branch_url(page: &CodePage, target: &Target, form: &TextEdit) -> Option<String> {
    let branch = target.new_branch(form.field("new_branch"))?;
    Some(match target.tip {
        Some(_) => compare_url(page, &target.branch, branch),
        None => page.url.clone(),
    })
}

/// Returns the name of the field that an error is about; empty if it is about none.
pub(super) fn field_of(error: &CommitWriteError) -> &'static str {
    match error {
        CommitWriteError::Edit(
            EditError::Path { .. } | EditError::Exists { .. } | EditError::InTheWay { .. },
        ) => "path",
        CommitWriteError::BranchExists { .. } | CommitWriteError::InvalidName { .. } => {
            "new_branch"
        }
        _ => "",
    }
}

fn has_preview(path: &str) -> bool {
    is_markdown(path) || Format::of(path).is_some()
}

async fn preview(
    page: &CodePage,
    documents: &Documents,
    target: &Target,
    form: TextEdit,
) -> Result<Markup, PageError> {
    if !has_preview(new_path(&form)) {
        return Ok(html! { (Alert::info("Only Markdown and other documents have a preview.")) });
    }
    let links = RepositoryLinks {
        repository: page.url.clone(),
        revision: target.revision(),
    };
    let rendered = match Format::of(new_path(&form)) {
        Some(format) => {
            let directory = frontend_code_ui::parent(new_path(&form));
            let rendered = documents
                .render(format, &form.content, &links, directory)
                .await;
            rendered
                .map(hold_outside_images)
                .map_err(|reason| format!("There is no preview because {reason}."))
        }
        None => {
            let path = new_path(&form).to_owned();
            let rendered = page
                .view
                .read(move |_| Ok(render_markdown(&links, &path, &form.content)));
            rendered.await?
        }
    };
    Ok(match rendered {
        Ok(content) => {
            html! { section.card aria-label="Preview" { header { h2 { "Preview" } } (content) } }
        }
        Err(reason) => html! { (Alert::error(reason)) },
    })
}

fn new_path(form: &TextEdit) -> &str {
    form.name.trim_matches('/')
}

/// Starts the form. It keeps its address, which names its drafts, when its branch is deleted.
fn start_form(page: &CodePage, target: &Target, form: &TextEdit) -> Form {
    let branch = target.deleted_branch.as_ref().unwrap_or(&target.branch);
    let opened = Target {
        branch: branch.clone(),
        ..target.clone()
    };
    Form::post(&page.visitor, opened.url(page, "edit", &target.path))
        .hidden(BRANCH_FIELD, branch)
        .hidden(START_FIELD, &target.branch)
        .markup(form.base_fields(BASE_FIELD))
}

async fn respond(
    page: &CodePage,
    target: &Target,
    form: &TextEdit,
    errors: &Errors,
    preview: Markup,
    conflicts: Markup,
) -> Result<Response, PageError> {
    let new_branch = target.branch_field(page, form.field("new_branch")).await?;
    let is_new = form.base.is_none();
    let (title, back) = match is_new {
        true => ("New file".to_owned(), page.url.clone()),
        false => (
            format!("Edit {}", target.path),
            target.url(page, "src", &target.path),
        ),
    };
    let path = Field::text("path", "Path")
        .value(&form.name)
        .monospace()
        .required()
        .hint("Slashes create directories.");
    let content = Field::textarea("content", "Content")
        .value(&form.content)
        .rows(24)
        .monospace();
    let (path, content) = if is_new && form.name.is_empty() {
        (path.autofocus(), content)
    } else {
        (path, content)
    };
    let mut editor = start_form(page, target, form)
        .errors(errors)
        .markup(conflicts)
        .field(path)
        .field(content)
        .field(
            Field::text("message", "Commit message")
                .value(form.field("message"))
                .placeholder(if is_new {
                    "Add the file"
                } else {
                    "Update the file"
                }),
        )
        .field(
            Field::textarea("description", "Extended description")
                .value(form.field("description"))
                .rows(3),
        )
        .field_if(target.tip.is_some(), new_branch)
        .submit("Commit changes");
    if !is_new {
        editor = editor.button(Button::submit("Show changes").value("action", "diff"));
    }
    if is_new || has_preview(new_path(form)) {
        editor = editor.button(Button::submit("Preview").value("action", "preview"));
    }
    let content = html! { (Heading::page(&title)) div.file-editor.stack { (editor.cancel(back)) div #file-preview { (preview) } } };
    Ok((errors.status(), page.render(&title, content).await?).into_response())
}
