# shellcheck shell=bash
# CI settings, actions, a runner and one run of workflow.yml.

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
