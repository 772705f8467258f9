//! Parses source files with tree-sitter.
//!
//! The trees of a [`Source`] are at most [`MAX_DEPTH`] deep, so recursion over them is safe.

use std::ops::{ControlFlow, RangeInclusive};

use scan_core::{MAX_SOURCE_BYTES, SkipReason, Skipped, TextFile};
pub use tree_sitter::Node;
use tree_sitter::{ParseOptions, ParseState, Parser, Tree};

/// The greatest depth of a syntax tree.
pub const MAX_DEPTH: usize = 400;

/// The most progress reports of one parse. The parser makes one per hundred operations.
const MAX_PARSE_STEPS: u32 = 30_000;

/// A programming language.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Language {
    /// Python.
    Python,
    /// JavaScript, with JSX.
    JavaScript,
    /// TypeScript, with or without JSX.
    TypeScript,
    /// Go.
    Go,
    /// Rust.
    Rust,
    /// Java.
    Java,
    /// C#.
    CSharp,
    /// PHP, with the HTML around it.
    Php,
}

impl Language {
    /// Returns the language of a file by its extension, in any case.
    pub fn of_path(path: &str) -> Option<Self> {
        Some(
            match path.rsplit_once('.')?.1.to_ascii_lowercase().as_str() {
                "py" | "pyi" | "pyw" => Self::Python,
                "js" | "jsx" | "mjs" | "cjs" => Self::JavaScript,
                "ts" | "tsx" | "mts" | "cts" => Self::TypeScript,
                "go" => Self::Go,
                "rs" => Self::Rust,
                "java" => Self::Java,
                "cs" => Self::CSharp,
                "php" | "phtml" => Self::Php,
                _ => return None,
            },
        )
    }

    /// Returns the prefix of its rules. TypeScript shares JavaScript's.
    pub fn rule_prefix(self) -> &'static str {
        match self {
            Self::Python => "python",
            Self::JavaScript | Self::TypeScript => "javascript",
            Self::Go => "go",
            Self::Rust => "rust",
            Self::Java => "java",
            Self::CSharp => "csharp",
            Self::Php => "php",
        }
    }

    fn grammar(self, path: &str) -> tree_sitter::Language {
        match self {
            Self::Python => tree_sitter_python::LANGUAGE,
            Self::JavaScript => tree_sitter_javascript::LANGUAGE,
            Self::TypeScript if path.ends_with(['x', 'X']) => tree_sitter_typescript::LANGUAGE_TSX,
            Self::TypeScript => tree_sitter_typescript::LANGUAGE_TYPESCRIPT,
            Self::Go => tree_sitter_go::LANGUAGE,
            Self::Rust => tree_sitter_rust::LANGUAGE,
            Self::Java => tree_sitter_java::LANGUAGE,
            Self::CSharp => tree_sitter_c_sharp::LANGUAGE,
            Self::Php => tree_sitter_php::LANGUAGE_PHP,
        }
        .into()
    }
}

/// A parsed file.
#[derive(Debug)]
pub struct Source<'a> {
    /// The file.
    pub file: &'a TextFile,
    /// Its language.
    pub language: Language,
    tree: Tree,
}

impl<'a> Source<'a> {
    /// Parses a file, unless it is huge, minified, generated or unparsable. Grammars lag behind their
    /// languages, so errors are tolerated while they cover at most a tenth of the file.
    pub fn parse(file: &'a TextFile, language: Language) -> Result<Self, Skipped> {
        if file.text().len() as u64 <= MAX_SOURCE_BYTES {
            file.require_handwritten()?;
        }
        Self::parse_any(file, language)
    }

    /// Parses a file even if it looks minified or generated.
    pub fn parse_any(file: &'a TextFile, language: Language) -> Result<Self, Skipped> {
        let (bytes, skip) = (file.text().as_bytes(), |reason| {
            Skipped::new(&file.path, reason)
        });
        let tree = parse_tree(&file.path, bytes, language)?;
        let (mut first_error, mut error_bytes, mut error_end) = (None, 0, 0);
        for (node, depth) in walk(tree.root_node()) {
            if depth > MAX_DEPTH {
                return Err(skip(SkipReason::TooLarge).because("nested too deeply"));
            }
            if node.is_error() && node.start_byte() >= error_end {
                first_error.get_or_insert(line(node));
                error_bytes += node.byte_range().len();
                error_end = node.end_byte();
            }
        }
        match first_error.filter(|_| error_bytes * 10 > bytes.len()) {
            Some(line) => Err(skip(SkipReason::Unparsable).because(format!("line {line}"))),
            None => Ok(Self {
                file,
                language,
                tree,
            }),
        }
    }

    /// Returns the root of the tree.
    pub fn root(&self) -> Node<'_> {
        self.tree.root_node()
    }

    /// Returns a node's text.
    pub fn text(&self, node: Node<'_>) -> &'a str {
        self.file.text().get(node.byte_range()).unwrap_or_default()
    }

    /// Returns the text of a node's field, or nothing if it has none.
    pub fn field_text(&self, node: Node<'_>, field: &str) -> &'a str {
        node.child_by_field_name(field)
            .map_or("", |child| self.text(child))
    }
}

/// Parses a text, whatever errors it has, and passes the root of its tree to `read`. Returns `None` if
/// the text or the work exceeds a limit. The tree may be deeper than [`MAX_DEPTH`].
pub fn read_tree<T>(
    path: &str,
    text: &str,
    language: Language,
    read: impl FnOnce(Node<'_>) -> T,
) -> Option<T> {
    let tree = parse_tree(path, text.as_bytes(), language).ok()?;
    Some(read(tree.root_node()))
}

fn parse_tree(path: &str, bytes: &[u8], language: Language) -> Result<Tree, Skipped> {
    let skip = |reason| Skipped::new(path, reason);
    if bytes.len() as u64 > MAX_SOURCE_BYTES {
        return Err(skip(SkipReason::TooLarge));
    }
    let (mut parser, mut steps) = (Parser::new(), 0);
    let loaded = parser.set_language(&language.grammar(path));
    loaded.map_err(|error| skip(SkipReason::Unparsable).because(error))?;
    let mut count = |_: &ParseState| {
        steps += 1;
        match steps > MAX_PARSE_STEPS {
            true => ControlFlow::Break(()),
            false => ControlFlow::Continue(()),
        }
    };
    let options = ParseOptions::new().progress_callback(&mut count);
    let mut read = |offset: usize, _| bytes.get(offset..).unwrap_or_default();
    let tree = parser.parse_with_options(&mut read, None, Some(options));
    tree.ok_or_else(|| skip(SkipReason::TooLarge))
}

/// Returns a node's first line, from 1.
pub fn line(node: Node<'_>) -> u32 {
    node.start_position().row as u32 + 1
}

/// Returns a node's lines, from 1.
pub fn lines(node: Node<'_>) -> RangeInclusive<u32> {
    line(node)..=node.end_position().row as u32 + 1
}

/// Returns a node's named children.
pub fn children(node: Node<'_>) -> Vec<Node<'_>> {
    node.named_children(&mut node.walk()).collect()
}

/// Returns a node and all nodes below it in source order, each with its depth below the first.
pub fn walk(root: Node<'_>) -> impl Iterator<Item = (Node<'_>, usize)> {
    let (mut cursor, mut depth) = (root.walk(), Some(0));
    std::iter::from_fn(move || {
        let mut level = depth?;
        let item = (cursor.node(), level);
        depth = if cursor.goto_first_child() {
            Some(level + 1)
        } else {
            loop {
                if level == 0 {
                    break None;
                } else if cursor.goto_next_sibling() {
                    break Some(level);
                }
                cursor.goto_parent();
                level -= 1;
            }
        };
        Some(item)
    })
}
