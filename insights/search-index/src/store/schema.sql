-- Any change needs a new FORMAT.
CREATE TABLE marks (name TEXT PRIMARY KEY, value INTEGER NOT NULL) WITHOUT ROWID;

CREATE TABLE indexed_repositories (
    id INTEGER PRIMARY KEY,
    stamp TEXT NOT NULL,
    commit_id BLOB NOT NULL,
    tree_id BLOB NOT NULL,
    is_truncated INTEGER NOT NULL,
    is_exportable INTEGER NOT NULL,
    unsearched INTEGER NOT NULL
);
CREATE INDEX indexed_repositories_commit ON indexed_repositories (commit_id);

CREATE TABLE contents (
    id INTEGER PRIMARY KEY,
    object BLOB NOT NULL,
    variant TEXT NOT NULL,
    flags INTEGER NOT NULL,
    block_count INTEGER NOT NULL
);
CREATE UNIQUE INDEX contents_object ON contents (object, variant);

-- The contents that may belong to no file.
CREATE TABLE unreferenced (content INTEGER PRIMARY KEY);

-- The id is the content's id, followed by BLOCK_BITS bits of position.
CREATE TABLE content_blocks (
    id INTEGER PRIMARY KEY,
    first_line INTEGER NOT NULL,
    size INTEGER NOT NULL,
    data BLOB NOT NULL
);
CREATE VIRTUAL TABLE block_grams USING fts5 (
    text, content = '', contentless_delete = 1, detail = none, tokenize = 'ascii'
);
INSERT INTO block_grams (block_grams, rank) VALUES ('hashsize', 16777216);

-- The id is the content's id, followed by SYMBOL_BITS bits of position.
CREATE TABLE symbols (
    id INTEGER PRIMARY KEY,
    name TEXT NOT NULL COLLATE NOCASE,
    kind TEXT NOT NULL,
    container TEXT,
    line INTEGER NOT NULL
);
CREATE INDEX symbols_name ON symbols (name);

CREATE TABLE files (
    id INTEGER PRIMARY KEY,
    repository INTEGER NOT NULL,
    tier INTEGER NOT NULL,
    path TEXT NOT NULL,
    name TEXT NOT NULL COLLATE NOCASE,
    language TEXT,
    flags INTEGER NOT NULL,
    content INTEGER NOT NULL,
    block_count INTEGER NOT NULL
);
CREATE INDEX files_ranked ON files (repository, tier, path, content, language, flags);
CREATE INDEX files_content ON files (content);
CREATE INDEX files_name ON files (name);
CREATE VIRTUAL TABLE path_grams USING fts5 (
    text, content = '', contentless_delete = 1, detail = none, tokenize = 'ascii'
);
