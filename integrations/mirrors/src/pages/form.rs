//! The pages that create and edit a mirror.

use axum::Extension;
use axum::extract::Path;
use axum::response::{IntoResponse, Response};
use domain::Repository;
use frontend_core::permission::{Administer, Repo};
use frontend_ui::components::{Button, Heading, copy_field};
use frontend_ui::error::PageError;
use frontend_ui::form::{Confirm, CsrfForm, Errors, Field, Form};
use frontend_ui::layout::Page;
use frontend_ui::redirect::redirect;
use frontend_ui::visitor::{CurrentUser, Visitor};
use git_client::Remote;
use maud::{Markup, html};

use super::{NamePath, held, path, root, row};
use crate::mirror::{Direction, Mirror};
use crate::settings::Input;
use crate::{MirrorError, MirrorsModule, webhook};

/// The page of a new or an existing mirror.
struct MirrorPage<'a> {
    visitor: &'a Visitor,
    repository: &'a Repository,
    direction: Direction,
    mirror: Option<&'a Mirror>,
}

pub(super) async fn show_new(
    visitor: Visitor,
    _: CurrentUser,
    Extension(direction): Extension<Direction>,
    repo: Repo<Administer>,
) -> Result<Response, PageError> {
    let page = MirrorPage::blank(&visitor, &repo, direction);
    page.render(&Input::initial(), &Errors::new()).await
}

pub(super) async fn create(
    visitor: Visitor,
    _: CurrentUser,
    Extension(module): Extension<MirrorsModule>,
    Extension(direction): Extension<Direction>,
    repo: Repo<Administer>,
    CsrfForm(input): CsrfForm<Input>,
) -> Result<Response, PageError> {
    let page = MirrorPage::blank(&visitor, &repo, direction);
    page.submit(&module, input).await
}

pub(super) async fn show(
    visitor: Visitor,
    _: CurrentUser,
    Extension(module): Extension<MirrorsModule>,
    repo: Repo<Administer>,
    Path((_, _, name)): NamePath,
) -> Result<Response, PageError> {
    let mirror = module.by_name(&repo, &name).await?;
    let page = MirrorPage::of(&visitor, &repo, &mirror);
    page.render(&Input::of(&mirror, &repo), &Errors::new())
        .await
}

pub(super) async fn edit(
    visitor: Visitor,
    _: CurrentUser,
    Extension(module): Extension<MirrorsModule>,
    repo: Repo<Administer>,
    Path((_, _, name)): NamePath,
    CsrfForm(input): CsrfForm<Input>,
) -> Result<Response, PageError> {
    let mirror = module.by_name(&repo, &name).await?;
    let page = MirrorPage::of(&visitor, &repo, &mirror);
    page.submit(&module, input).await
}

impl<'a> MirrorPage<'a> {
    fn blank(visitor: &'a Visitor, repository: &'a Repository, direction: Direction) -> Self {
        Self {
            visitor,
            repository,
            direction,
            mirror: None,
        }
    }

    fn of(visitor: &'a Visitor, repository: &'a Repository, mirror: &'a Mirror) -> Self {
        Self {
            mirror: Some(mirror),
            ..Self::blank(visitor, repository, mirror.direction)
        }
    }

    async fn submit(
        &self,
        module: &MirrorsModule,
        mut input: Input,
    ) -> Result<Response, PageError> {
        let saved = match input.check(self.direction) {
            Ok(settings) => module.save(self.repository, self.mirror, &settings).await,
            Err(error) => Err(error),
        };
        let errors = match saved {
            Ok(mirror) => {
                let next = redirect(path(self.repository, &mirror, ""));
                let message = "The mirror was saved, and a sync was queued.";
                return Ok(next.success(message).into_response());
            }
            Err(MirrorError::Invalid { field, problem }) => Errors::of(field, problem),
            Err(error) => Errors::from_failure("remote_address", &error),
        };
        // A password in an address is not sent back, like one in its own field.
        for text in [&mut input.remote_address, &mut input.lfs_endpoint] {
            if let Ok(remote) = Remote::parse(text) {
                remote.address().clone_into(text);
            }
        }
        self.render(&input, &errors).await
    }

    async fn render(&self, input: &Input, errors: &Errors) -> Result<Response, PageError> {
        let title = match (self.direction, self.mirror) {
            (Direction::Pull, None) => "Set up pull mirror",
            (Direction::Push, None) => "Add push mirror",
            (Direction::Pull, Some(_)) => "Pull mirror",
            (Direction::Push, Some(_)) => "Push mirror",
        };
        let content = html! {
            (Heading::page(title))
            @if let Some(mirror) = self.mirror {
                div.card { ul.list { (row(self.visitor, self.repository, mirror, false)) } }
                (held::section(self.visitor, self.repository, mirror))
                (self.remote_setup(mirror))
                (Heading::section("Settings"))
            }
            (self.form(input, errors))
        };
        let page = Page { title, content };
        let page = page.in_repository_settings(self.visitor, self.repository);
        Ok((errors.status(), page.await?).into_response())
    }

    /// Renders what the user copies to the remote.
    fn remote_setup(&self, mirror: &Mirror) -> Markup {
        let access = if mirror.is_pull() { "read" } else { "write" };
        let key = format!("Add this key to the remote, as a deploy key with {access} access.");
        let hook = "Let the remote post to this secret URL on each push, to sync without waiting for the interval.";
        let action = path(self.repository, mirror, "/webhook");
        let replace = Confirm::new(self.visitor, action, "Replace URL")
            .message("The present URL stops working at once.")
            .trigger(Button::plain("Replace URL").small());
        html! {
            @if !mirror.public_key.is_empty() {
                (Heading::section("SSH key").description(key))
                (copy_field("Public key", &mirror.public_key))
            }
            @if mirror.is_pull() {
                (Heading::section("Webhook").description(hook).action(replace))
                (copy_field("Webhook URL", &webhook::url(self.visitor.base(), mirror)))
            }
        }
    }

    fn form(&self, input: &Input, errors: &Errors) -> Form {
        let action = match self.mirror {
            Some(mirror) => path(self.repository, mirror, ""),
            None => format!("{}/new-{}", root(self.repository), self.direction.as_str()),
        };
        let is_pull = self.direction == Direction::Pull;
        let interval = Field::text("interval", "Interval")
            .value(&input.interval)
            .hint("At least 10m, or 0 for no schedule.");
        let prune = "Delete branches and tags that the remote no longer has";
        let endpoint = Field::text("lfs_endpoint", "LFS server")
            .value(&input.lfs_endpoint)
            .hint("Only if the files are not on the remote’s own server.");
        let form = Form::post(self.visitor, action)
            .edit_if(self.mirror.is_some())
            .linked(&["remote_address", "remote_username", "remote_password"])
            .errors(errors);
        self.remote_fields(form, input)
            .field(interval)
            .field(match is_pull {
                true => Field::checkbox("enable_prune", prune, input.enable_prune),
                false => {
                    Field::checkbox("sync_on_commit", "Sync on each push", input.sync_on_commit)
                }
            })
            .field(Field::checkbox("wiki", "Include the wiki", input.wiki))
            .field(Field::checkbox("lfs", "Include LFS files", input.lfs))
            .field_if(is_pull, endpoint)
            .submit(self.mirror.map_or("Start mirroring", |_| "Save mirror"))
            .cancel(root(self.repository))
    }

    fn remote_fields(&self, form: Form, input: &Input) -> Form {
        let has_password = self.mirror.is_some_and(|it| it.has_password);
        let has_key = self.mirror.is_some_and(|it| !it.public_key.is_empty());
        let address = Field::text("remote_address", "Remote address")
            .value(&input.remote_address)
            .placeholder("https://git.example.org/team/project.git")
            .hint(match self.mirror {
                Some(_) => "Changing it resets the credentials.",
                None => "HTTP or SSH. An SSH mirror gets its own key, which the next page shows.",
            });
        let username = Field::text("remote_username", "User name").value(&input.remote_username);
        let password =
            Field::password("remote_password", "Password or token").hint(match has_password {
                true => "Credentials are stored. Leave both fields empty to keep them.",
                false => "Optional. It is stored encrypted.",
            });
        let reset = match has_key {
            true => "Replace the SSH key",
            false => "Remove the stored credentials",
        };
        let host_keys = Field::textarea("host_keys", "SSH host keys")
            .value(&input.host_keys)
            .hint(
                "Only for SSH: the server’s SHA256 fingerprints or public keys, one on each line.",
            );
        let reset = Field::checkbox("reset_credentials", reset, input.reset_credentials);
        form.field(address.required())
            .field(username.autocomplete("off"))
            .field(password.autocomplete("new-password"))
            .field_if(has_password || has_key, reset)
            .field(host_keys.rows(2).monospace())
    }
}
