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
    Break {
        effect: "credentials of this site in the public or internal packages of these owners are revoked",
        step: "replace those that programs still use",
        query: "SELECT u.name FROM registry_packages p JOIN users u ON u.id = p.owner_id \
            LEFT JOIN repositories r ON r.id = p.repository_id WHERE p.tombstone = 0 AND u.visibility <> 'private' \
            AND (p.visibility IN ('public', 'internal') \
            OR p.visibility = 'inherit' AND (r.is_private = 0 OR r.is_internal = 1))",
    },
    Break {
        effect: "marked findings such as `nosec` block the pull requests of these repositories",
        step: "dismiss those that must not",
        query: "SELECT u.name || '/' || r.name AS name FROM protection_rules p \
            JOIN repositories r ON r.id = p.repository_id JOIN users u ON u.id = r.owner_id \
            WHERE p.settings LIKE '%\"block_on_critical_findings\":true%' \
            UNION ALL SELECT u.name || '/*' FROM organization_rules p JOIN users u ON u.id = p.organization_id \
            WHERE p.settings LIKE '%\"block_on_critical_findings\":true%'",
    },
    Break {
        effect: "the uploaded advisories of these ecosystems are only as fresh as their newest record",
        step: "upload a current file, or raise max_age_days",
        query: "SELECT ecosystem AS name FROM advisory_ecosystems WHERE NOT EXISTS (SELECT 1 FROM advisory_sources)",
    },
];
