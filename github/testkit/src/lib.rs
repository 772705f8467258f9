//! A forge and a client for the tests of GitHub's APIs.
