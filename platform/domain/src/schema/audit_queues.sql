CREATE TABLE audit_queues (
    id BIGINT NOT NULL PRIMARY KEY,
    owner_id BIGINT NOT NULL,
    CONSTRAINT audit_queues_owner UNIQUE (owner_id)
);
ALTER TABLE audit_events ADD COLUMN site_queue BIGINT;
ALTER TABLE audit_events ADD COLUMN owner_queue BIGINT;
CREATE INDEX audit_events_site_queue ON audit_events (site_queue, created, id) WHERE site_queue IS NOT NULL;
CREATE INDEX audit_events_owner_queue ON audit_events (owner_queue, created, id) WHERE owner_queue IS NOT NULL
