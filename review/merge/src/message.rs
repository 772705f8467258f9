//! The message of a merge commit or a squash.

use domain::repositories::{MergeOption, MergeSettings};
use review_pulls::Pull;

use crate::error::Result;
use crate::limits::MESSAGE_CHARS;
use crate::squash::Squash;
use crate::{CommitMessage, MergeOptions, Merger};

fn given(text: Option<&str>, keeps_blank: bool) -> Option<String> {
    let text = text
        .map(str::trim)
        .filter(|it| keeps_blank || !it.is_empty());
    text.map(|it| it.replace("\r\n", "\n"))
}

impl Merger {
    /// Completes what the user has written with the repository's defaults.
    #[boxed::future]
    pub(crate) async fn message(
        &self,
        settings: MergeSettings,
        pull: &Pull,
        squash: Option<&Squash>,
        options: &MergeOptions,
    ) -> Result<CommitMessage> {
        let title = match given(options.title.as_deref(), false) {
            Some(title) => title,
            None => self.default_title(settings, pull, squash).await?,
        };
        let [description, blank] = match squash {
            Some(_) => [MergeOption::SquashDescription, MergeOption::SquashBlank],
            None => [MergeOption::MergeDescription, MergeOption::MergeBlank],
        };
        let body = match given(options.message.as_deref(), options.keeps_blank_message) {
            None if settings.has(blank) => Some(String::new()),
            None if settings.has(description) => {
                let select =
                    platform_db::sql!("SELECT body FROM issue_posts WHERE id = $1", pull.issue.id);
                let text = String::from_iter(
                    self.db()
                        .fetch_one::<String>(select)
                        .await?
                        .chars()
                        .take(MESSAGE_CHARS),
                );
                given(Some(&text), true)
            }
            body => body,
        };
        let body = match squash {
            Some(squash) => squash.body(&title, body.as_deref()),
            None => body.unwrap_or_else(|| pull.issue.title.clone()),
        };
        Ok(CommitMessage { title, body })
    }

    async fn default_title(
        &self,
        settings: MergeSettings,
        pull: &Pull,
        squash: Option<&Squash>,
    ) -> Result<String> {
        let number = pull.number();
        if squash.is_some() || settings.has(MergeOption::MergePullTitle) {
            let subject = squash
                .and_then(Squash::only_subject)
                .filter(|_| settings.has(MergeOption::SquashCommitTitle));
            return Ok(format!(
                "{} (#{number})",
                subject.unwrap_or(&pull.issue.title)
            ));
        }
        let head = self.repository(pull.head_repository).await?;
        let owner = head
            .map(|it| format!("{}/", it.owner.name))
            .unwrap_or_default();
        Ok(format!(
            "Merge pull request #{number} from {owner}{}",
            pull.head_branch
        ))
    }
}
