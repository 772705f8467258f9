CREATE TABLE site_policies (
    name TEXT NOT NULL PRIMARY KEY
);
CREATE TABLE publishers (
    account_id BIGINT NOT NULL,
    kind TEXT NOT NULL,
    PRIMARY KEY (account_id, kind)
);
ALTER TABLE organization_members ADD COLUMN is_unconfirmed_owner BIGINT NOT NULL DEFAULT 0;
CREATE TABLE member_invitations (
    id BIGINT NOT NULL PRIMARY KEY,
    organization_id BIGINT NOT NULL,
    account_id BIGINT NOT NULL,
    inviter_id BIGINT NOT NULL,
    role TEXT NOT NULL,
    created BIGINT NOT NULL,
    expires BIGINT NOT NULL,
    CONSTRAINT member_invitations_invitee UNIQUE (organization_id, account_id)
);
CREATE INDEX member_invitations_account ON member_invitations (account_id);
CREATE INDEX member_invitations_inviter ON member_invitations (inviter_id);
CREATE TABLE member_invitation_teams (
    organization_id BIGINT NOT NULL,
    account_id BIGINT NOT NULL,
    team_id BIGINT NOT NULL,
    PRIMARY KEY (organization_id, account_id, team_id)
);
CREATE INDEX member_invitation_teams_account ON member_invitation_teams (account_id)
