ALTER TABLE repositories ADD COLUMN origin_id BIGINT;
ALTER TABLE repositories ADD COLUMN template_id BIGINT;
ALTER TABLE removed_repositories ADD COLUMN origin_id BIGINT;
ALTER TABLE removed_repositories ADD COLUMN template_id BIGINT;
CREATE INDEX repositories_origin ON repositories (origin_id, id);
CREATE INDEX removed_repositories_origin ON removed_repositories (origin_id, id);
UPDATE repositories SET origin_id = CASE WHEN is_private = 1
    AND EXISTS (SELECT 1 FROM repositories p JOIN users u ON u.id = p.owner_id
        WHERE p.id = repositories.fork_of AND p.state = 'active' AND (p.is_private = 1 OR u.visibility <> 'public'))
    AND NOT EXISTS (SELECT 1 FROM audit_events e WHERE e.repository_id = repositories.id
        AND e.action || '' = 'repository.change_visibility' AND e.details LIKE '%"from":"public"%')
    THEN fork_of ELSE 0 END
WHERE fork_of IS NOT NULL;
UPDATE removed_repositories SET origin_id = CASE WHEN is_private = 1
    AND EXISTS (SELECT 1 FROM repositories p JOIN users u ON u.id = p.owner_id
        WHERE p.id = removed_repositories.fork_of AND p.state = 'active' AND (p.is_private = 1 OR u.visibility <> 'public'))
    AND NOT EXISTS (SELECT 1 FROM audit_events e WHERE e.repository_id = removed_repositories.id
        AND e.action || '' = 'repository.change_visibility' AND e.details LIKE '%"from":"public"%')
    THEN fork_of ELSE 0 END
WHERE fork_of IS NOT NULL;
UPDATE repositories SET origin_id = (WITH RECURSIVE lineage (id) AS (SELECT repositories.origin_id
        UNION SELECT p.origin_id FROM lineage l JOIN repositories p ON p.id = l.id WHERE p.origin_id <> 0)
    SELECT o.id FROM lineage l JOIN repositories o ON o.id = l.id WHERE COALESCE(o.origin_id, 0) = 0)
WHERE origin_id <> 0;
UPDATE removed_repositories SET origin_id = (WITH RECURSIVE lineage (id) AS (SELECT removed_repositories.origin_id
        UNION SELECT p.origin_id FROM lineage l JOIN repositories p ON p.id = l.id WHERE p.origin_id <> 0)
    SELECT o.id FROM lineage l JOIN repositories o ON o.id = l.id WHERE COALESCE(o.origin_id, 0) = 0)
WHERE origin_id <> 0;
UPDATE repositories SET is_internal = 0 WHERE is_internal = 1 AND EXISTS (SELECT 1 FROM repositories o
    WHERE o.id = repositories.origin_id AND o.owner_id <> repositories.owner_id AND o.is_private = 1 AND o.is_internal = 0)
