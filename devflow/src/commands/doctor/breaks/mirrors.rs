//! The breaks of mirrors, automations and webhooks.

use super::Break;

pub(super) const BREAKS: &[Break] = &[
    Break {
        effect: "the runs of these pull mirrors wait for approval and get no secrets",
        step: "set trust_mirror in the CI policy of those whose remote is your own",
        query: "SELECT u.name || '/' || r.name AS name FROM repositories r JOIN users u ON u.id = r.owner_id \
            WHERE r.mirror_interval IS NOT NULL AND EXISTS (SELECT 1 FROM ci_workflows w WHERE w.repository_id = r.id) \
            AND NOT EXISTS (SELECT 1 FROM ci_policies p WHERE p.holder_id IN (r.id, r.owner_id) \
            AND p.policy LIKE '%\"trust_mirror\":%')",
    },
    Break {
        effect: "the push mirrors of these repositories stop before they destroy what they did not push",
        step: "confirm the held updates of a mirror that reports some",
        query: "SELECT u.name || '/' || r.name AS name FROM mirrors m JOIN repositories r ON r.id = m.repository_id \
            JOIN users u ON u.id = r.owner_id WHERE m.direction = 'push'",
    },
    Break {
        effect: "these automations are paused, because nobody is known to be responsible for them",
        step: "check their destination, and take them over at /-/admin/automations",
        query: "SELECT coalesce(u.name || coalesce('/' || r.name, ''), 'the site') || ' (' || a.kind || ')' AS name \
            FROM automations a LEFT JOIN repositories r ON r.id = a.repository_id \
            LEFT JOIN users u ON u.id = coalesce(r.owner_id, a.owner_id) \
            WHERE a.responsible_id IS NULL AND a.creator_id IS NULL \
            AND a.kind NOT IN ('schedule', 'service_token', 'site_task')",
    },
    Break {
        effect: "the webhooks with * of these holders also get workflow_run and workflow_job",
        step: "name the events where these are unwanted",
        query: "SELECT coalesce(u.name || coalesce('/' || r.name, ''), 'the site') AS name FROM webhooks h \
            LEFT JOIN repositories r ON r.id = h.holder_id LEFT JOIN users u ON u.id = coalesce(r.owner_id, h.holder_id) \
            WHERE h.format <> 'github' AND h.events LIKE '%*%' AND h.events NOT LIKE '%workflow_job%'",
    },
    Break {
        effect: "the upgrade limits large pushes in the webhooks of these holders that were never edited",
        step: "turn off limit_large_pushes afterwards where a webhook needs every event",
        query: "SELECT coalesce(u.name || coalesce('/' || r.name, ''), 'the site') AS name FROM webhooks h \
            LEFT JOIN repositories r ON r.id = h.holder_id LEFT JOIN users u ON u.id = coalesce(r.owner_id, h.holder_id) \
            WHERE h.has_push_quota = 0 AND EXISTS (SELECT 1 FROM webhook_earlier_site)",
    },
];
