//! The breaks of scanning and its gates.

use super::Break;

pub(super) const BREAKS: &[Break] = &[
    Break {
        effect: "credentials of this site in these public or internal repositories are revoked",
        step: "replace those that programs still use",
        query: "SELECT u.name || '/' || r.name AS name FROM security_findings f \
            JOIN repositories r ON r.id = f.repository_id JOIN users u ON u.id = r.owner_id \
            WHERE f.rule = 'secret/devflow-token' AND (r.is_private = 0 OR r.is_internal = 1) AND u.visibility <> 'private'",
    },
    Break {
        effect: "the image policies of these owners refuse an image until its scan has succeeded",
        step: "retry pulls that get 503, and list in allow_incomplete the images that cannot be scanned",
        query: "SELECT u.name FROM image_policies p JOIN users u ON u.id = p.owner_id \
            WHERE p.policy LIKE '%\"severity\":\"%' \
            OR (p.policy LIKE '%\"require_scan\":true%' AND p.policy NOT LIKE '%\"allow_incomplete\":[%')",
    },
    Break {
        effect: "newly unchecked files block the gates of these repositories, unless a setting allows them",
        step: "set unchecked_files where they must not",
        query: "SELECT u.name || '/' || r.name AS name FROM security_scans s \
            JOIN repositories r ON r.id = s.repository_id JOIN users u ON u.id = r.owner_id \
            WHERE s.pull_number = 0 AND s.is_legacy = 1",
    },
];
