//! Commits files that a browser uploads.

use axum::extract::Path;
use axum::response::{IntoResponse, Response};
use frontend_code_ui::{CodePage, WritePage};
use frontend_ui::components::Heading;
use frontend_ui::error::PageError;
use frontend_ui::form::{Errors, Field, Form, MultipartForm};
use frontend_ui::format::{byte_size, plural};
use frontend_ui::redirect::redirect;
use git_services::{FileAction, FileEdit};
use http::StatusCode;
use maud::html;
use serde::Deserialize;

use crate::limits::{MAX_UPLOAD_BYTES, MAX_UPLOAD_FILES};
use crate::pages::compare::compare_url;
use crate::pages::edit::field_of;
use crate::pages::target::Target;

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
struct UploadForm {
    /// The directory for the files.
    path: String,
    message: String,
    new_branch: String,
}

/// `GET /{owner}/{repo}/upload/branch/{branch}/{directory}`
pub(super) async fn show(
    Path((_, _, rest)): Path<(String, String, String)>,
    WritePage { page, .. }: WritePage,
) -> Result<Response, PageError> {
    let target = Target::find(&page, &rest).await?;
    let form = UploadForm {
        path: target.path.clone(),
        ..UploadForm::default()
    };
    respond(&page, &target, &form, &Errors::new()).await
}

/// `POST` to the same URL: commits all files at once.
pub(super) async fn submit(
    Path((_, _, rest)): Path<(String, String, String)>,
    WritePage { page, writer }: WritePage,
    mut body: MultipartForm,
) -> Result<Response, PageError> {
    let target = Target::find(&page, &rest).await?;
    let files = receive(&mut body).await?;
    let form: UploadForm = body.fields()?;
    let subject = match (form.message.trim(), &files[..]) {
        (_, []) => {
            let errors = Errors::of("files", "Choose at least one file.");
            return respond(&page, &target, &form, &errors).await;
        }
        ("", [(name, _)]) => format!("Upload {name}"),
        ("", _) => format!("Upload {} files", files.len()),
        (subject, _) => subject.to_owned(),
    };
    let (directory, new_branch) = (
        form.path.trim_matches('/'),
        target.new_branch(&form.new_branch),
    );
    let commit = target.commit(&page, new_branch, subject + "\n")?;
    let done = plural(
        files.len() as u64,
        "file was committed.",
        "files were committed.",
    );
    let edits = Vec::from_iter(files.into_iter().map(|(name, content)| FileEdit {
        path: format!("{directory}/{name}").trim_start_matches('/').into(),
        action: FileAction::Write { content },
        expected: None,
    }));
    let write = writer.write_files(move |context, edited| {
        commit.create(context, |tree| edited.edit(context, tree, edits.clone()))
    });
    let next = match (write.await, new_branch) {
        (Ok(_), Some(branch)) if target.tip.is_some() => compare_url(&page, &target.branch, branch),
        (Ok(_), Some(_)) => page.url.clone(),
        (Ok(_), None) => target.url(&page, "src", directory),
        (Err(error), _) => {
            let errors = Errors::from_failure(field_of(&error), &error);
            return respond(&page, &target, &form, &errors).await;
        }
    };
    Ok(redirect(next).success(done).into_response())
}

fn describe_limits() -> String {
    let size = byte_size(MAX_UPLOAD_BYTES);
    format!("Upload at most {MAX_UPLOAD_FILES} files and {size} at a time.")
}

/// Reads the names and the contents of the files.
async fn receive(body: &mut MultipartForm) -> Result<Vec<(String, Vec<u8>)>, PageError> {
    let too_large = || PageError::new(StatusCode::PAYLOAD_TOO_LARGE, describe_limits());
    let (mut files, mut budget) = (Vec::new(), MAX_UPLOAD_BYTES);
    while let Some(mut file) = body.next_file(MAX_UPLOAD_BYTES).await? {
        if files.len() == MAX_UPLOAD_FILES {
            return Err(too_large());
        }
        let mut content = Vec::new();
        while let Some(chunk) = file.chunk().await? {
            budget = budget
                .checked_sub(chunk.len() as u64)
                .ok_or_else(too_large)?;
            content.extend_from_slice(&chunk);
        }
        files.push((file.file_name, content));
    }
    Ok(files)
}

async fn respond(
    page: &CodePage,
    target: &Target,
    form: &UploadForm,
    errors: &Errors,
) -> Result<Response, PageError> {
    let new_branch = target.branch_field(page, &form.new_branch).await?;
    let hint = format!(
        "Choose files or drop them here. They replace files of the same name. {}",
        describe_limits()
    );
    let directory = Field::text("path", "Directory")
        .value(&form.path)
        .monospace();
    let back = match target.tip {
        Some(_) => target.url(page, "src", &target.path),
        None => page.url.clone(),
    };
    let form = Form::post(&page.visitor, target.url(page, "upload", &target.path))
        .errors(errors)
        .field(
            Field::file("files", "Files")
                .multiple()
                .required()
                .hint(hint),
        )
        .field(directory.hint("Leave this empty for the root."))
        .field(Field::text("message", "Commit message").value(&form.message))
        .field_if(target.tip.is_some(), new_branch)
        .submit("Commit files")
        .cancel(back);
    let content = html! { div.medium.file-upload { (Heading::page("Upload files")) (form) } };
    Ok((errors.status(), page.render("Upload files", content).await?).into_response())
}
