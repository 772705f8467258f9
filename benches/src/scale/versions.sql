INSERT INTO registry_versions (id, package_id, version, version_key, target_id, metadata, size, creator_id, created)
SELECT i, {package}, '1.0.' || i, '1.0.' || i, i, metadata, size, creator_id, {time}
FROM registry_versions CROSS JOIN {numbers} WHERE id > {last_copy};

INSERT INTO registry_details (version_id, details)
SELECT i, details FROM registry_details CROSS JOIN {numbers} WHERE version_id > {last_copy};

INSERT INTO registry_dependencies (version_id, position, kind, name, requirement, similar_key)
SELECT i, position, kind, name, requirement, similar_key
FROM registry_dependencies CROSS JOIN {numbers} WHERE version_id > {last_copy};

INSERT INTO registry_blobs (id, owner_id, type, name_key, domain, size, sha256, sha512, sha1, md5)
SELECT {key}, {package_owner}, type, 'copy' || {package}, domain, size, {key} || substr(sha256, 15), {key} || substr(sha512, 15),
    sha1, md5
FROM registry_files f CROSS JOIN registry_blobs b CROSS JOIN {numbers} WHERE f.id > {last_copy} AND b.id = f.blob_id;

INSERT INTO blobs (id, domain, sha256, size, slot, owner, stored, stage)
SELECT i, domain, {key} || substr(sha256, 15), size, slot, owner, stored, stage
FROM blobs CROSS JOIN {numbers} WHERE id = (SELECT max(id) FROM blobs);

INSERT INTO blob_references (blob_id, kind, holder) SELECT i, 'package', {key} FROM {numbers};

INSERT INTO registry_files (id, version_id, name, blob_id, metadata, created)
SELECT i, i, 'copy' || {package} || '-1.0.' || i || '.tgz', {key}, metadata, {time}
FROM registry_files CROSS JOIN {numbers} WHERE id > {last_copy}
