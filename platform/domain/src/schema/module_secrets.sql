CREATE TABLE module_secrets (
    kind TEXT NOT NULL,
    holder BIGINT NOT NULL,
    encrypted TEXT NOT NULL,
    PRIMARY KEY (kind, holder)
)
