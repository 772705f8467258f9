//! The errors of queries.

use crate::limits::{MAX_NESTING, MAX_QUERY_BYTES, MAX_TERMS};

/// The reason why a query is invalid. Its message says how to correct it.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum QueryError {
    /// It has no term.
    #[error("the query is empty: enter a word, a \"phrase\" or a /regular expression/")]
    Empty,
    /// It is too long, or has too many terms.
    #[error("a query may have at most {MAX_QUERY_BYTES} bytes and {MAX_TERMS} terms")]
    TooLong,
    /// It is nested too deeply.
    #[error("parentheses and NOT may be nested at most {MAX_NESTING} deep")]
    TooDeep,
    /// A phrase does not end.
    #[error("a quotation mark is not closed: write \\\" inside a phrase to search for one")]
    UnclosedQuote,
    /// A group does not end.
    #[error("a parenthesis is not closed: put the text in quotation marks to search for one")]
    UnclosedGroup,
    /// An operator or a qualifier lacks its operand.
    #[error("`{0}` lacks a term or a value: put it in quotation marks to search for it")]
    MissingOperand(String),
    /// A qualifier has a value that it does not know.
    #[error("`{qualifier}:` takes {expected}")]
    InvalidValue {
        /// The qualifier.
        qualifier: String,
        /// The values that it takes.
        expected: &'static str,
    },
    /// A regular expression is malformed.
    #[error("invalid regular expression: {0}; put the text in quotation marks to search for it")]
    InvalidRegex(String),
    /// A regular expression could take too long.
    #[error("the regular expression is too complex: use smaller counts in its repetitions")]
    ComplexRegex,
    /// A pattern has a line break.
    #[error("a match cannot span lines: search for each line as a term of its own")]
    LineBreak,
    /// A search for symbols does not name exactly one.
    #[error("enter one name, such as `parse` or `Parser.parse`")]
    NotOneName,
}
