//! GitHub's REST routes of repositories, their git data, branches and releases.
