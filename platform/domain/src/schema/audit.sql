CREATE TABLE audit_events (
    id BIGINT NOT NULL PRIMARY KEY,
    created BIGINT NOT NULL,
    action TEXT NOT NULL,
    actor_id BIGINT,
    actor_name TEXT NOT NULL,
    sudo_by TEXT NOT NULL,
    address TEXT NOT NULL,
    owner_id BIGINT,
    repository_id BIGINT,
    target TEXT NOT NULL,
    details TEXT NOT NULL
);
CREATE INDEX audit_events_created ON audit_events (created, id);
CREATE INDEX audit_events_action ON audit_events (action, created, id);
CREATE INDEX audit_events_actor ON audit_events (actor_id, created, id);
CREATE INDEX audit_events_owner ON audit_events (owner_id, created, id);
CREATE INDEX audit_events_repository ON audit_events (repository_id, created, id)
