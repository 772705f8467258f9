//! The files that are attached to issues and comments.

use platform_outbound::HttpResponse;
use serde_json::Value;

use crate::Source;
use crate::client::on_origin;
use crate::error::Result;
use crate::json::Fields;
use crate::model::Attachment;

/// The parts of the addresses of GitHub's attachments, which no API serves.
const GITHUB_LINKS: [&str; 2] = ["/user-attachments/", "user-images.githubusercontent.com/"];

/// Returns the attachments that Gitea lists for a post.
pub(crate) fn listed(json: &Value) -> Vec<Attachment> {
    let assets = json.list("/assets").iter();
    let assets = assets.filter(|it| !it.word("/uuid").is_empty());
    Vec::from_iter(assets.map(|json| {
        let (url, uuid) = (json.text("/browser_download_url"), json.word("/uuid"));
        let links = [
            url.clone(),
            format!("/attachments/{uuid}"),
            format!("attachments/{uuid}"),
        ];
        Attachment {
            name: json.text("/name"),
            links: links.into_iter().filter(|it| !it.is_empty()).collect(),
            path: url,
        }
    }))
}

/// Returns the uploads that a GitLab text links to, as `(/uploads/SECRET/NAME)`.
pub(crate) fn uploaded(text: &str) -> Vec<Attachment> {
    let mut found = Vec::<Attachment>::new();
    for rest in text.split("](/uploads/").skip(1) {
        let target = rest.split([')', ' ', '\n']).next().unwrap_or_default();
        let (secret, name) = target.split_once('/').unwrap_or_default();
        let is_secret = secret.len() == 32 && secret.bytes().all(|it| it.is_ascii_hexdigit());
        let path = format!("uploads/{target}");
        let is_name = !name.is_empty() && !name.contains(['/', '\\', '?', '#']);
        if is_secret && is_name && found.iter().all(|it| it.path != path) {
            found.push(Attachment {
                name: name.to_owned(),
                links: vec![format!("/{path}")],
                path,
            });
        }
    }
    found
}

/// Counts the links in a text to attachments that stay at the source.
pub fn count_linked_files(text: &str) -> u64 {
    let counts = GITHUB_LINKS.iter().map(|it| text.matches(it).count());
    (counts.sum::<usize>() + uploaded(text).len()) as u64
}

impl Source {
    /// Starts the download of an attachment.
    #[boxed::future]
    pub async fn download_attachment(&self, attachment: &Attachment) -> Result<HttpResponse> {
        let url = on_origin(&format!("{}/", self.base()), &attachment.path)?;
        self.client.download(&url).await
    }
}
