//! Rendering of file content: Markdown, syntax highlighting and text decoding.
