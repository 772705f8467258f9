UPDATE oauth_authorizations SET scope =
    replace(replace(replace(replace(replace(replace(replace(replace(scope,
    'read:admin', 'audit-log:read'),
    'write:user', 'profile:read'),
    'read:user', 'profile:read'),
    'write:package', 'packages:write'),
    'write:organization', 'read:organization'),
    'read:organization', 'members:read,organization-projects:read'),
    'read:repository', 'metadata:read'),
    'write:repository', CASE WHEN scope LIKE '%write:issue%' THEN 'contents:write,pull-requests:write,statuses:write,checks:write,actions:write,deployments:write,security-events:write,repository-projects:write,administration:write,webhooks:write,secrets:write' ELSE 'metadata:read' END)
WHERE redirect_uri IS NULL AND scope LIKE '%read:misc%' AND scope LIKE '%:user%' AND scope NOT LIKE '%profile:read%';
UPDATE tokens SET scopes =
    replace(replace(replace(replace(replace(replace(replace(replace(scopes,
    'read:admin', 'audit-log:read'),
    'write:user', 'profile:read'),
    'read:user', 'profile:read'),
    'write:package', 'packages:write'),
    'write:organization', 'read:organization'),
    'read:organization', 'members:read,organization-projects:read'),
    'read:repository', 'metadata:read'),
    'write:repository', CASE WHEN scopes LIKE '%write:issue%' THEN 'contents:write,pull-requests:write,statuses:write,checks:write,actions:write,deployments:write,security-events:write,repository-projects:write,administration:write,webhooks:write,secrets:write' ELSE 'metadata:read' END)
WHERE kind = 'oauth' AND scopes LIKE '%read:misc%' AND scopes LIKE '%:user%' AND scopes NOT LIKE '%profile:read%'
    AND id IN (SELECT access_id FROM oauth_authorizations WHERE redirect_uri IS NULL
        UNION ALL SELECT previous_access_id FROM oauth_authorizations WHERE redirect_uri IS NULL);
UPDATE oauth_authorizations SET scope = replace(scope, 'write:repository', 'contents:write,pull-requests:write,statuses:write,checks:write,actions:write,deployments:write,security-events:write,repository-projects:write,administration:write,webhooks:write,secrets:write,workflows:write')
WHERE scope LIKE '%write:repository%' AND scope NOT LIKE '%write:misc%';
UPDATE tokens SET scopes = replace(scopes, 'write:repository', 'contents:write,pull-requests:write,statuses:write,checks:write,actions:write,deployments:write,security-events:write,repository-projects:write,administration:write,webhooks:write,secrets:write,workflows:write')
WHERE kind = 'oauth' AND scopes LIKE '%write:repository%' AND scopes NOT LIKE '%write:misc%'
