CREATE TABLE ci_action_sources (
    name TEXT NOT NULL PRIMARY KEY,
    state TEXT NOT NULL,
    updated BIGINT NOT NULL
)
