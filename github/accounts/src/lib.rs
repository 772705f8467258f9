//! GitHub's REST routes of users, organisations, teams and webhooks.
