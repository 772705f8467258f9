//! The fields of a change to a check run, and their rules.

use domain::limits::STATUS_CONTEXT;
use domain::repositories::is_website;
use runtime::Timestamp;

use crate::limits::{ANNOTATIONS_PER_CHANGE, IMAGES_BYTES, LINE_BYTES, OUTPUT_BYTES};
use crate::{Annotation, CheckConclusion, CheckError, CheckRun, CheckStatus};

/// The fields to set. `None` keeps the current or default value.
#[derive(Clone, Debug, Default)]
pub struct CheckEdit {
    /// The name.
    pub name: Option<String>,
    /// The id in the reporting system.
    pub external_id: Option<String>,
    /// The address in that system.
    pub details_url: Option<String>,
    /// The progress.
    pub status: Option<CheckStatus>,
    /// The result, which also completes the check run.
    pub conclusion: Option<CheckConclusion>,
    /// When it started.
    pub started: Option<Timestamp>,
    /// When it was completed.
    pub completed: Option<Timestamp>,
    /// The title of the output.
    pub title: Option<String>,
    /// The summary in Markdown.
    pub summary: Option<String>,
    /// The details in Markdown.
    pub text: Option<String>,
    /// The images below them.
    pub images: Option<Vec<Image>>,
    /// Annotations to add to the earlier ones.
    pub annotations: Vec<Annotation>,
}

/// An image in the output of a check run.
#[derive(Clone, Debug)]
pub struct Image {
    /// Its `http` or `https` address.
    pub url: String,
    /// Its alternative text.
    pub alt: String,
    /// The text below it; may be empty.
    pub caption: String,
}

impl Image {
    fn markdown(&self) -> String {
        let [url, alt, caption] = [&self.url, &self.alt, &self.caption].map(|text| {
            let chars = text.chars().filter(|c| !c.is_control());
            String::from_iter(chars.flat_map(|c| {
                c.is_ascii_punctuation()
                    .then_some('\\')
                    .into_iter()
                    .chain([c])
            }))
        });
        format!("![{alt}](<{url}>)\n\n{caption}\n\n")
    }
}

/// Returns text without NUL, which the output of tests may contain, in at most `bytes` bytes.
pub(crate) fn cut(text: &str, bytes: usize) -> String {
    let mut text = text.replace('\0', " ");
    if text.len() > bytes {
        let end = (0..=bytes - '…'.len_utf8()).rfind(|end| text.is_char_boundary(*end));
        text.truncate(end.unwrap_or(0));
        text.push('…');
    }
    text
}

fn check_line(field: &'static str, text: &str) -> Result<(), CheckError> {
    match text.len() > LINE_BYTES || text.contains(char::is_control) {
        true => Err(CheckError::invalid(
            field,
            format!("must be one line of at most {LINE_BYTES} bytes"),
        )),
        false => Ok(()),
    }
}

impl CheckEdit {
    pub(crate) fn images_markdown(&self) -> Option<String> {
        Some(self.images.as_ref()?.iter().map(Image::markdown).collect())
    }

    pub(crate) fn validate(&self) -> Result<(), CheckError> {
        if let Some(name) = self.name.as_deref().map(str::trim)
            && (!(1..=STATUS_CONTEXT).contains(&name.chars().count())
                || name.contains(char::is_control))
        {
            return Err(CheckError::invalid(
                "name",
                format!("must be one line of 1 to {STATUS_CONTEXT} characters"),
            ));
        }
        if matches!(
            self.status,
            Some(CheckStatus::Waiting | CheckStatus::Pending)
        ) {
            return Err(CheckError::invalid(
                "status",
                "must be queued, in_progress or completed",
            ));
        }
        check_line(
            "external_id",
            self.external_id.as_deref().unwrap_or_default(),
        )?;
        let images = self
            .images
            .iter()
            .flatten()
            .map(|it| ("image_url", &it.url));
        for (field, url) in images.chain(self.details_url.iter().map(|url| ("details_url", url))) {
            if !is_website(url) {
                return Err(CheckError::invalid(
                    field,
                    "must be an http:// or https:// address",
                ));
            }
        }
        for (field, text, limit) in [
            ("summary", &self.summary, OUTPUT_BYTES),
            ("text", &self.text, OUTPUT_BYTES),
            ("images", &self.images_markdown(), IMAGES_BYTES),
        ] {
            if text.as_ref().is_some_and(|text| text.len() > limit) {
                return Err(CheckError::invalid(
                    field,
                    format!("must have at most {limit} bytes"),
                ));
            }
        }
        if self.annotations.len() > ANNOTATIONS_PER_CHANGE {
            let problem = format!("are added {ANNOTATIONS_PER_CHANGE} at a time at most");
            return Err(CheckError::invalid("annotations", problem));
        }
        for annotation in &self.annotations {
            check_line("path", &annotation.path)?;
            if annotation.end_line < annotation.start_line {
                return Err(CheckError::invalid(
                    "end_line",
                    "must not be less than start_line",
                ));
            }
        }
        Ok(())
    }

    /// Returns the check run after the change.
    pub(crate) fn apply(&self, old: &CheckRun, now: Timestamp) -> Result<CheckRun, CheckError> {
        let mut run = old.clone();
        for (new, value) in [
            (&self.name, &mut run.name),
            (&self.external_id, &mut run.external_id),
            (&self.details_url, &mut run.details_url),
        ] {
            if let Some(new) = new {
                new.trim().clone_into(value);
            }
        }
        run.started = self.started.or(old.started);
        run.status = match self.conclusion.is_some() || self.completed.is_some() {
            true => CheckStatus::Completed,
            false => self.status.unwrap_or(old.status),
        };
        (run.conclusion, run.completed) = match (run.status, self.conclusion.or(old.conclusion)) {
            (CheckStatus::Completed, None) => {
                return Err(CheckError::invalid(
                    "conclusion",
                    "is required to complete a check run",
                ));
            }
            (CheckStatus::Completed, conclusion) => {
                (conclusion, self.completed.or(old.completed).or(Some(now)))
            }
            _ => (None, None),
        };
        if run.is_job() && run != *old {
            return Err(CheckError::IsJob);
        }
        if let Some(title) = &self.title {
            run.title = cut(title, LINE_BYTES);
        }
        Ok(run)
    }
}
