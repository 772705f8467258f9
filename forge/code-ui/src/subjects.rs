//! The subjects of commits as links.

use std::collections::HashMap;

use frontend_markup::markdown::{link_remainder, render_title};
use git_id::ObjectId;
use maud::Markup;

use crate::context::CodePage;
use crate::summary::CommitSummary;

/// The subjects of a page's commits, with their references linked.
#[derive(Debug)]
pub struct Subjects(HashMap<ObjectId, Markup>);

impl Subjects {
    /// Looks up the references of all commits at once.
    #[boxed::future]
    pub async fn load(page: &CodePage, mut commits: Vec<&CommitSummary>) -> Self {
        commits.sort_by_key(|commit| commit.id);
        commits.dedup_by_key(|commit| commit.id);
        let texts = commits.iter().map(|it| render_title(&it.subject)).collect();
        let texts = page.link_references(texts).await;
        Self(commits.iter().map(|it| it.id).zip(texts).collect())
    }

    /// Renders a subject whose words, apart from its references, lead to the commit's page.
    pub fn link(&self, page: &CodePage, commit: &CommitSummary) -> Markup {
        self.link_to(commit, &format!("{}/commit/{}", page.url, commit.id))
    }

    pub(crate) fn link_to(&self, commit: &CommitSummary, url: &str) -> Markup {
        let subject = self.0.get(&commit.id).cloned();
        let subject = subject.unwrap_or_else(|| render_title(&commit.subject));
        link_remainder(&subject, "commit-subject", url)
    }
}

impl CodePage {
    /// Links the references in rendered texts.
    #[boxed::future]
    pub async fn link_references(&self, texts: Vec<Markup>) -> Vec<Markup> {
        let links = self.visitor.cross_links();
        links
            .link_references(&self.visitor, &self.repo, texts)
            .await
    }
}
