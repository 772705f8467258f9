# shellcheck shell=bash
# Findings of works/scanned: dismissals, an SBOM, an update pull request and accepted files.

SCANNED=/repos/works/scanned

# sarif_upload COUNT: prints the body of an upload with that many findings.
sarif_upload() {
    local sarif
    sarif=$(jq -n --argjson count "$1" '{version: "2.1.0", runs: [{tool: {driver: {name: "lint"}},
        results: [range(1; $count + 1) | {ruleId: "rule-\(.)", level: "warning", message: {text: "Problem \(.)"},
        locations: [{physicalLocation: {artifactLocation: {uri: "lines.txt"}, region: {startLine: .}}}]}]}]}' |
        gzip | base64 -w 0)
    api GET $SCANNED/branches/main | jq --arg sarif "$sarif" '{commit_sha: .commit.id, ref: "refs/heads/main", $sarif}'
}

# dismiss SOURCE REASON: dismisses the first open finding.
dismiss() {
    local findings=$SCANNED/security/findings id
    eventually holds "$findings?source=$1&state=open" 'length > 0'
    id=$(api GET "$findings?source=$1&state=open" | jq '.[0].id')
    api PATCH "$findings/$id" '{"state": "dismissed", "dismissed_reason": "'"$2"'", "dismissed_comment": "Checked"}'
    record_part "$findings/$id" 'with_entries(select(.key | test("^(id|state|file_path|false_positive|dismissed_.*)$")))'
}

# When their sources report them again beside a new finding, only that one is open.
add_dismissals() {
    local open="$SCANNED/security/findings?state=open" secret=shop_3f9a1c7e5b2d8046 blob reason
    add_project scanned
    api PATCH $SCANNED/security/settings '{"push_protection": "off", "unchecked_files": "block",
        "secret_patterns": [{"name": "Shop token", "pattern": "shop_[0-9a-f]{16}"}], "secret_allowed_paths": ["*.sample"]}'
    add_file $SCANNED main lines.txt "$(seq 4)"
    add_file $SCANNED main requirements.txt vulnerable==1.0
    blob=$(add_file $SCANNED main shop.conf $secret | jq .content.sha)
    github POST $SCANNED/code-scanning/sarifs "$(sarif_upload 3)"
    for reason in 'false positive' "won't fix" 'used in tests'; do dismiss sarif:lint "$reason"; done
    dismiss secrets revoked
    record $SCANNED/security/settings

    probe 202 POST /api/v3$SCANNED/code-scanning/sarifs "$(sarif_upload 4)"
    probe_until "$open&source=sarif:lint" '[{"line_number": 4}]'
    probe_api 200 PUT $SCANNED/contents/shop.conf \
        '{"sha": '"$blob"', "content": "'"$(printf '%s\n' shop_8d2b6e04a7c1f953 $secret | base64)"'"}'
    probe_until "$open&source=secrets" '[{"line_number": 1}]'
}

add_dependency_update() {
    local findings=$SCANNED/security/findings update commit
    eventually holds "$findings?source=dependencies&severity=high" 'length > 0'
    update=$findings/$(api GET "$findings?source=dependencies&severity=high" | jq '.[0].id')/update
    api POST "$update"
    eventually holds "$update" '.state == "open"'
    commit=$(api GET $SCANNED/branches/main | jq -r .commit.id)
    api PUT "$SCANNED/dependency-graph/sboms/app?commit_sha=$commit" '{"bomFormat": "CycloneDX", "specVersion": "1.5",
        "components": [{"type": "library", "name": "harmless", "version": "2.0", "purl": "pkg:pypi/harmless@2.0"}]}'
    record "$update" $SCANNED/dependency-graph/sboms
}

add_accepted_files() {
    local pull scans
    pull=$(propose $SCANNED unchecked main.hs)
    scans="$SCANNED/security/scans?pull=$(jq .number <<<"$pull")"
    eventually holds "$scans" 'any(.not_checked_count > 0) and all(.completed_at)'
    api POST $SCANNED/security/unchecked/accept "$(jq '{pull: .number, commit: .head.sha, comment: "Read"}' <<<"$pull")"
    record_text "/api/v1$scans" '"accepted":true'
}
