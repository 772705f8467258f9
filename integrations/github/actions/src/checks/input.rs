//! The body that creates or updates a check run.

use ci_checks::{Annotation, AnnotationLevel, CheckConclusion, CheckEdit, CheckStatus, Image};
use github_core::{Time, Unsupported};
use serde::Deserialize;

/// The largest body. It has room for 50 annotations as long as GitHub allows them.
pub(super) const BODY_BYTES: usize = 8 << 20;

#[derive(Default, Deserialize)]
#[serde(default)]
pub(super) struct CheckInput {
    pub(super) head_sha: Option<String>,
    name: Option<String>,
    details_url: Option<String>,
    external_id: Option<String>,
    status: Option<CheckStatus>,
    conclusion: Option<CheckConclusion>,
    started_at: Option<Time>,
    completed_at: Option<Time>,
    output: OutputInput,
    #[serde(rename = "actions")]
    _actions: Unsupported,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct OutputInput {
    title: Option<String>,
    summary: Option<String>,
    text: Option<String>,
    annotations: Vec<AnnotationInput>,
    images: Option<Vec<ImageInput>>,
}

#[derive(Deserialize)]
struct AnnotationInput {
    path: String,
    start_line: u32,
    end_line: u32,
    start_column: Option<u32>,
    end_column: Option<u32>,
    annotation_level: AnnotationLevel,
    message: String,
    title: Option<String>,
    raw_details: Option<String>,
}

#[derive(Deserialize)]
struct ImageInput {
    alt: String,
    image_url: String,
    caption: Option<String>,
}

impl CheckInput {
    pub(super) fn into_edit(self) -> CheckEdit {
        let output = self.output;
        let image = |it: ImageInput| Image {
            url: it.image_url,
            alt: it.alt,
            caption: it.caption.unwrap_or_default(),
        };
        let annotations = output.annotations.into_iter().map(|it| Annotation {
            check_run_id: 0,
            path: it.path,
            level: it.annotation_level,
            start_line: it.start_line,
            end_line: it.end_line,
            start_column: it.start_column,
            end_column: it.end_column,
            title: it.title.unwrap_or_default(),
            message: it.message,
            raw_details: it.raw_details.unwrap_or_default(),
        });
        CheckEdit {
            name: self.name,
            external_id: self.external_id,
            details_url: self.details_url,
            status: self.status,
            conclusion: self.conclusion,
            started: self.started_at.map(Time::timestamp),
            completed: self.completed_at.map(Time::timestamp),
            title: output.title,
            summary: output.summary,
            text: output.text,
            images: output
                .images
                .map(|all| all.into_iter().map(image).collect()),
            annotations: annotations.collect(),
        }
    }
}
