# shellcheck shell=bash
# CI settings and rules, actions, runners, and the runs of workflow.yml and propose.yml.

add_ci_settings() {
    local staging=$APP/environments/staging
    api PUT "$staging" '{"deployment_branch_policy": {"branches": ["main"]}, "block_on_findings": "critical"}'
    api PUT /orgs/acme/actions/secrets/OWNER '{"data": "owner-secret"}'
    api PUT "$APP/actions/secrets/REPOSITORY" '{"data": "repository-secret"}'
    api PUT "$staging/secrets/STAGING" '{"data": "staging-secret"}'
    AS=reviewer api PUT "$APP/devflow/environments/staging" '{"secrets": {"runtime": "runtime-secret"}}'
    api POST "$APP/actions/variables/COLOR" '{"value": "green"}'
    api PUT "$APP/actions/policy/options" '{"fork_approval": "first_time"}'
    api POST /orgs/acme/actions/runner-groups '{"name": "large"}'
    record "$staging"{,/secrets} "$APP"/actions/{secrets,variables} \
        /orgs/acme/actions/{secrets,runner-groups,runners/registration-token}
    record_part "$APP/actions/policy" '{options}'
}

# The action of "reviewer" is fetched as an upstream's, by the settings in devflow.toml.
add_actions() {
    local AS
    for AS in owner reviewer; do
        api POST /user/repos '{"name": "action", "auto_init": true}'
        api POST /repos/$AS/action/contents/action.yml "$(jq -n '{content: ({name: "Greet", description: "Says hello",
            runs: {using: "composite", steps: [{run: "echo Hello", shell: "sh"}]}} | @base64)}')"
    done
    AS='admin' api PUT /admin/actions/sources/owner/action '{"source": "local"}'
    AS='admin' record /admin/actions/{sources,source-policy}
    record_text /api/v1/actions/marketplace 'Says hello'
}

add_run() {
    local actions=$APP/actions runner run job artifact
    commit .github/workflows/build.yml <"${generator:?}/workflow.yml"
    echo 'deploy: {staging: {branch: main, runtime_app: app, auto_deploy: false}}' | commit .devflow/deploy.yml
    push main
    "${devflow:?}" runner --url "$FORGE" --data runner --name runner --labels host:host \
        --token "$(api GET /orgs/acme/actions/runners/registration-token | jq -r .token)" >runner.log 2>&1 &
    runner=$!
    eventually holds "$actions/workflows" '.total_count == 1'
    api POST "$actions/workflows/build.yml/dispatches" '{"ref": "main"}'
    eventually holds "$actions/runs" '.workflow_runs[0].status == "completed"'
    kill $runner
    wait $runner
    run=$(api GET "$actions/runs" | jq -er '.workflow_runs[0] | select(.conclusion == "success") | .html_url')
    job=$(api GET "$actions/jobs" | jq '.jobs[0].id')
    artifact=$(api GET "$actions/artifacts" | jq '.artifacts[0].id')
    record "$actions"/{workflows,runs,jobs,artifacts}
    record_part /orgs/acme/actions/runners '{runners: .runners | map({id, name, labels})}'
    record_file "/api/v1$actions"/{"jobs/$job/logs","artifacts/$artifact/zip"}
    record_page "${run#"$FORGE"}" 'A stored annotation'
    record_page "${run#"$FORGE"}" 'A stored summary'
    record_json /api/actions/oidc/.well-known/jwks
}

add_ci_rules() {
    local actions=/orgs/works/actions registration=$SERVICE/actions/runners/registration-token queue personal
    api PUT $actions/rules/actions '{"allowed": ["actions/*"], "blocked": ["actions/old"], "require_pinning": true}'
    api PUT $actions/rules/labels '{"skip": ["windows-*"]}'
    api PUT $actions/rules/id-token '{"use_immutable_subject": true}'
    api PUT "$SERVICE/actions/job-api" '{"api": "gitea"}'
    github POST $actions/variables '{"name": "REGION", "value": "north", "visibility": "selected",
        "selected_repository_ids": ['"$(api GET "$SERVICE" | jq .id)"']}'
    # The second administrator who views the token gets a personal one. Reading the queue stores a pool.
    api GET "$registration"
    personal=$(AS=manager api GET "$registration" | jq -r .token) queue='/api/actions/queue?labels=pool'
    printf %s "$personal" >client/registration-token
    send "$queue" --oauth2-bearer "$personal"
    record "$SERVICE"/actions/{rules,job-api} "$registration"
    record_github $actions/variables
    AS=registration probe 200 GET "$queue"
}

# The first run of propose.yml opens a pull request and fails. The second still runs when the server is killed.
add_job_pull() {
    local jobs=/repos/works/jobs
    add_project jobs
    add_file $jobs main .github/workflows/propose.yml "$(cat "$generator/propose.yml")"
    api POST $jobs/contents/change.txt '{"content": "TmV3", "new_branch": "change"}'
    api POST $jobs/branch_protections '{"rule_name": "main", "required_approvals": 1}'
    api PUT $jobs/collaborators/writer '{"permission": "write"}'
    "$devflow" runner --url "$FORGE" --data busy-runner --name busy --labels host:host \
        --token "$(api GET $jobs/actions/runners/registration-token | jq -r .token)" >busy-runner.log 2>&1 &
    eventually holds $jobs/actions/workflows '.total_count == 1'
    api POST $jobs/actions/workflows/propose.yml/dispatches '{"ref": "main"}'
    eventually holds $jobs/actions/runs '.workflow_runs[0].conclusion == "failure"'
    api POST $jobs/actions/workflows/propose.yml/dispatches '{"ref": "main"}'
    # The approval of the user who started the run does not count.
    probe_api 200 POST $jobs/pulls/1/reviews '{"event": "APPROVED"}'
    probe_api 200 GET $jobs/pulls/1/merge/requirements '' '{"ready": false}'
    AS=writer probe_api 200 POST $jobs/pulls/1/reviews '{"event": "APPROVED"}'
    probe_api 200 GET $jobs/pulls/1/merge/requirements '' '{"ready": true}'
}

# A push gives its commit the status of a job, which the organisation's rule for labels skips.
add_job_status() {
    local statuses=/repos/works/inbox/commits/main/status
    add_file /repos/works/inbox main .github/workflows/test.yml \
        '{on: push, jobs: {test: {runs-on: windows-latest, steps: [{run: exit}]}}}'
    eventually holds $statuses '.state == "success"'
    record $statuses
}
