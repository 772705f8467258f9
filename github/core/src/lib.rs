//! The conventions of GitHub's APIs: routing, errors, paging, media types and node ids.
