UPDATE repositories SET merge_options = merge_options | 32768 WHERE NOT EXISTS
    (SELECT 1 FROM audit_events e WHERE e.repository_id = repositories.id AND e.action = 'repository.edit');
UPDATE removed_repositories SET merge_options = merge_options | 32768 WHERE NOT EXISTS
    (SELECT 1 FROM audit_events e WHERE e.repository_id = removed_repositories.id AND e.action = 'repository.edit')
