INSERT INTO registry_packages (id, owner_id, type, name, name_key, similar_key, visibility, revision, created, updated)
SELECT i, {owner}, type, 'copy' || i, 'copy' || i, 'copy' || i, visibility, revision, {time}, {time}
FROM registry_packages CROSS JOIN {numbers} WHERE id > {last_copy}
