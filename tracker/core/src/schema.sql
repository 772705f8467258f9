CREATE TABLE issues (
    id INTEGER NOT NULL PRIMARY KEY,
    repository_id BIGINT NOT NULL,
    number BIGINT NOT NULL,
    is_pull BIGINT NOT NULL,
    is_closed BIGINT NOT NULL DEFAULT 0,
    author_id BIGINT NOT NULL,
    created BIGINT NOT NULL,
    updated BIGINT NOT NULL,
    closed BIGINT,
    merged BIGINT,
    due BIGINT,
    milestone_id BIGINT,
    is_draft BIGINT NOT NULL,
    pin_order BIGINT NOT NULL DEFAULT 0,
    comment_count BIGINT NOT NULL DEFAULT 0,
    votes BIGINT NOT NULL DEFAULT 0,
    label_count BIGINT NOT NULL DEFAULT 0,
    assignee_count BIGINT NOT NULL DEFAULT 0,
    version BIGINT NOT NULL DEFAULT 0,
    close_reason TEXT,
    lock_reason TEXT,
    title TEXT NOT NULL,
    git_ref TEXT NOT NULL,
    pull_key TEXT,
    CONSTRAINT issues_number UNIQUE (repository_id, number)
);
CREATE INDEX issues_list ON issues (repository_id, is_pull, is_closed, number, id, updated, merged, milestone_id,
    is_draft, label_count, assignee_count, lock_reason);
CREATE INDEX issues_created ON issues (repository_id, is_pull, is_closed, created, number);
CREATE INDEX issues_updated ON issues (repository_id, is_pull, is_closed, updated, number);
CREATE INDEX issues_closed ON issues (repository_id, is_pull, is_closed, closed, number);
CREATE INDEX issues_comments ON issues (repository_id, is_pull, is_closed, comment_count, number);
CREATE INDEX issues_votes ON issues (repository_id, is_pull, is_closed, votes, number);
CREATE INDEX issues_due_first ON issues (repository_id, is_pull, is_closed, coalesce(due, 9007199254740991), number);
CREATE INDEX issues_due_last ON issues (repository_id, is_pull, is_closed, due, number);
CREATE INDEX issues_pinned ON issues (repository_id, is_pull, is_closed, pin_order, number);
CREATE INDEX issues_author ON issues (author_id, is_pull, is_closed, repository_id, number);
CREATE INDEX issues_milestone ON issues (milestone_id, is_closed, is_pull, repository_id, number);
CREATE INDEX issues_pull_key ON issues (repository_id, pull_key);
CREATE TABLE issue_posts (
    id BIGINT NOT NULL PRIMARY KEY,
    issue_id BIGINT NOT NULL,
    repository_id BIGINT NOT NULL,
    is_comment BIGINT NOT NULL,
    is_pull BIGINT NOT NULL,
    author_id BIGINT NOT NULL,
    created BIGINT NOT NULL,
    updated BIGINT NOT NULL,
    sequence BIGINT NOT NULL,
    content_version BIGINT NOT NULL DEFAULT 0,
    body TEXT NOT NULL
);
CREATE INDEX issue_posts_issue ON issue_posts (issue_id, is_comment, sequence);
CREATE INDEX issue_posts_repository ON issue_posts (repository_id, is_comment, created, sequence, id, is_pull, updated);
CREATE TABLE issue_post_versions (
    issue_id BIGINT NOT NULL,
    post_id BIGINT NOT NULL,
    version BIGINT NOT NULL,
    editor_id BIGINT NOT NULL,
    created BIGINT NOT NULL,
    body TEXT NOT NULL,
    PRIMARY KEY (issue_id, post_id, version)
);
CREATE TABLE issue_timeline (
    id BIGINT NOT NULL PRIMARY KEY,
    issue_id BIGINT NOT NULL,
    sequence BIGINT NOT NULL,
    actor_id BIGINT NOT NULL,
    created BIGINT NOT NULL,
    updated BIGINT NOT NULL,
    source_issue_id BIGINT,
    source_repository_id BIGINT,
    reference_key TEXT,
    change TEXT NOT NULL
);
CREATE INDEX issue_timeline_order ON issue_timeline (issue_id, sequence);
CREATE UNIQUE INDEX issue_timeline_reference ON issue_timeline (issue_id, reference_key);
CREATE TABLE labels (
    id BIGINT NOT NULL PRIMARY KEY,
    owner_id BIGINT NOT NULL,
    is_organization BIGINT NOT NULL,
    name TEXT NOT NULL,
    name_key TEXT NOT NULL,
    color TEXT NOT NULL,
    description TEXT NOT NULL,
    is_exclusive BIGINT NOT NULL,
    is_archived BIGINT NOT NULL,
    CONSTRAINT labels_name UNIQUE (owner_id, is_organization, name_key)
);
CREATE INDEX labels_name_key ON labels (name_key);
CREATE TABLE milestones (
    id BIGINT NOT NULL PRIMARY KEY,
    repository_id BIGINT NOT NULL,
    title TEXT NOT NULL,
    title_key TEXT NOT NULL,
    due BIGINT,
    closed BIGINT,
    created BIGINT NOT NULL,
    updated BIGINT NOT NULL,
    description TEXT NOT NULL,
    CONSTRAINT milestones_title UNIQUE (repository_id, title_key)
);
CREATE INDEX milestones_title_key ON milestones (title_key);
CREATE TABLE issue_labels (
    issue_id BIGINT NOT NULL,
    label_id BIGINT NOT NULL,
    PRIMARY KEY (issue_id, label_id)
);
CREATE INDEX issue_labels_label ON issue_labels (label_id, issue_id);
CREATE TABLE issue_assignees (
    issue_id BIGINT NOT NULL,
    account_id BIGINT NOT NULL,
    PRIMARY KEY (issue_id, account_id)
);
CREATE INDEX issue_assignees_account ON issue_assignees (account_id, issue_id);
CREATE TABLE issue_mentions (
    issue_id BIGINT NOT NULL,
    account_id BIGINT NOT NULL,
    PRIMARY KEY (issue_id, account_id)
);
CREATE INDEX issue_mentions_account ON issue_mentions (account_id, issue_id);
CREATE TABLE issue_subscriptions (
    issue_id BIGINT NOT NULL,
    account_id BIGINT NOT NULL,
    is_subscribed BIGINT NOT NULL,
    created BIGINT NOT NULL,
    PRIMARY KEY (issue_id, account_id)
);
CREATE INDEX issue_subscriptions_account ON issue_subscriptions (account_id, is_subscribed, issue_id);
CREATE TABLE issue_reviewers (
    issue_id BIGINT NOT NULL,
    reviewer_id BIGINT NOT NULL,
    is_team BIGINT NOT NULL,
    is_requested BIGINT NOT NULL,
    has_reviewed BIGINT NOT NULL,
    PRIMARY KEY (issue_id, reviewer_id)
);
CREATE INDEX issue_reviewers_reviewer ON issue_reviewers (reviewer_id, is_requested, has_reviewed, issue_id);
CREATE TABLE issue_relations (
    issue_id BIGINT NOT NULL,
    relation TEXT NOT NULL,
    other_id BIGINT NOT NULL,
    is_own BIGINT NOT NULL,
    created BIGINT NOT NULL,
    PRIMARY KEY (issue_id, relation, other_id)
);
CREATE INDEX issue_relations_other ON issue_relations (other_id);
CREATE TABLE issue_reactions (
    issue_id BIGINT NOT NULL,
    post_id BIGINT NOT NULL,
    content TEXT NOT NULL,
    account_id BIGINT NOT NULL,
    created BIGINT NOT NULL,
    PRIMARY KEY (issue_id, post_id, content, account_id)
);
CREATE TABLE issue_attachments (
    id BIGINT NOT NULL PRIMARY KEY,
    uuid TEXT NOT NULL,
    repository_id BIGINT NOT NULL,
    issue_id BIGINT,
    post_id BIGINT,
    uploader_id BIGINT NOT NULL,
    name TEXT NOT NULL,
    domain BIGINT NOT NULL,
    sha256 TEXT NOT NULL,
    size BIGINT NOT NULL,
    downloads BIGINT NOT NULL,
    created BIGINT NOT NULL,
    CONSTRAINT issue_attachments_uuid UNIQUE (uuid)
);
CREATE INDEX issue_attachments_post ON issue_attachments (post_id, uploader_id);
CREATE INDEX issue_attachments_uploader ON issue_attachments (uploader_id, size);
CREATE INDEX issue_attachments_issue ON issue_attachments (issue_id, created);
CREATE INDEX issue_attachments_repository ON issue_attachments (repository_id, id);
CREATE TABLE issue_revisions (
    issue_id BIGINT NOT NULL PRIMARY KEY,
    revision BIGINT NOT NULL,
    deleted BIGINT
);
CREATE INDEX issue_revisions_order ON issue_revisions (revision, issue_id);
CREATE INDEX issue_revisions_deleted ON issue_revisions (deleted, issue_id)
