CREATE TABLE repository_topics (
    repository_id BIGINT NOT NULL,
    topic TEXT NOT NULL,
    created BIGINT NOT NULL,
    PRIMARY KEY (repository_id, topic)
);
CREATE INDEX repository_topics_topic ON repository_topics (topic, repository_id);
CREATE TABLE repository_licenses (
    repository_id BIGINT NOT NULL,
    license TEXT NOT NULL,
    PRIMARY KEY (repository_id, license)
);
CREATE INDEX repositories_templates ON repositories (is_template, name_key, id)
