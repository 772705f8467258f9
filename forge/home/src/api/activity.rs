use domain::social::{self, ActivityKind};
use frontend_core::api::repository::Repository;
use frontend_core::api::user::User;
use frontend_core::request::BaseUrl;
use frontend_core::time::{rfc3339, rfc3339_at};
use serde::Serialize;
use serde_json::json;
use utoipa::ToSchema;

/// Something that a user did in a repository.
#[derive(Debug, Serialize, ToSchema)]
pub(super) struct Activity {
    id: i64,
    /// The account whose feed this is.
    user_id: i64,
    /// `create_repo`, `commit_repo`, `delete_branch`, `push_tag`, `delete_tag` or `publish_release`.
    op_type: &'static str,
    act_user_id: i64,
    act_user: User,
    repo_id: i64,
    repo: Repository,
    comment_id: i64,
    ref_name: String,
    is_private: bool,
    /// For `commit_repo` the commits as JSON, and for `publish_release` the title.
    content: String,
    created: String,
}

impl Activity {
    pub(super) fn of(
        activity: &social::Activity,
        repo: Repository,
        user_id: i64,
        base: &BaseUrl,
    ) -> Self {
        let (op_type, prefix) = match activity.kind {
            ActivityKind::CreateRepository => ("create_repo", ""),
            ActivityKind::Push | ActivityKind::CreateBranch => ("commit_repo", "refs/heads/"),
            ActivityKind::DeleteBranch => ("delete_branch", "refs/heads/"),
            ActivityKind::PushTag => ("push_tag", "refs/tags/"),
            ActivityKind::DeleteTag => ("delete_tag", "refs/tags/"),
            ActivityKind::PublishRelease => ("publish_release", "refs/tags/"),
            of_issue => (of_issue.as_str(), ""),
        };
        let is_issue = prefix.is_empty() && !activity.ref_name.is_empty();
        Self {
            id: activity.id,
            user_id,
            op_type,
            act_user_id: activity.actor.id.0,
            act_user: User::owner(&activity.actor, base),
            repo_id: activity.repository.key.0,
            repo,
            comment_id: 0,
            ref_name: match is_issue {
                true => String::new(),
                false => format!("{prefix}{}", activity.ref_name),
            },
            is_private: !activity.repository.is_public(),
            content: match op_type {
                "commit_repo" => commits(activity),
                _ if is_issue => format!("{}|{}", activity.ref_name, activity.details.title),
                _ => activity.details.title.clone(),
            },
            created: rfc3339(activity.time),
        }
    }
}

/// Encodes the commits of a push as Gitea does.
fn commits(activity: &social::Activity) -> String {
    let details = &activity.details;
    let commits = details.commits.iter().map(|commit| {
        json!({
            "Sha1": commit.id,
            "Message": commit.subject,
            "AuthorName": commit.author_name,
            "AuthorEmail": commit.author_email,
            "Timestamp": rfc3339_at(commit.time, 0),
        })
    });
    let commits = Vec::from_iter(commits);
    let range = details.before.as_ref().zip(details.after.as_ref());
    let name = activity.repository.full_name();
    let compare = range.map(|(before, after)| format!("{name}/compare/{before}...{after}"));
    let content = json!({
        "HeadCommit": commits.first(),
        "Commits": commits,
        "CompareURL": compare.unwrap_or_default(),
        "Len": details.commit_count,
    });
    content.to_string()
}
