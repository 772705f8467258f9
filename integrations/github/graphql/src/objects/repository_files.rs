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
        "securityPolicyUrl" => document(repository, field, "SECURITY.md")
            .await?
            .map(|it| it.0)
            .into(),
        "isSecurityPolicyEnabled" => document(repository, field, "SECURITY.md")
            .await?
            .is_some()
            .into(),
        "contributingGuidelines" => document(repository, field, "CONTRIBUTING.md")
            .await?
            .map(|(url, body)| Record::new().with("url", url).with("body", body))
            .into(),
        "codeOfConduct" => {
            let found = document(repository, field, "CODE_OF_CONDUCT.md").await?;
            found
                .map(|(url, body)| {
                    Record::new()
                        .with("body", body)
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

/// Returns the address and the text of a file in one of the places where GitHub looks for it.
async fn document(
    repository: &Repository,
    field: &Field<'_>,
    name: &'static str,
) -> Result<Option<(String, Option<String>)>> {
    let view = View::open(&field.cx.state.git, repository).await?;
    let Some(head) = view.refs().head_id() else {
        return Ok(None);
    };
    let has_body = field.selects("body");
    let found = view.read(move |objects| {
        let directories = [".github", "", "docs"]
            .into_iter()
            .chain(CONFIG_DIRECTORIES);
        for directory in directories {
            let path = format!("{directory}/{name}");
            let found = TreeNode::find_spellings(objects, &head, &path)?;
            if let Some(node) = found.first() {
                let body = (has_body && node.mode.is_file())
                    .then(|| frontend_content::read_decoded(objects, &node.id));
                return Ok(Some((decode_path(&node.path), body.transpose()?.flatten())));
            }
        }
        Ok(None)
    });
    let Some((path, body)) = found.await? else {
        return Ok(None);
    };
    field
        .cx
        .budget
        .hold(0, body.as_ref().map_or(0, String::len))?;
    Ok(Some((
        field.cx.urls.blob_html(repository, head, &path),
        body,
    )))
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
