# shellcheck shell=bash
# Branch and tag rules of works/service and its organisation, pull requests under them, and pull requests of forks.

add_branch_rules() {
    local branch
    for branch in release/{open,frozen} listed signed shared; do
        api POST "$SERVICE/branches" '{"new_branch_name": "'"$branch"'"}'
    done
    local rules=$SERVICE/branch_protections
    api POST "$rules" '{"rule_name": "release/open", "enable_push": true, "protected_file_patterns": "locked/**"}'
    api POST "$rules" '{"rule_name": "release/*", "unprotected_file_patterns": "*.md"}'
    api POST "$rules" '{"rule_name": "listed", "enable_push": true, "enable_push_whitelist": true,
        "push_whitelist_teams": ["engineering"], "enable_deletion": true}'
    api POST "$rules" '{"rule_name": "signed", "enable_push": true, "require_signed_commits": true,
        "require_linear_history": true}'
    api POST "$rules" '{"rule_name": "shared", "enable_push": true}'
    api POST "$rules" '{"rule_name": "main", "enable_status_check": true, "status_check_contexts": ["lint"],
        "status_check_job_names": true, "enable_bypass_allowlist": true, "bypass_allowlist_usernames": ["manager"]}'
    api POST /orgs/works/branch_protections '{"rule_name": "shared", "excluded_repositories": ["oth*"]}'
    api POST /orgs/works/branch_protections '{"rule_name": "~DEFAULT_BRANCH", "repositories": ["service"],
        "required_approvals": 1, "require_last_push_approval": true}'
    api POST /orgs/works/tag_protections '{"name_pattern": "stable-*", "whitelist_usernames": ["writer"]}'
    record "$rules" "$SERVICE/inherited_protections" /orgs/works/{branch,tag}_protections
    record_file /api/v1/signing-key.gpg

    probe_api 201 POST /repos/works/other/branches '{"new_branch_name": "shared"}'
    AS=manager probe_commit 403 "$SERVICE" listed new.txt
    AS=manager probe_api 403 POST "$SERVICE/tags" '{"tag_name": "stable-1"}'
    local -x AS=writer
    probe_api 200 POST "$SERVICE/tags" '{"tag_name": "stable-1"}'
    probe_api 204 DELETE "$SERVICE/branches/listed"
    probe_api 403 DELETE "$SERVICE/branches/signed"
    probe_commit 201 "$SERVICE" signed new.txt
    probe_commit 201 "$SERVICE" release/open new.txt
    probe_commit 403 "$SERVICE" release/open locked/new.txt
    probe_commit 201 "$SERVICE" release/frozen new.md
    probe_commit 403 "$SERVICE" release/frozen new.txt
    probe_commit 403 "$SERVICE" shared new.txt
}

# Pull request 1 has its required check run, but only its last pusher has approved it.
add_checked_pull() {
    local pull=$SERVICE/pulls/1 head run
    AS=writer propose "$SERVICE" change first.txt
    head=$(AS=manager add_file "$SERVICE" change second.txt Second | jq -r .commit.sha)
    eventually holds "$pull" '.head.sha == "'"$head"'"'
    AS=manager api POST "$pull/reviews" '{"event": "APPROVED"}'
    github POST "$pull/comments" '{"body": "On the whole file", "path": "first.txt", "subject_type": "file",
        "commit_id": "'"$head"'"}'
    run=$(github POST "$SERVICE/check-runs" '{"name": "lint", "head_sha": "'"$head"'", "conclusion": "success",
        "output": {"title": "One note", "summary": "Fine", "annotations": [{"path": "first.txt", "start_line": 1,
        "end_line": 1, "annotation_level": "notice", "message": "A note"}]}}' | jq -e .id)
    record_github "$pull/comments" "$SERVICE/check-runs/$run"{,/annotations}
    AS=manager probe_api 405 POST "$pull/merge" '{"do": "merge", "force_merge": true}'
    probe_api 200 POST "$pull/reviews" '{"event": "APPROVED"}'
    AS=writer probe_api 200 GET "$pull/merge/requirements" '' '{"ready": true}'
}

# A maintainer pushes to a fork's pull request, which stops when its base becomes more visible than the fork.
add_stopped_pull() {
    local base=/repos/works/library fork=/repos/reader/library head
    add_project library
    api PUT $base/collaborators/reader '{"permission": "read"}'
    AS=reader api POST $base/forks '{}'
    AS=reader api PUT $fork/collaborators/owner '{"permission": "read"}'
    AS=reader add_file $fork main fork.txt Fork
    AS=reader api POST $base/pulls '{"title": "From a fork", "head": "reader:main", "base": "main",
        "allow_maintainer_edit": true}'
    git clone -q "$(remote reader/library)"
    git -C library commit -q --allow-empty -m 'By a maintainer'
    git -C library push -q
    head=$(git -C library rev-parse HEAD)
    eventually holds $base/pulls/1 '.head.sha == "'"$head"'"'
    api PATCH $base '{"private": false}'
    AS=reader add_file $fork main private.txt Private
    eventually holds $base/pulls/1 '.head_error | length > 0'
    record_part $base/pulls/1 '{head: {sha: .head.sha}}'
    AS=reader probe_api 200 POST $base/pulls/1/resume
    probe_until $base/pulls/1 '{"changed_files": 2}'
}
