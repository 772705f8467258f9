# shellcheck shell=bash
# Data that only GitHub's APIs write.

graphql_body() { jq -n --arg query "$1" '{$query}'; }
# mutate NAME INPUT
mutate() {
    request /api/graphql --json "$(graphql_body "mutation { $1(input: {$2}) { clientMutationId } }")" |
        jq 'if .errors then error(.errors | tojson) else . end'
}

add_issue_relations() {
    local other=/repos/works/other parent child comment
    github POST $other/milestones '{"title": "Numbered"}'
    parent=$(github POST $other/issues '{"title": "Parent", "milestone": 1}' | jq .node_id)
    child=$(github POST $other/issues '{"title": "Child"}' | jq .node_id)
    comment=$(AS=support github POST $other/issues/1/comments '{"body": "Unrelated"}' | jq .node_id)
    mutate minimizeComment "subjectId: $comment, classifier: OFF_TOPIC"
    mutate addSubIssue "issueId: $parent, subIssueId: $child"
    mutate transferIssue "issueId: $child, repositoryId: $(github GET "$SERVICE" | jq .node_id)"
    record_github $other/{milestones/1,issues/1}
    record_page /works/other/issues/2 Child
    probe 200 POST /api/graphql "$(graphql_body "{ node(id: $parent) { ... on Issue {
        subIssues(first: 5) { nodes { title } } comments(first: 5) { nodes { minimizedReason } } } } }")" \
        '{"data": {"node": {"subIssues": {"nodes": [{"title": "Child"}]},
        "comments": {"nodes": [{"minimizedReason": "off-topic"}]}}}}'
}

add_github_releases() {
    local releases=$SERVICE/releases id
    id=$(github POST "$releases" '{"tag_name": "v1", "make_latest": "true"}' | jq -e .id)
    id=$(request "/api/uploads$releases/$id/assets?name=notes.txt" -H 'content-type: text/plain' -d Notes | jq -e .id)
    github PATCH "$releases/assets/$id" '{"label": "Notes"}'
    github POST "$releases" '{"tag_name": "v2", "make_latest": "false"}'
    github POST "$releases" '{"tag_name": "v1", "draft": true}'
    record_github "$releases"{,/latest}
}

add_github_deployment() {
    local id
    id=$(github POST "$SERVICE/deployments" '{"ref": "main", "environment": "preview", "required_contexts": [],
        "payload": {"replicas": 2}}' | jq -e .id)
    github POST "$SERVICE/deployments/$id/statuses" '{"state": "success"}'
    record_github "$SERVICE/deployments"{,"/$id/statuses"} "$APP/deployments"
}

# A pending object and a device code of gh. Both have expired when the tests run.
add_unfinished_requests() {
    github POST "$SERVICE/git/blobs" '{"content": "No ref reaches this"}'
    send /login/device/code -d 'client_id=178c6fc778ccc68e1d6a&scope=repo'
}
