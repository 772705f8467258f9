//! GitHub's REST routes of issues, pull requests and reviews.
