//! The page that compares two branches and opens a pull request.

use axum::Extension;
use axum::response::{IntoResponse, Response};
use domain::repositories::MergeOption;
use domain::{Action, Repository, Unit};
use frontend_code_ui::{CodePage, render_comparison};
use frontend_content::{read_decoded_commit, truncate_lossy};
use frontend_core::request::encode_path;
use frontend_ui::components::{Alert, Button, EmptyState, Heading, Link, Menu};
use frontend_ui::error::PageError;
use frontend_ui::form::{Errors, Field, MultipartForm, token_fields};
use frontend_ui::format::plural;
use frontend_ui::icons;
use frontend_ui::redirect::redirect;
use frontend_ui::visitor::{CurrentUser, Visitor};
use git_services::Comparison;
use git_store::View;
use maud::{Markup, Render, html};
use review_merge::Merger;
use review_pulls::{Analysis, Mergeability, NewPull, Proposal};
use serde::Deserialize;
use tracker_core::{Kind, NewIssue, authorize, authorize_participant};
use tracker_templates::PullTemplates;
use tracker_ui::{Context, Editor, Selection, Uploads, files_field};

use crate::limits::SUGGESTED_BRANCHES;
use crate::{branch_picker, reviewers};

/// The content of the form.
#[derive(Default, Deserialize)]
#[serde(default)]
struct Draft {
    title: String,
    body: String,
    draft: bool,
    maintainer_edit: bool,
    reviewer: Vec<String>,
    team_reviewer: Vec<String>,
    #[serde(skip)]
    selection: Selection,
    #[serde(skip)]
    uploads: Uploads,
}

/// The page for the branches that the parameters `base` and `head` name.
struct NewPage {
    context: Context,
    merger: Merger,
    base: String,
    head: String,
}

/// Returns the names of some of a repository's branches, if the visitor may read them.
pub(crate) async fn branch_names(
    visitor: &Visitor,
    repo: &Repository,
    prefix: &str,
) -> Result<Vec<String>, PageError> {
    if !repo.allows(&visitor.viewer, Action::Read, Unit::Code) {
        return Ok(Vec::new());
    }
    let view = View::open(&visitor.state().git, repo).await?;
    let names = view
        .refs()
        .refs()
        .iter()
        .filter_map(|entry| entry.name.as_branch());
    Ok(names
        .take(SUGGESTED_BRANCHES)
        .map(|name| format!("{prefix}{name}"))
        .collect())
}

/// `GET /{owner}/{repo}/pulls/new`. The parameters `template`, `title` and `body` fill in the form.
pub(crate) async fn show(
    context: Context,
    Extension(merger): Extension<Merger>,
) -> Result<Response, PageError> {
    let page = NewPage::open(context, merger).await?;
    Box::pin(page.render(None, Errors::new())).await
}

/// `POST /{owner}/{repo}/pulls/new`
pub(crate) async fn submit(
    _: CurrentUser,
    context: Context,
    Extension(merger): Extension<Merger>,
    mut body: MultipartForm,
) -> Result<Response, PageError> {
    authorize_participant(&context.visitor.viewer, &context.repo, Kind::Pull)?;
    let page = NewPage::open(context, merger).await?;
    let (viewer, repo) = (&page.context.visitor.viewer, &page.context.repo);
    let (uploads, mut errors) = page.context.receive_files(&mut body).await?;
    let draft = Draft {
        uploads,
        selection: body.fields()?,
        ..body.fields()?
    };
    if errors.is_empty() {
        let new = NewPull {
            issue: NewIssue {
                title: draft.title.clone(),
                body: draft.body.clone(),
                labels: draft.selection.label.clone(),
                assignees: draft.selection.assignee.clone(),
                milestone: draft.selection.milestone,
                uploads: draft.uploads.uuids(),
                ..NewIssue::default()
            },
            base: page.base.clone(),
            head: page.head.clone(),
            is_draft: draft.draft,
            allow_maintainer_edit: Some(draft.maintainer_edit),
            reviewers: draft.reviewer.clone(),
            team_reviewers: draft.team_reviewer.clone(),
        };
        match page.merger.reviews.pulls.create(viewer, repo, new).await {
            Ok(pull) => return Ok(redirect(pull.path(repo)).into_response()),
            Err(error) => {
                errors = Errors::from_failure(
                    error
                        .field()
                        .filter(|it| *it == "title")
                        .unwrap_or_default(),
                    &error,
                )
            }
        }
    }
    Box::pin(page.render(Some(draft), errors)).await
}

pub(crate) fn new_path(repo: &Repository, base: &str, head: &str) -> String {
    let (base, head) = (encode_path(base), encode_path(head));
    format!("/{}/pulls/new?base={base}&head={head}", repo.full_name())
}

impl NewPage {
    async fn open(context: Context, merger: Merger) -> Result<Self, PageError> {
        let Context { visitor, repo, .. } = &context;
        if authorize(&visitor.viewer, repo, Kind::Pull, Action::Read).is_err()
            || !repo.allows(&visitor.viewer, Action::Read, Unit::Code)
        {
            return Err(PageError::not_found());
        }
        let code = CodePage::open(visitor.clone(), repo.clone()).await?;
        let base = Some(code.query("base")).filter(|base| !base.is_empty());
        let base = base.unwrap_or_else(|| code.default_branch().to_owned());
        Ok(Self {
            context,
            merger,
            base,
            head: code.query("head"),
        })
    }

    /// Renders the page. `refused` is the form that caused the errors.
    async fn render(
        &self,
        refused: Option<Draft>,
        mut errors: Errors,
    ) -> Result<Response, PageError> {
        let Context { visitor, repo, .. } = &self.context;
        let mut result = EmptyState::new(
            icons::LuGitPullRequest,
            "Choose a branch",
            "Choose the branch that has your changes to compare it with the base.",
        )
        .render();
        let mut has_form = false;
        if !self.head.is_empty() {
            let pulls = &self.merger.reviews.pulls;
            match Box::pin(pulls.propose(&visitor.viewer, repo, &self.base, &self.head)).await {
                Ok(proposal) => {
                    has_form = proposal.check().is_ok();
                    result = Box::pin(self.proposal(proposal, refused.as_ref(), &errors)).await?;
                }
                Err(error) => match error.field() {
                    Some(field) => errors = Errors::from_failure(field, &error),
                    None => return Err(error.into()),
                },
            }
        }
        // The branches changed while the visitor was writing. The text must not be lost.
        let kept = refused
            .filter(|_| !has_form)
            .map(|draft| format!("{}\n\n{}", draft.title, draft.body));
        let content = html! {
            (Heading::page("New pull request").description("Propose the commits of one branch for another."))
            (self.parent_hint().await?)
            (branch_picker::render(&self.context, &self.base, &self.head, &errors).await?)
            @if let Some(text) = kept { div.inside { (Field::textarea("kept", "Your text, which was not saved").value(text)) } }
            (result)
        };
        self.context
            .page("New pull request", content, &errors)
            .await
    }

    /// In a fork, offers to open the pull request in its parent.
    async fn parent_hint(&self) -> Result<Markup, PageError> {
        let Context { visitor, repo, .. } = &self.context;
        let repositories = &visitor.state().forge.repositories;
        let parent = repositories
            .visible(&visitor.viewer, repo.fork_of.as_slice())
            .await?
            .pop();
        let parent = parent.filter(|it| {
            it.archived.is_none() && it.allows(&visitor.viewer, Action::Read, Unit::Pulls)
        });
        let branch = if self.head.is_empty() {
            &self.base
        } else {
            &self.head
        };
        Ok(html! {
            @if let Some(parent) = parent.filter(|_| !branch.contains(':')) {
                (Alert::info(html! {
                    "This repository is a fork. "
                    a href=(new_path(&parent, "", &format!("{}:{branch}", repo.full_name()))) { "Propose " (branch) " to " (parent.full_name()) } " instead."
                }))
            }
        })
    }

    async fn proposal(
        &self,
        proposal: Proposal,
        refused: Option<&Draft>,
        errors: &Errors,
    ) -> Result<Markup, PageError> {
        let Context { visitor, repo, .. } = &self.context;
        let analysis = proposal.analysis.clone();
        let nothing = |text: &str| {
            Ok(
                EmptyState::new(icons::LuGitCompareArrows, "There is nothing to merge", text)
                    .render(),
            )
        };
        match analysis.mergeability {
            Mergeability::UpToDate => {
                return nothing("The base already has all commits of this branch.");
            }
            Mergeability::Unrelated => {
                return nothing("The two branches have no history in common.");
            }
            _ => {}
        }
        let (compared, source) = (analysis.clone(), proposal.head_repository.clone());
        let ahead = proposal
            .view
            .run(move |services| compared.commit_ids(services))
            .await?;
        let form = match proposal.existing {
            Some(number) => Alert::info(html! {
                "These branches already have a pull request: " a href={ "/" (repo.full_name()) "/pulls/" (number) } { "#" (number) }
            }).render(),
            None if visitor.user().is_none() => Alert::info(html! { a href=(visitor.sign_in_path()) { "Sign in" } " to open a pull request." }).render(),
            None if repo.archived.is_some() => html! {},
            None => Box::pin(self.form(&proposal, refused, errors)).await?,
        };
        let url = format!("/{}", source.full_name());
        let code = CodePage {
            visitor: visitor.clone(),
            repo: source,
            view: proposal.view,
            url,
        };
        let comparison = Comparison {
            base: Some(analysis.merge_base),
            ahead,
            behind: analysis.behind,
        };
        let changes =
            render_comparison(&code, comparison, analysis.merge_base, analysis.head).await?;
        Ok(html! { (mergeability(&analysis)) (form) (changes) })
    }

    /// Fills in the form from the parameters, the template, and the only commit or the branch's name.
    async fn first_draft(
        &self,
        proposal: &Proposal,
        templates: &PullTemplates,
    ) -> Result<Draft, PageError> {
        let Context {
            visitor,
            repo,
            tracker,
        } = &self.context;
        let (mut title, mut body) = (proposal.head_branch.replace(['-', '_'], " "), String::new());
        if proposal.analysis.commits == 1 {
            let head = proposal.analysis.head;
            let commit = proposal
                .view
                .read(move |objects| read_decoded_commit(objects, &head))
                .await?;
            let message = commit
                .map(|it| truncate_lossy(&it.message))
                .unwrap_or_default();
            let (subject, rest) = message
                .trim()
                .split_once('\n')
                .unwrap_or((message.trim(), ""));
            (title, body) = (subject.trim().to_owned(), rest.trim().to_owned());
        }
        let mut selection = Selection::default();
        if let Some(template) = templates.choose(visitor.query("template").as_deref()) {
            title = [template.title.trim(), &title].join(" ").trim().to_owned();
            body = [body.as_str(), &template.content]
                .join("\n\n")
                .trim_start()
                .to_owned();
            let labels = tracker
                .label_ids(&visitor.viewer, Some(repo), &template.labels)
                .await?;
            selection.label = labels.concat();
        }
        Ok(Draft {
            title: visitor.query("title").unwrap_or(title),
            body: visitor.query("body").unwrap_or(body),
            maintainer_edit: repo.merge_settings.has(MergeOption::MaintainerEdit),
            selection,
            ..Draft::default()
        })
    }

    async fn form(
        &self,
        proposal: &Proposal,
        refused: Option<&Draft>,
        errors: &Errors,
    ) -> Result<Markup, PageError> {
        let Context { visitor, repo, .. } = &self.context;
        let templates = PullTemplates::load(&visitor.state().git, repo).await?;
        let first = self.first_draft(proposal, &templates).await?;
        let draft = refused.unwrap_or(&first);
        let triage = self.context.triage(Kind::Pull).await?;
        let reviewers = reviewers::fields(
            &self.context,
            &self.merger.reviews.pulls,
            &draft.reviewer,
            &draft.team_reviewer,
        )
        .await?;
        let source = &proposal.head_repository;
        let owns_fork =
            source.key != repo.key && source.allows(&visitor.viewer, Action::Write, Unit::Code);
        let choices = templates
            .templates
            .iter()
            .map(|it| Link::new(&it.name, visitor.query_with("template", &it.file_name)));
        Ok(html! {
            form.columns.issue-form.pull-form method="post" action=(new_path(repo, &self.base, &self.head)) enctype="multipart/form-data"
                data-draft={ "new-pull/" (repo.full_name()) "/" (self.head) } {
                div.fields {
                    (token_fields(visitor))
                    @if let Some(message) = errors.get("") { (Alert::error(message)) }
                    @if source.audience() > repo.audience() {
                        (Alert::warning(format!("{} is {}. A pull request shows this branch, and later pushes to it, to everyone who can read {}.", source.full_name(), source.audience().as_str(), repo.full_name())))
                    }
                    @for fault in &templates.faults { (Alert::warning(format!("A template cannot be used: {fault}"))) }
                    @if !templates.templates.is_empty() { div { (Menu::new("Choose a template").class("small").links(choices)) } }
                    (Field::text("title", "Title").value(&draft.title).required().errors(errors))
                    (Editor::new(repo, "body", "Description").value(&draft.body).placeholder("Describe the change. “Closes #1” closes that issue on merging.").tall())
                    (draft.uploads)
                    (files_field().errors(errors))
                    @if owns_fork { (Field::checkbox("maintainer_edit", "Allow maintainers to push to this branch", draft.maintainer_edit)) }
                    div.row.actions { (Button::submit("Create pull request").primary()) (Button::submit("Create as draft").value("draft", "true")) }
                }
                aside.issue-side { (reviewers) @if let Some(triage) = triage { (triage.sections(&draft.selection)) } }
            }
        })
    }
}

fn mergeability(analysis: &Analysis) -> Alert {
    match analysis.mergeability {
        Mergeability::Conflicts => Alert::warning(html! {
            strong { (plural(analysis.conflict_count as u64, "file has conflicts", "files have conflicts")) ":" }
            @for conflict in &analysis.conflicts { " " code { (conflict.path) } }
            ". You can open the pull request and resolve them later."
        }),
        Mergeability::TooLarge => {
            Alert::warning("These branches differ too much for the server to merge them.")
        }
        _ => Alert::success("These branches can be merged without conflicts."),
    }
}
