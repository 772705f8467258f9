//! The breaks of pushes, branch rules and pull requests.

use super::Break;

pub(super) const BREAKS: &[Break] = &[
    Break {
        effect: "the LFS locks of these repositories bind git pushes too",
        step: "list them with `git lfs locks`, and release those that are out of date",
        query: "SELECT u.name || '/' || r.name AS name FROM lfs_locks l JOIN repositories r ON r.id = l.repository_id \
                JOIN users u ON u.id = r.owner_id",
    },
    // SQL cannot match globs, so this also names some patterns that no ref matches together.
    Break {
        effect: "all matching branch and tag rules apply, and these may match the same ref",
        step: "where one was an exception to the other, narrow the wider pattern or move its restriction to a narrower rule",
        query: "SELECT u.name || '/' || r.name || ' (' || a.kind || ' rules ' \
                || CASE WHEN a.id < b.id THEN a.pattern || ' and ' || b.pattern ELSE b.pattern || ' and ' || a.pattern END \
                || ')' AS name \
                FROM protection_rules a \
                JOIN protection_rules b ON b.repository_id = a.repository_id AND b.kind = a.kind AND b.id <> a.id \
                JOIN repositories r ON r.id = a.repository_id JOIN users u ON u.id = r.owner_id \
                WHERE a.settings NOT LIKE '%\"ruleset\":%' AND b.settings NOT LIKE '%\"ruleset\":%' \
                AND (lower(b.pattern) LIKE replace(lower(a.pattern), '*', '%') \
                OR a.pattern LIKE '%?%' OR a.pattern LIKE '%[%' OR a.pattern LIKE '%{%' OR a.pattern LIKE '/%' \
                OR (a.pattern LIKE '%*_%' AND a.pattern NOT LIKE '%/**' AND b.pattern LIKE '%*%'))",
    },
    Break {
        effect: "GraphQL's mergePullRequest overrides these rules only for `gh pr merge --admin`",
        step: "send force_merge to /api/v1 where a script must override them, \
               and set block_admin_merge_override where administrators should be bound",
        query: "SELECT holder || ' (rule ' || ltrim(pattern, '\t') || ')' AS name FROM (\
                SELECT u.name || '/' || r.name AS holder, p.pattern, p.settings FROM protection_rules p \
                JOIN repositories r ON r.id = p.repository_id JOIN users u ON u.id = r.owner_id \
                UNION ALL SELECT u.name AS holder, p.pattern, p.settings FROM organization_rules p \
                JOIN users u ON u.id = p.organization_id) stored_rules \
                WHERE settings LIKE '%\"block_admin_merge_override\":false%' \
                OR settings LIKE '%\"enable_bypass_allowlist\":true%' OR settings LIKE '%\"enable_checked_bypass\":true%'",
    },
    Break {
        effect: "the upgrade turns on the rebasing of stacked branches in these repositories",
        step: "turn off rewrite_stacks afterwards where it is unwanted",
        query: "SELECT u.name || '/' || r.name AS name FROM repositories r JOIN users u ON u.id = r.owner_id \
                WHERE (r.merge_options & 32768) = 0 AND NOT EXISTS \
                (SELECT 1 FROM audit_events e WHERE e.repository_id = r.id AND e.action = 'repository.edit')",
    },
    Break {
        effect: "stacked branches are not rebased in these repositories, whose administrators may have chosen that",
        step: "turn on rewrite_stacks unless they did",
        query: "SELECT u.name || '/' || r.name AS name FROM repositories r JOIN users u ON u.id = r.owner_id \
                WHERE (r.merge_options & 32768) = 0 AND EXISTS \
                (SELECT 1 FROM audit_events e WHERE e.repository_id = r.id AND e.action = 'repository.edit')",
    },
];
