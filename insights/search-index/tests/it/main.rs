//! Tests of the query language and the index.

#![expect(clippy::unwrap_used, reason = "a test fails at the first error")]

mod equivalence;
mod filtering;
mod queries;
mod ranking;
mod storage;

use std::hash::{DefaultHasher, Hash, Hasher};

use search_index::{
    BlobKey, Content, FileChange, FileHit, FileKind, Hits, Index, Mode, NewFile, Query,
    RepositoryState, Request, Source, Symbol,
};
use tempfile::TempDir;

/// An index whose repositories are `acme/r1`, `acme/r2` and so on.
struct Fixture {
    index: Index,
    sources: Vec<Source>,
    directory: TempDir,
}

fn key(text: &str) -> BlobKey {
    let mut hasher = DefaultHasher::new();
    text.hash(&mut hasher);
    BlobKey {
        object: hasher.finish().to_be_bytes().to_vec(),
        variant: String::new(),
    }
}

/// Takes each line `def NAME` or `def CONTAINER.NAME` as a definition, and NUL first as binary.
fn content(text: &str) -> Option<Content> {
    let symbols = (1..).zip(text.lines()).filter_map(|(line, text)| {
        let mut names = text.strip_prefix("def ")?.rsplit('.').map(str::to_owned);
        Some(Symbol {
            name: names.next()?,
            kind: "function".to_owned(),
            container: names.next(),
            line,
        })
    });
    (!text.starts_with('\0')).then(|| Content {
        text: text.to_owned(),
        symbols: symbols.collect(),
        is_generated: false,
    })
}

fn state(id: i64) -> RepositoryState {
    RepositoryState {
        id,
        commit: id.to_be_bytes().to_vec(),
        is_exportable: true,
        ..RepositoryState::default()
    }
}

fn paths(hits: &Hits<FileHit>) -> String {
    Vec::from_iter(hits.items.iter().map(|hit| hit.file.path.as_str())).join(" ")
}

impl Fixture {
    fn new(files: &[(&str, &str)]) -> Self {
        let directory = TempDir::new().unwrap();
        let mut fixture = Self {
            index: Index::open(&directory.path().join("index")).unwrap(),
            sources: Vec::new(),
            directory,
        };
        fixture.add_source(1);
        fixture.put(1, files);
        fixture
    }

    fn add_source(&mut self, id: i64) {
        self.sources.push(Source {
            id,
            name: format!("acme/r{id}"),
            ..Source::default()
        });
    }

    /// Writes files. The text `-` removes one.
    fn put(&self, id: i64, files: &[(impl AsRef<str>, impl AsRef<str>)]) {
        let (mut contents, mut changes) = (Vec::new(), Vec::new());
        for (path, text) in files {
            let (path, text) = (path.as_ref().to_owned(), text.as_ref());
            contents.push((key(text), content(text)));
            let file = (text != "-").then(|| NewFile {
                blob: key(text),
                language: path.ends_with(".py").then(|| "Python".to_owned()),
                kind: FileKind {
                    is_not_code: path.ends_with(".md"),
                    is_test: path.starts_with("tests/"),
                    is_vendored: path.starts_with("vendor/"),
                    is_generated: path.starts_with("gen/"),
                },
            });
            changes.push(FileChange { path, file });
        }
        let written = self.index.write(|writer| {
            writer.add_contents(&contents)?;
            writer.update_repository(&state(id), &changes)
        });
        written.unwrap();
    }

    fn request<'a>(&'a self, query: &'a Query) -> Request<'a> {
        Request {
            query,
            sources: &self.sources,
            cursor: 0,
            offset: 0,
            limit: 100_000,
            max_lines: 100_000,
            context_lines: 0,
            should_stop: &|| false,
        }
    }

    fn search_with(&self, text: &str, change: impl FnOnce(&mut Request<'_>)) -> Hits<FileHit> {
        let query = Query::parse(text, Mode::Code).expect(text);
        let mut request = self.request(&query);
        change(&mut request);
        self.index.search_files(request).expect(text)
    }

    fn search(&self, text: &str) -> Hits<FileHit> {
        self.search_with(text, |_| {})
    }

    /// Checks the paths that each query finds, in order.
    fn check(&self, table: &[(&str, &str)]) {
        for (query, expected) in table {
            assert_eq!(paths(&self.search(query)), *expected, "{query}");
        }
    }

    fn compact(&self) {
        while self.index.compact().unwrap() {}
    }
}
