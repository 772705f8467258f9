use git_id::HashKind;

use super::headers::{check_headers, check_ident, take_id, take_line, take_prefix};
use super::{FsckProblem, Problems};

/// Checks a commit, line by line in the order git demands. Returns the problem that ends parsing.
pub(super) fn check_commit(
    data: &[u8],
    hash: HashKind,
    problems: &mut Problems,
) -> Result<(), FsckProblem> {
    problems.add_error(check_headers(data));
    let mut rest = data;
    if !take_prefix(&mut rest, b"tree ") {
        return Err(FsckProblem::MissingTree);
    }
    take_id(&mut rest, hash).ok_or(FsckProblem::BadTreeSha1)?;
    while take_prefix(&mut rest, b"parent ") {
        take_id(&mut rest, hash).ok_or(FsckProblem::BadParentSha1)?;
    }
    let mut authors = 0;
    while take_prefix(&mut rest, b"author ") {
        let line = take_line(&mut rest).ok_or(FsckProblem::UnterminatedHeader)?;
        problems.add_error(check_ident(line));
        authors += 1;
    }
    problems.add_if(authors == 0, FsckProblem::MissingAuthor);
    problems.add_if(authors > 1, FsckProblem::MultipleAuthors);
    if take_prefix(&mut rest, b"committer ") {
        let line = take_line(&mut rest).ok_or(FsckProblem::UnterminatedHeader)?;
        problems.add_error(check_ident(line));
    } else {
        problems.add(FsckProblem::MissingCommitter);
    }
    problems.add_if(data.contains(&0), FsckProblem::NulInCommit);
    Ok(())
}
