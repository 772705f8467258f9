//! The declarations of each language.

mod csharp;
mod go;
mod java;
mod javascript;
mod php;
mod python;
mod rust;

use scan_syntax::Language;

use crate::walker::Visit;

/// Returns the function that handles the nodes of a language.
pub(crate) fn visitor(language: Language) -> Visit {
    match language {
        Language::CSharp => csharp::visit,
        Language::Go => go::visit,
        Language::Java => java::visit,
        Language::JavaScript | Language::TypeScript => javascript::visit,
        Language::Php => php::visit,
        Language::Python => python::visit,
        Language::Rust => rust::visit,
    }
}
