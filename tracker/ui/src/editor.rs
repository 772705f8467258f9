//! The Markdown editor, its preview, and the files that are sent with it.

use domain::Repository;
use frontend_core::admission::{Cost, Tenant};
use frontend_core::request::Peer;
use frontend_ui::form::{EditorFrame, Errors, Field, MultipartForm};
use futures_util::stream;
use maud::{Markup, Render, html};
use serde::Deserialize;

use crate::context::{Context, Result};

/// A text area for Markdown. With scripts it has formatting buttons and a preview,
/// uploads pasted and dropped files, completes `@`, `#` and `:`, and submits its form on Ctrl+Enter.
#[derive(Clone, Debug, Default)]
#[must_use]
pub struct Editor<'a> {
    base: String,
    name: &'a str,
    label: &'a str,
    value: &'a str,
    placeholder: &'a str,
    is_required: bool,
    is_tall: bool,
}

impl<'a> Editor<'a> {
    /// Creates the field `name`. Screen readers announce `label`.
    pub fn new(repository: &Repository, name: &'a str, label: &'a str) -> Self {
        let base = format!("/{}/issues", repository.full_name());
        Self {
            base,
            name,
            label,
            ..Self::default()
        }
    }

    /// Sets the text.
    pub fn value(self, value: &'a str) -> Self {
        Self { value, ..self }
    }

    /// Sets the hint shown while it is empty.
    pub fn placeholder(self, placeholder: &'a str) -> Self {
        Self {
            placeholder,
            ..self
        }
    }

    /// Makes the browser insist on a text.
    pub fn required(self) -> Self {
        Self {
            is_required: true,
            ..self
        }
    }

    /// Makes room for a description.
    pub fn tall(self) -> Self {
        Self {
            is_tall: true,
            ..self
        }
    }
}

impl Render for Editor<'_> {
    fn render(&self) -> Markup {
        let area = html! {
            textarea name=(self.name) aria-label=(self.label) placeholder=(self.placeholder) required[self.is_required] {
                // Browsers drop a line break that follows the start tag.
                @if self.value.starts_with(['\r', '\n']) { "\n" }
                (self.value)
            }
        };
        EditorFrame {
            base: &self.base,
            is_tall: self.is_tall,

            area,
        }
        .render()
    }
}

/// Returns the chooser for attachments. It makes its form multipart: see [`Context::receive_files`].
pub fn files_field() -> Field {
    Field::file("files", "Attach files").multiple()
}

/// Stored files that belong to no text yet. They render as checkboxes, so that a refused form keeps them.
#[derive(Clone, Debug, Default, Deserialize)]
pub struct Uploads {
    /// Each is a UUID, a space and a file name.
    #[serde(default)]
    upload: Vec<String>,
}

impl Uploads {
    /// Returns the UUID and the name of each file.
    pub fn parts(&self) -> impl Iterator<Item = (&str, &str)> {
        self.upload
            .iter()
            .filter_map(|upload| upload.split_once(' '))
    }

    /// Returns their UUIDs.
    pub fn uuids(&self) -> Vec<String> {
        self.parts().map(|(uuid, _)| uuid.to_owned()).collect()
    }
}

impl Render for Uploads {
    fn render(&self) -> Markup {
        html! {
            @for (uuid, name) in self.parts() {
                label.row { input type="checkbox" name="upload" value={ (uuid) " " (name) } checked; "Attach " (name) }
            }
        }
    }
}

impl Context {
    /// Reads a form to its end or to its first refused file, and stores its files. They are returned
    /// together with those of earlier attempts.
    #[boxed::future]
    pub async fn receive_files(&self, body: &mut MultipartForm) -> Result<(Uploads, Errors)> {
        let (mut received, mut errors) = (Vec::new(), Errors::new());
        while errors.is_empty()
            && let Some(upload) = body.next_file(u64::MAX).await?
        {
            // An uploader is signed in, so the address plays no part.
            let tenant = Tenant::of(self.viewer(), Peer::of(&http::Extensions::new()));
            let _permit = self
                .tracker
                .state
                .pushes
                .enter(tenant, Cost::of_push(None))
                .await?;
            // Some clients send the file's whole path.
            let name = upload
                .file_name
                .rsplit(['/', '\\'])
                .next()
                .unwrap_or_default()
                .to_owned();
            let chunks = stream::unfold(upload, |mut upload| async move {
                let chunk = upload.chunk().await.map_err(|error| error.message);
                Some((chunk.transpose()?, upload))
            });
            match Box::pin(self.tracker.upload(
                self.viewer(),
                &self.repo,
                None,
                &name,
                None,
                chunks,
            ))
            .await
            {
                Ok(file) => received.push(format!("{} {}", file.uuid, file.name)),
                Err(error) => errors = Errors::from_failure("files", &error),
            }
        }
        let mut uploads: Uploads = body.fields()?;
        uploads.upload.extend(received);
        Ok((uploads, errors))
    }
}
