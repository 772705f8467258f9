INSERT INTO organization_members (organization_id, account_id, role, is_public)
SELECT organization_id, i, role, is_public FROM {numbers} CROSS JOIN organization_members
WHERE i > {organizations} AND account_id = 1 + (i - 1) % {organizations};

INSERT INTO team_members (team_id, account_id)
SELECT team_id, i FROM {numbers} CROSS JOIN team_members
WHERE i > {organizations} AND account_id = 1 + (i - 1) % {organizations};

INSERT INTO access (account_id, owner_id, repository_id, source_id, rights)
SELECT i, owner_id, repository_id, source_id, rights FROM {numbers} CROSS JOIN access
WHERE i > {organizations} AND account_id = 1 + (i - 1) % {organizations}
