INSERT INTO issues (id, repository_id, number, is_pull, is_closed, author_id, created, updated, closed, is_draft,
    label_count, assignee_count, title, git_ref)
SELECT i, {repository}, i + 1, 0, sign(i % 5), {user}, {time}, {time}, CASE WHEN i % 5 > 0 THEN {time} END, 0,
    1 - sign(i % 14), 1 - sign(i % 101), title || ' case' || i || ' topic' || (i % 499), git_ref
FROM issues CROSS JOIN {numbers} WHERE id > {last_copy};

INSERT INTO issue_posts (id, issue_id, repository_id, is_comment, is_pull, author_id, created, updated, sequence, body)
SELECT i, i, {repository}, 0, 0, {user}, {time}, {time}, 0, body
FROM issue_posts CROSS JOIN {numbers} WHERE id > {last_copy};

INSERT INTO issue_labels (issue_id, label_id)
SELECT i, label_id FROM issue_labels CROSS JOIN {numbers} WHERE issue_id > {last_copy} AND i % 14 = 0;

INSERT INTO issue_assignees (issue_id, account_id)
SELECT i, account_id FROM issue_assignees CROSS JOIN {numbers} WHERE issue_id > {last_copy} AND i % 101 = 0;

INSERT INTO issue_subscriptions (issue_id, account_id, is_subscribed, created)
SELECT i, {user}, 1, {time} FROM {numbers};

INSERT INTO events (id, name, ordinal, subject)
SELECT i, 'issue.text_changed', 0, 'issue.' || i FROM {numbers} WHERE {is_searchable};

INSERT INTO activities (id, kind, actor_id, repository_id, created, ref_name, details)
SELECT i, kind, {user}, {repository}, {time}, '' || (i + 1), details
FROM activities CROSS JOIN {numbers} WHERE id > {last_copy} AND kind || '' = 'create_issue';

UPDATE counters SET value = {last} + 10 WHERE name = 'issue'
