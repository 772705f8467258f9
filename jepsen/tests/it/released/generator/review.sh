# shellcheck shell=bash
# Pull requests, protection rules and findings.

add_advisories() {
    AS='admin' api POST /admin/advisories '{"id": "TEST-1", "modified": "2020-01-01T00:00:00Z", "summary": "A sample flaw",
        "database_specific": {"severity": "HIGH"},
        "affected": [{"package": {"ecosystem": "PyPI", "name": "vulnerable"}, "versions": ["1.0"],
        "ranges": [{"type": "ECOSYSTEM", "events": [{"introduced": "0"}, {"fixed": "1.1"}]}]}]}'
    AS='admin' api PATCH /admin/advisories '{"osv": false}'
    api PATCH "$APP/security/settings" '{"push_protection": "block", "denied_licenses": ["AGPL-3.0-only"]}'
    record "$APP/security/settings"
    AS='admin' record /admin/advisories
}

# open_pull BRANCH NUMBER: opens a pull request and approves it.
open_pull() {
    git -C app checkout -q -b "$1" main
    printf 'def %s(text):\n    return eval(text)\n' "$1" | commit "$1.py"
    push "$1"
    api POST "$APP/pulls" '{"title": "Add '"$1"'", "head": "'"$1"'", "base": "main"}'
    api POST "$APP/pulls/$2/requested_reviewers" '{"reviewers": ["reviewer"]}'
    local review
    review=$(AS=reviewer create "$APP/pulls/$2/reviews" '{"event": "APPROVED", "body": "Fine",
        "comments": [{"path": "'"$1"'.py", "new_position": 2, "body": "Is the text trusted?"}]}')
    eventually holds "$APP/pulls/$2/ai-review" '.status | IN("completed", "partial")'
    record "$APP/pulls/$2"{,/files,/commits,"/reviews/$review"{,/comments}} "$APP/issues/$2/timeline"
    record_part "$APP/pulls/$2/ai-review" '{status}'
    record_page "/acme/app/pulls/$2/files" 'Is the text trusted?'
}

# Pull request 3 is merged. Number 4 has auto-merge, which waits for the status "external".
add_pulls() {
    api POST "$APP/branch_protections" '{"rule_name": "main", "required_approvals": 1,
        "enable_status_check": true, "status_check_contexts": ["external"]}'
    api POST "$APP/tag_protections" '{"name_pattern": "v*", "whitelist_usernames": ["owner"]}'
    open_pull merged 3
    api POST "$APP/statuses/merged" '{"context": "external", "state": "success"}'
    api POST "$APP/pulls/3/merge" '{"do": "squash"}'
    open_pull waiting 4
    api PUT "$APP/pulls/4/viewed_files" '{"path": "waiting.py", "viewed": true}'
    request "/api/v1$APP/commits/$(git -C app rev-parse HEAD)/coverage" \
        --data-binary $'SF:waiting.py\nDA:1,1\nDA:2,1\nend_of_record\n'
    api POST "$APP/pulls/4/merge" '{"do": "merge", "merge_when_checks_succeed": true}'
    record "$APP"/{branch_protections,tag_protections,statuses/merged,pulls/4/viewed_files}
}

add_findings() {
    local findings=$APP/security/findings sarif id
    sarif=$(jq -n '{version: "2.1.0", runs: [{tool: {driver: {name: "lint"}}, results: [(1, 2) | {
        ruleId: "rule-\(.)", level: "warning", message: {text: "Problem \(.)"},
        locations: [{physicalLocation: {artifactLocation: {uri: "app.py"}, region: {startLine: .}}}]}]}]}' |
        gzip | base64 -w 0)
    api POST "$APP/code-scanning/sarifs" "$(api GET "$APP/branches/main" |
        jq --arg sarif "$sarif" '{commit_sha: .commit.id, ref: "refs/heads/main", $sarif}')"
    eventually holds "$findings?source=sarif:lint" 'length == 2'
    id=$(api GET "$findings?source=sarif:lint" | jq '.[0].id')
    api PATCH "$findings/$id" '{"false_positive": true, "dismissed_comment": "A constant"}'
    record "$findings/$id" "$findings?source=sarif:lint&state=open"
    # Later releases scan again, and may word their own findings differently.
    record_part "$findings?source=dependencies&severity=high" 'map({id, state, cve_id, created_at})'
    api GET "$APP/insights"
}

# The server counts a command only while it has a model. It refuses this one, so the model is not called.
add_review_command() {
    AS=reader api POST "$SERVICE/issues/1/comments" '{"body": "/ask Why?"}'
    eventually holds "$SERVICE/issues/1/comments" 'any(.body | contains("response to"))'
}
