//! The payload about new security findings. It is the same in both dialects.

use domain::Page;
use review_findings::StoredFinding;
use serde_json::json;

use super::{Context, EventType, Payload};

impl Context {
    /// Builds the event of a default branch's new findings.
    pub(crate) fn security_findings(&self, new: &Page<StoredFinding>) -> Payload {
        let findings = new.items.iter().map(|it| {
            json!({
                "id": it.id,
                "severity": it.severity,
                "unrated": it.is_unrated,
                "category": it.category,
                "title": it.title,
                "rule": it.rule,
                "cve_id": it.advisory,
                "file_path": it.path,
                "line_number": it.line,
                "commit_sha": it.commit_sha,
                "sources": it.sources,
                "html_url": self.page_url(&format!("security/findings/{}", it.id)),
            })
        });
        let body = json!({
            "action": "created",
            "total_count": new.total,
            "findings": Vec::from_iter(findings),
            "html_url": self.page_url("security/findings"),
        });
        self.envelope.wrap(EventType::SecurityFindings, body)
    }
}
