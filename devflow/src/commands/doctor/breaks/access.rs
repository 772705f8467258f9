//! The breaks of organisations and access to repositories.

use super::Break;

pub(super) const BREAKS: &[Break] = &[
    // The lowest 16 bits of `rights` allow reading.
    Break {
        effect: "these private forks are locked unless their owner can read the original",
        step: "give access to the original where a fork is still needed",
        query: "SELECT u.name || '/' || f.name AS name FROM repositories f JOIN users u ON u.id = f.owner_id \
            JOIN repositories p ON p.id = f.fork_of JOIN users o ON o.id = p.owner_id \
            WHERE f.state = 'active' AND f.is_private = 1 AND f.owner_id <> p.owner_id AND u.is_admin = 0 \
            AND (p.is_private = 1 AND p.is_internal = 0 OR o.visibility = 'private') \
            AND NOT EXISTS (SELECT 1 FROM access a WHERE a.account_id = f.owner_id AND a.owner_id = p.owner_id \
            AND a.repository_id IN (0, p.id) AND (a.rights & 65535) <> 0)",
    },
    Break {
        effect: "a ban on private forks keeps these templates within their owner",
        step: "lift the ban where others need the template",
        query: "SELECT u.name || '/' || r.name AS name FROM repositories r JOIN users u ON u.id = r.owner_id \
            LEFT JOIN organizations o ON o.id = r.owner_id WHERE r.is_template = 1 AND r.is_private = 1 \
            AND r.forbids_forks + coalesce(o.forbid_private_forks, 0) > 0",
    },
];

/// It applies only before the upgrade. Afterwards, as on a new site, the switches are on without a row.
pub(super) const SWITCHES: &Break = &Break {
    effect: "the upgrade turns on these switches, unless an administrator has turned them off",
    step: "have new members accept their invitation, pin mirrored actions, and adapt scripts to Gitea's responses",
    query: "SELECT name FROM (SELECT 'require_invitations' AS name UNION SELECT 'check_action_upstream' \
        UNION SELECT 'gitea_responses') switches WHERE name NOT IN (SELECT name FROM site_policies)",
};
