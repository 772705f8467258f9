//! The breaks of registries and trusted names.

use super::Break;

pub(super) const BREAKS: &[Break] = &[
    Break {
        effect: "the retention rules of these owners keep default versions and those used in the last 7 days, and count an image once",
        step: "preview the rules, and lower `keep_last` where it allowed for several tags of each image",
        query: "SELECT u.name AS name FROM registry_rules r JOIN users u ON u.id = r.owner_id \
             WHERE r.kind = 'retention'",
    },
    Break {
        effect: "the upgrade removes the pattern * from `merge` of these Maven registries",
        step: "list in `merge` the public artifacts whose versions come from several sources",
        query: "SELECT u.name || '/' || g.name AS name FROM registry_registries g \
             JOIN users u ON u.id = g.owner_id WHERE g.type = 'maven' AND g.settings LIKE '%\"merge\":[\"*\"]%'",
    },
    Break {
        effect: "later remotes do not serve new merged names while these remotes fail",
        step: "set `skip_when_down` on those whose upstream is public",
        query: "SELECT u.name || '/' || g.name AS name FROM registry_registries g \
             JOIN users u ON u.id = g.owner_id WHERE g.settings LIKE '%\"kind\":\"remote\"%' \
             AND g.settings NOT LIKE '%\"skip_when_down\"%'",
    },
    Break {
        effect: "these virtual registries keep each name with the remote that first serves it",
        step: "add to `merge` the names that need several remotes",
        query: "SELECT u.name || '/' || g.name AS name FROM registry_registries g \
             JOIN users u ON u.id = g.owner_id WHERE (SELECT count(*) FROM registry_registries r \
             WHERE r.owner_id = g.owner_id AND g.settings LIKE '%' || CAST(r.id AS TEXT) || '%') > 1",
    },
    Break {
        effect: "virtual registries do not take the names of these deleted packages from an upstream",
        step: "free those that should come from an upstream at /-/admin/bound-names, or add them to `merge`",
        query: "SELECT target AS name FROM audit_events WHERE action = 'package.delete'",
    },
    Break {
        effect: "the default npm registry does not take the names of these packages from an upstream",
        step: "add their accounts to its `owners`, or free the names at /-/admin/bound-names",
        query: "SELECT p.name FROM registry_packages p JOIN users u ON u.id = p.owner_id \
             JOIN registry_registries g ON g.default_type = p.type WHERE p.type = 'npm' AND p.created <= g.created \
             AND substr(p.name_key, 1, length(u.name_key) + 2) = '@' || u.name_key || '/' \
             AND g.settings NOT LIKE '%' || CAST(u.id AS TEXT) || '%'",
    },
    Break {
        effect: "these images were cached by a remote and are also hosted here, where a mirror prefers them",
        step: "check that their owners may have these names",
        query: "SELECT u.name_key || '/' || p.name_key AS name FROM registry_packages p \
             JOIN users u ON u.id = p.owner_id WHERE p.type = 'container' AND p.tombstone = 0 \
             AND EXISTS (SELECT 1 FROM registry_registries g JOIN registry_cached_files f ON f.scope = g.id \
             WHERE g.type = 'container' AND f.name_key = u.name_key || '/' || p.name_key)",
    },
    Break {
        effect: "the minimum age of these registries counts a version from when it was first seen",
        step: "add urgent packages to `minimum_age_exempt`",
        query: "SELECT u.name || '/' || g.name AS name FROM registry_registries g JOIN users u ON u.id = g.owner_id \
             WHERE g.type IN ('composer', 'conda', 'helm', 'huggingface', 'rpm') \
             AND g.settings LIKE '%\"minimum_age_hours\":%' AND g.settings NOT LIKE '%\"minimum_age_hours\":0%'",
    },
    Break {
        effect: "these virtual RPM registries fail if an upstream lacks the `updateinfo` that it names",
        step: "repair such an upstream's mirror",
        query: "SELECT u.name || '/' || g.name AS name FROM registry_registries g JOIN users u ON u.id = g.owner_id \
             WHERE g.type = 'rpm' AND g.settings LIKE '%\"kind\":\"virtual\"%'",
    },
    Break {
        effect: "these virtual npm registries keep searches for local or denied names from their upstreams",
        step: "search without such a word",
        query: "SELECT u.name || '/' || g.name AS name FROM registry_registries g JOIN users u ON u.id = g.owner_id \
             WHERE g.type = 'npm' AND g.settings LIKE '%\"kind\":\"virtual\"%'",
    },
    Break {
        effect: "the firewalls of these remotes serve a layer only after a manifest that passes",
        step: "have scripts request the manifest first, or exempt the image",
        query: "SELECT u.name || '/' || g.name AS name FROM firewall_policies f \
             JOIN registry_registries g ON g.id = f.remote_id JOIN users u ON u.id = g.owner_id \
             WHERE g.type = 'container' AND f.settings NOT LIKE '%\"report_only\":true%'",
    },
    Break {
        effect: "the trusted publishers of these owners are pinned to the id of the repository that they name",
        step: "create a rule again after recreating its repository",
        query: "SELECT u.name FROM trusted_publishers t JOIN users u ON u.id = t.owner_id \
             WHERE t.rule LIKE '%\"repository\":%' AND t.rule NOT LIKE '%\"repository_id\":%'",
    },
    Break {
        effect: "the tokens or trusted publishers of these accounts cover all spellings of a PyPI or Cargo name",
        step: "delete those that relied on a spelling not matching",
        query: "SELECT u.name FROM users u WHERE u.id IN (SELECT user_id FROM tokens \
             WHERE scopes LIKE '%package-only:pypi/%/%' OR scopes LIKE '%package-only:cargo/%/%') \
             OR u.id IN (SELECT owner_id FROM trusted_publishers WHERE rule LIKE '%\"pypi/%' OR rule LIKE '%\"cargo/%')",
    },
];
