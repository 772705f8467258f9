//! The node kinds and library calls that matter in each language.

use scan_syntax::Language;

type Names = &'static [&'static str];

/// The table of one language.
pub(crate) struct Grammar {
    pub(crate) functions: Names,
    /// Types, and other items that have members.
    pub(crate) types: Names,
    /// Nodes that give a value a name: the kind, the name's field and the value's field.
    pub(crate) bindings: &'static [[&'static str; 3]],
    /// Nodes that add one to the complexity. A switch counts once.
    pub(crate) branches: Names,
    pub(crate) loops: Names,
    /// The endings of callees that query a database.
    pub(crate) queries: Names,
    /// The endings of callees that send an HTTP request.
    pub(crate) requests: Names,
    /// The endings of callees that compile a regular expression.
    pub(crate) regexes: Names,
}

/// Returns the language of a file, if the quality rules cover it.
pub(crate) fn language(path: &str) -> Option<Language> {
    Language::of_path(path).filter(|it| !of(*it).functions.is_empty())
}

/// Returns the table of a language.
#[rustfmt::skip]
pub(crate) fn of(language: Language) -> &'static Grammar {
    match language {
        Language::Python => &Grammar {
            functions: &["function_definition"],
            types: &["class_definition"],
            bindings: &[["assignment", "left", "right"]],
            branches: &["if_statement", "elif_clause", "for_statement", "while_statement", "except_clause",
                "conditional_expression", "for_in_clause", "if_clause", "match_statement", "and", "or"],
            loops: &["for_statement", "while_statement"],
            queries: &["cursor.execute", "cur.execute", "conn.execute", "db.execute", "session.execute",
                "objects.get", "objects.filter"],
            requests: &["requests.get", "requests.post", "httpx.get", "httpx.post", "urlopen"],
            regexes: &["re.compile"],
        },
        Language::JavaScript | Language::TypeScript => &Grammar {
            functions: &["function_declaration", "function_expression", "arrow_function", "method_definition",
                "generator_function", "generator_function_declaration", "function_signature", "method_signature",
                "abstract_method_signature"],
            types: &["class", "class_declaration", "abstract_class_declaration", "interface_declaration",
                "type_alias_declaration", "enum_declaration"],
            bindings: &[["variable_declarator", "name", "value"], ["assignment_expression", "left", "right"],
                ["pair", "key", "value"], ["field_definition", "property", "value"],
                ["public_field_definition", "name", "value"], ["property_signature", "name", "value"]],
            branches: &["if_statement", "for_statement", "for_in_statement", "while_statement", "do_statement",
                "catch_clause", "ternary_expression", "switch_statement", "&&", "||"],
            loops: &["for_statement", "for_in_statement", "while_statement", "do_statement"],
            queries: &["db.query", "pool.query", "client.query", "findOne", "findById", "findByPk", "findUnique"],
            requests: &["fetch", "axios.get", "axios.post"],
            regexes: &["RegExp"],
        },
        Language::Go => &Grammar {
            functions: &["function_declaration", "method_declaration", "func_literal", "method_elem"],
            types: &["type_spec", "type_alias"],
            bindings: &[["var_spec", "name", "value"], ["const_spec", "name", "value"]],
            branches: &["if_statement", "for_statement", "expression_switch_statement", "type_switch_statement",
                "select_statement", "&&", "||"],
            loops: &["for_statement"],
            queries: &["QueryRow", "QueryRowContext", "QueryContext", "db.Query", "tx.Query", "db.Exec"],
            requests: &["http.Get", "http.Post"],
            regexes: &["regexp.Compile", "regexp.MustCompile", "regexp.MatchString"],
        },
        Language::Rust => &Grammar {
            functions: &["function_item", "function_signature_item"],
            types: &["struct_item", "enum_item", "union_item", "trait_item", "type_item", "mod_item", "impl_item"],
            bindings: &[["const_item", "name", "value"], ["static_item", "name", "value"]],
            branches: &["if_expression", "for_expression", "while_expression", "match_expression", "&&", "||"],
            loops: &["for_expression", "while_expression", "loop_expression"],
            queries: &["fetch_one", "fetch_all", "fetch_optional", "query_row", "query_one"],
            requests: &["reqwest::get", "blocking::get", "ureq::get"],
            regexes: &["Regex::new"],
        },
        // Only the security rules read these.
        Language::CSharp | Language::Php => &Grammar {
            functions: &[], types: &[], bindings: &[], branches: &[], loops: &[], queries: &[], requests: &[],
            regexes: &[],
        },
        Language::Java => &Grammar {
            functions: &["method_declaration", "constructor_declaration"],
            types: &["class_declaration", "interface_declaration", "enum_declaration", "record_declaration",
                "annotation_type_declaration"],
            bindings: &[],
            branches: &["if_statement", "for_statement", "enhanced_for_statement", "while_statement",
                "do_statement", "catch_clause", "ternary_expression", "switch_expression", "&&", "||"],
            loops: &["for_statement", "enhanced_for_statement", "while_statement", "do_statement"],
            queries: &["executeQuery", "queryForObject", "queryForList", "findById"],
            requests: &["getForObject", "getForEntity", "postForObject", "httpClient.send"],
            regexes: &["Pattern.compile", "Pattern.matches"],
        },
    }
}
