//! Response bodies that several modules return, as in Gitea's API description.

pub(crate) mod branch;
pub(crate) mod commit;
pub(crate) mod contents;
pub(crate) mod file_commit;
pub(crate) mod verification;
