//! Runs the test data of actions/languageservices.

mod expressions;
