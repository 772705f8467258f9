INSERT INTO users (id, name, name_key, email, email_key, full_name, password, is_admin, is_active, created, updated)
SELECT i, 'user' || i, 'user' || i, i || '@example.org', i || '@example.org', '', '', 0, 1, created, updated
FROM users CROSS JOIN {numbers} WHERE name_key = 'member'
