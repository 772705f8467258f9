INSERT INTO registry_cache (id, scope, owner_id, domain, size, sha256, sha512, sha1, md5, content_type, etag, stored, checked, expires)
SELECT {key} || substr(b.sha256, 1, 26), {remote}, b.owner_id, b.domain, b.size, b.sha256, '', '', '',
    'application/octet-stream', '', {now}, {now}, {now} + 86400000
FROM registry_blobs b CROSS JOIN {numbers} WHERE b.id = '{blob}';

INSERT INTO registry_cached_files (id, scope, entry_id, name, name_key, version, version_key, listing_hash, file_path, digest, checked, document)
SELECT c.id, c.scope, c.id, 'copy' || (i / 100), 'copy' || (i / 100), '1.0.' || i, '1.0.' || i, '', '', '', c.checked, ''
FROM {numbers} CROSS JOIN registry_cache c WHERE c.id = {key} || '{digest}'
