//! The fields of a repository that are read from its default branch. They are empty for a viewer who may not read
//! the code.

use domain::{Action, Repository, Unit};
use frontend_content::{CONFIG_DIRECTORIES, TreeNode, decode_path};
use git_services::Services;
use git_store::View;
use tracker_templates::{IssueTemplate, IssueTemplates, PullTemplates};

use crate::engine::{Field, Record, Result, Value};

pub(super) const FIELDS: &[&str] = &[
    "codeOfConduct",
    "contactLinks",
    "contributingGuidelines",
    "isBlankIssuesEnabled",
    "isSecurityPolicyEnabled",
    "issueTemplates",
    "languages",
    "primaryLanguage",
    "pullRequestTemplates",
    "securityPolicyUrl",
];

/// Resolves one of [`FIELDS`].
#[boxed::future]
pub(super) async fn load(repository: &Repository, field: &Field<'_>) -> Result<Value> {
    let git = &field.cx.state.git;
    if !repository.allows(&field.cx.viewer, Action::Read, Unit::Code) {
        return Ok((field.name == "isBlankIssuesEnabled")
            .then_some(true)
            .into());
    }
    Ok(match field.name {
        "languages" | "primaryLanguage" => languages(repository, field).await?,
        "securityPolicyUrl" => document(repository, field, "SECURITY.md").await?.into(),
        "isSecurityPolicyEnabled" => document(repository, field, "SECURITY.md")
            .await?
            .is_some()
            .into(),
        "contributingGuidelines" => document(repository, field, "CONTRIBUTING.md")
            .await?
            .map(|url| Record::new().with("url", url))
            .into(),
        "codeOfConduct" => {
            let url = document(repository, field, "CODE_OF_CONDUCT.md").await?;
            url.map(|url| {
                Record::new()
                    .with("key", "other")
                    .with("name", "Other")
                    .with("url", url)
            })
            .into()
        }
        "pullRequestTemplates" => {
            let found = PullTemplates::load(git, repository).await?;
            templates(field, found.default.iter().chain(&found.templates))?
        }
        "issueTemplates" => templates(
            field,
            IssueTemplates::load(git, repository)
                .await?
                .templates
                .iter(),
        )?,
        "isBlankIssuesEnabled" => IssueTemplates::load(git, repository)
            .await?
            .config
            .blank_issues_enabled
            .into(),
        "contactLinks" => {
            let links = IssueTemplates::load(git, repository)
                .await?
                .config
                .contact_links;
            Value::list(links.into_iter().map(|it| {
                Record::new()
                    .with("name", it.name)
                    .with("about", it.about)
                    .with("url", it.url)
            }))
        }
        _ => return Err(field.unknown()),
    })
}

/// Lists the Markdown templates. GitHub's schema cannot describe a form.
fn templates<'a>(field: &Field<'_>, all: impl Iterator<Item = &'a IssueTemplate>) -> Result<Value> {
    let mut records = Vec::new();
    for template in all.filter(|it| !it.is_form()) {
        field.cx.budget.hold(0, template.content.len())?;
        let record = Record::new()
            .with("name", &template.name)
            .with("filename", template.file_name.rsplit('/').next())
            .with("about", &template.about)
            .with("labelNames", template.labels.join("\n"))
            .with("assigneeNames", template.assignees.join("\n"))
            .with("title", &template.title)
            .with("body", &template.content);
        records.push(record);
    }
    Ok(Value::list(records))
}

/// Returns the address of a file in one of the places where GitHub looks for it.
async fn document(
    repository: &Repository,
    field: &Field<'_>,
    name: &'static str,
) -> Result<Option<String>> {
    let view = View::open(&field.cx.state.git, repository).await?;
    let Some(head) = view.refs().head_id() else {
        return Ok(None);
    };
    let path = view.read(move |objects| {
        let directories = [".github", "", "docs"]
            .into_iter()
            .chain(CONFIG_DIRECTORIES);
        for directory in directories {
            let path = format!("{directory}/{name}");
            let found = TreeNode::find_spellings(objects, &head, &path)?;
            if let Some(node) = found.first() {
                return Ok(Some(decode_path(&node.path)));
            }
        }
        Ok(None)
    });
    Ok(path
        .await?
        .map(|it| field.cx.urls.blob_html(repository, head, &it)))
}

async fn languages(repository: &Repository, field: &Field<'_>) -> Result<Value> {
    let view = View::open(&field.cx.state.git, repository).await?;
    let head = view.refs().head_id();
    let sizes = view.run(move |services| {
        let root = head
            .map(|it| TreeNode::root(services.objects, &it))
            .transpose()?;
        root.flatten()
            .map(|it| services.languages(&it.id))
            .transpose()
    });
    let mut sizes = sizes.await?.map(|it| it.to_vec()).unwrap_or_default();
    let language = |name: &str| Value::from(Record::new().with("name", name));
    if field.name == "primaryLanguage" {
        return Ok(sizes.first().map(|it| language(&it.language)).into());
    }
    if field.order() == ("SIZE", false) {
        sizes.reverse();
    }
    let (paging, total) = (field.paging()?, sizes.len() as u64);
    let page = sizes.iter().skip(paging.range(total).start as usize);
    let edges = page.map(|it| (language(&it.language), Record::new().with("size", it.bytes)));
    let bytes: u64 = sizes.iter().map(|it| it.bytes).sum();
    Ok(paging
        .page_of_edges(edges.collect(), total)
        .with("totalSize", bytes)
        .into())
}
