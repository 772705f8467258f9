//! GitHub's REST routes of Actions, checks, deployments and code scanning.
