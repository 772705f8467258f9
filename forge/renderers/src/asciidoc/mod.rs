//! AsciiDoc to HTML, with the attributes that GitHub sets.

mod adapt;
mod headings;

use asciidoc_html5::{Options, SafeMode, convert_with};

pub(crate) fn convert(source: &str) -> String {
    // In secure mode no file or address is read, and an include becomes a link.
    let options = Options::new()
        .safe_mode(SafeMode::Secure)
        .attribute("env", "github")
        .set("env-github")
        .set_default("showtitle")
        .attribute_default("idprefix", "")
        .attribute_default("idseparator", "-")
        .attribute_default("outfilesuffix", ".adoc")
        .attribute_default("relfilesuffix", ".adoc")
        .unset("icons")
        .unset("sectanchors")
        .unset("sectlinks")
        .unset("source-highlighter");
    // Asciidoctor Diagram's own style would lose the language.
    let source = headings::to_one_line(source)
        .replace("\n[mermaid]\n", "\n[source,mermaid]\n")
        .replace("\n[mermaid,", "\n[source,mermaid,");
    let has_formulas = source.contains("stem:") || source.contains("latexmath:");
    adapt::adapt(&convert_with(&source, &options), has_formulas)
}
