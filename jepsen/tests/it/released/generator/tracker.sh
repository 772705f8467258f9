# shellcheck shell=bash
# Issues 1 and 2 of acme/app, and their board.

add_issues() {
    local issue=$APP/issues/1 label milestone comment url
    label=$(create "$APP/labels" '{"name": "bug", "color": "ee0701"}')
    milestone=$(create "$APP/milestones" '{"title": "Launch", "due_on": "2030-01-01T00:00:00Z"}')
    api POST "$APP/issues" '{"title": "Crash on start", "body": "Über slow, @reviewer", "assignees": ["reviewer"],
        "labels": ['"$label"'], "milestone": '"$milestone"'}'
    api POST "$APP/issues" '{"title": "Write the manual", "body": "After #1"}'
    api POST "$APP/issues/2/dependencies" '{"owner": "acme", "repo": "app", "index": 1}'
    comment=$(AS=reviewer create "$issue/comments" '{"body": "Confirmed"}')
    AS=reviewer api PATCH "$APP/issues/comments/$comment" '{"body": "Confirmed with a backtrace"}'
    api POST "$issue/reactions" '{"content": "+1"}'
    api POST "$issue/pin"
    api POST "$issue/times" '{"time": 5400}'
    api POST "$APP/issues/2/stopwatch/start"
    seq -f 'frame %.0f' 100 >trace.txt
    url=$(request "/api/v1$issue/assets" -F attachment=@trace.txt | jq -r .browser_download_url)
    record "$APP"/{labels,milestones,issues/2/dependencies,'issues?state=all','issues?q=backtrace'} \
        "$issue"/{comments,timeline,reactions,times,assets,subscriptions}
    record_part /user/stopwatches 'map({created, issue_index})'
    record_file "${url#"$FORGE"}"
    record_page /acme/app/issues/1 'Confirmed with a backtrace'
}

add_board() {
    local board=/orgs/acme/projects/1
    api POST /orgs/acme/projects '{"name": "Plan", "template": "sprints"}'
    api POST $board/cards '{"issue": "app#1", "values": {"Sprint": "@current", "Estimate": 3, "Priority": "High"}}'
    api POST $board/rules '{"name": "Start work", "event": "assigned", "column": "In progress"}'
    record $board $board/cards
}
