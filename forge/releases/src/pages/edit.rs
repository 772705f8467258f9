//! The handlers that create, edit and delete a release.

use std::collections::HashSet;

use axum::extract::Path;
use axum::response::{IntoResponse, Response};
use frontend_core::error::public_message;
use frontend_core::permission::Write;
use frontend_ui::error::PageError;
use frontend_ui::form::{CsrfForm, Errors, MultipartForm};
use frontend_ui::redirect::redirect;
use frontend_ui::visitor::{CurrentUser, Visitor};

use crate::change::ReleaseEdit;
use crate::context::Context;
use crate::error::ReleaseError;
use crate::notes::append_notes;
use crate::pages::form::{Intent, ReleaseForm, page};
use crate::release::{Release, Selector};
use crate::upload::StagedFile;

type TagPath = Path<(String, String, String)>;

/// `GET /{owner}/{repo}/releases/new`
pub(super) async fn show_new(
    visitor: Visitor,
    _: CurrentUser,
    context: Context<Write>,
) -> Result<Response, PageError> {
    let form = ReleaseForm {
        tag_name: visitor.query("tag").unwrap_or_default(),
        ..ReleaseForm::default()
    };
    page(&visitor, &context, None, &form, &Errors::new()).await
}

/// `GET /{owner}/{repo}/releases/edit/{tag}`
pub(super) async fn show(
    visitor: Visitor,
    _: CurrentUser,
    context: Context<Write>,
    Path((_, _, tag)): TagPath,
) -> Result<Response, PageError> {
    let release = context.release(Selector::Tag(&tag)).await?;
    page(
        &visitor,
        &context,
        Some(&release),
        &(&release).into(),
        &Errors::new(),
    )
    .await
}

/// `POST /{owner}/{repo}/releases/new`
pub(super) async fn submit_new(
    visitor: Visitor,
    context: Context<Write>,
    body: MultipartForm,
) -> Result<Response, PageError> {
    Box::pin(receive(&visitor, &context, None, body)).await
}

/// `POST /{owner}/{repo}/releases/edit/{tag}`
pub(super) async fn submit(
    visitor: Visitor,
    context: Context<Write>,
    Path((_, _, tag)): TagPath,
    body: MultipartForm,
) -> Result<Response, PageError> {
    let release = context.release(Selector::Tag(&tag)).await?;
    Box::pin(receive(&visitor, &context, Some(&release), body)).await
}

/// `POST /{owner}/{repo}/releases/delete/{tag}`
pub(super) async fn delete(
    context: Context<Write>,
    Path((_, _, tag)): TagPath,
    _: CsrfForm,
) -> Result<Response, PageError> {
    let release = context.release(Selector::Tag(&tag)).await?;
    context.store.delete(&context.repo, &release).await?;
    let target = redirect(format!("/{}/releases", context.repo.full_name()));
    Ok(target.success("The release was deleted.").into_response())
}

/// Stores all files before anything changes, so that a broken upload publishes nothing.
async fn receive(
    visitor: &Visitor,
    context: &Context<Write>,
    old: Option<&Release>,
    mut body: MultipartForm,
) -> Result<Response, PageError> {
    let (mut files, mut errors) = (Vec::new(), Errors::new());
    let permit = context.admit_upload(None).await?;
    while errors.is_empty()
        && let Some(upload) = body.next_file(u64::MAX).await?
    {
        match context.stage_part(None, upload).await {
            Ok(file) => files.push(file),
            Err(error) => errors = Errors::from_failure("files", &error),
        }
    }
    // Creating the tag needs a permit of its own.
    drop(permit);
    let mut form: ReleaseForm = body.fields()?;
    form.body = form.body.replace("\r\n", "\n");
    let result = match form.intent {
        _ if !errors.is_empty() => Ok(()),
        Intent::Preview => Ok(()),
        Intent::Generate => {
            let notes = context
                .generate_notes(&form.tag_name, &form.target_commitish, None)
                .await;
            notes.map(|notes| form.body = append_notes(&form.body, &notes))
        }
        Intent::Publish | Intent::Draft => match save(context, old, &form, &files).await {
            Ok(response) => return Ok(response),
            Err(error) => Err(error),
        },
    };
    if let Err(error) = result {
        let field = error.field().unwrap_or_default();
        errors = Errors::from_failure(field, &error);
    }
    if !files.is_empty() {
        errors.add(
            "files",
            "Nothing is saved yet. Choose the files again before you save.",
        );
    }
    page(visitor, context, old, &form, &errors).await
}

async fn save(
    context: &Context<Write>,
    old: Option<&Release>,
    form: &ReleaseForm,
    files: &[StagedFile],
) -> Result<Response, ReleaseError> {
    let (store, repo) = (&context.store, &context.repo);
    let assets = store
        .assets(old.map(std::slice::from_ref).unwrap_or_default())
        .await?;
    let (removed, kept): (Vec<_>, Vec<_>) =
        assets.iter().partition(|it| form.remove.contains(&it.id.0));
    let mut names = HashSet::<&str>::from_iter(kept.iter().map(|it| it.name.as_str()));
    let is_repair = |file: &StagedFile| {
        let digest = file.blob.blob.digest.to_string();
        file.blob.is_repair && (kept.iter()).any(|it| it.name == file.name && it.sha256 == digest)
    };
    if let Some(file) = (files.iter()).find(|it| !is_repair(it) && !names.insert(&it.name)) {
        return Err(ReleaseError::AssetNameTaken(file.name.clone()));
    }
    context.recheck().await?;
    let edit = ReleaseEdit {
        tag: Some(&form.tag_name),
        target: Some(&form.target_commitish),
        tag_message: None,
        title: Some(&form.name),
        notes: Some(&form.body),
        is_draft: Some(form.intent == Intent::Draft)
            .filter(|it| old.is_none() || form.was_draft != Some(*it)),
        is_prerelease: Some(form.prerelease),
        ..ReleaseEdit::default()
    };
    let release = store.save(&context.writer(), old, edit).await?;
    let change_assets = async {
        for asset in removed {
            store.delete_asset(repo, &release, asset).await?;
        }
        for file in files {
            context.attach(&release, file).await?;
        }
        Ok::<_, ReleaseError>(())
    };
    let target = match platform_db::ReadSet::outside(Box::pin(change_assets)).await {
        Ok(()) if release.is_draft => {
            redirect(release.path(repo, "tag")).success("The draft was saved.")
        }
        Ok(()) => redirect(release.path(repo, "tag")).success("The release is published."),
        Err(error) => {
            let cause = public_message(&error);
            redirect(release.path(repo, "edit")).error(format!(
                "The release was saved, but not all of its files: {cause}"
            ))
        }
    };
    Ok(target.into_response())
}
