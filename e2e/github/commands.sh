#!/usr/bin/env bash
# A day's work with gh, in a checkout of the repository acme/$1. It runs on a terminal and in a job.
# In a job, PERSONAL_TOKEN does what a job's token may not do on GitHub either.
name=$1 repo=acme/$1 failures=0
export GH_TELEMETRY=false GH_NO_UPDATE_NOTIFIER=1 GH_PAGER=cat NO_COLOR=1

# expect PATTERN COMMAND...: the command succeeds, and its output matches the regular expression.
expect() {
    local pattern=$1 output
    shift
    if output=$("$@" 2>&1 </dev/null) && [[ $output =~ $pattern ]]; then
        echo "ok: $*"
    else
        printf 'FAILED: %s\n  expected /%s/, got: %.600s\n' "$*" "$pattern" "$output"
        failures=$((failures + 1))
    fi
}

# soon PATTERN COMMAND...: the same for the result of background work.
soon() {
    for _ in {1..40}; do
        [[ $("${@:2}" 2>&1) =~ $1 ]] && break
        sleep 0.5
    done
    expect "$@"
}

personal() { env ${PERSONAL_TOKEN:+GH_TOKEN="$PERSONAL_TOKEN" GH_ENTERPRISE_TOKEN="$PERSONAL_TOKEN"} "$@"; }
terminal() { GH_FORCE_TTY=120 "$@"; }
# all_fields COMMAND...: asks for every field that the command offers.
all_fields() { "$@" --json "$("$@" --json 2>&1 | sed -n 's/^  //p' | paste -sd,)"; }

expect 'Logged in to' gh auth status
expect "^$repo$" gh api 'repos/{owner}/{repo}' --jq .full_name
expect "$repo.*# $name" gh repo view
expect "\"nameWithOwner\":\"$repo\"" all_fields gh repo view
expect 'Cloning into' gh repo clone "$repo" "../$name-clone"
expect "# $name" cat "../$name-clone/README.md"
expect "/$repo-new" personal gh repo create "$repo-new" --private --description 'Made by gh'
expect "$repo-new.*Made by gh.*private" personal gh repo list acme
expect "admin/$name" personal gh repo fork "$repo" --clone=false

expect '^' gh label create regression --color ff0000
expect 'regression.*ff0000' gh label list
expect '^1$' gh api "repos/$repo/milestones" -f title=Next --jq .number
expect '/issues/1$' gh issue create --title 'Crash on start' --body 'It stops.' --label regression --milestone Next --assignee admin
expect '/issues/2$' gh issue create --title 'Typo' --body 'In the manual.'
expect 'Typo.*Crash on start' gh issue list
expect '^1$' gh issue list --label regression --json number --jq '.[].number'
soon '^2$' gh issue list --search manual --json number --jq '.[].number'
expect '/issues/1#' gh issue comment 1 --body 'Seen twice.'
expect 'Crash on start.*admin.*regression.*Next.*Seen twice' terminal gh issue view 1 --comments
expect '"title":"Crash on start"' all_fields gh issue view 1
expect '/issues/2' gh issue edit 2 --title 'Two typos' --add-label regression
expect 'Closed issue' gh issue close 2 --reason 'not planned'
expect '^CLOSED NOT_PLANNED Two typos$' gh issue view 2 --json state,stateReason,title --template '{{.state}} {{.stateReason}} {{.title}}'
expect 'Reopened issue' gh issue reopen 2
expect 'Crash on start' personal gh issue status
expect '^2.1$' gh api --paginate "repos/$repo/issues?per_page=1" --jq '.[].number'

git switch --quiet --create fix
echo 'no crash' >fix.txt
git add fix.txt
git -c user.name=Test -c user.email=test@example.org commit --quiet --message 'Fix the crash'
git push --quiet --set-upstream origin fix
expect '/pulls?/3$' gh pr create --draft --title 'Fix the crash' --body 'Closes #1' --label regression --assignee admin
expect '^true Fix the crash$' gh pr view --json isDraft,title --template '{{.isDraft}} {{.title}}'
expect 'ready for review' gh pr ready
expect '^3.Fix the crash.fix.OPEN' gh pr list
expect '^$' gh pr list --head other
expect 'Fix the crash' gh pr list --search 'label:regression base:main'
expect '\+no crash' gh pr diff
expect '/3#' gh pr comment --body 'Please look.'
expect '^' gh pr review --comment --body 'Reads well.'
expect '/3$' gh pr edit --add-label regression --milestone Next
expect 'Fix the crash.*Next.*Please look.*Reads well' terminal gh pr view --comments
expect 'Fix the crash' gh pr status

expect '^' personal gh secret set GREETING --body 'sealed value'
expect 'GREETING' personal gh secret list
expect '^' personal gh variable set COLOUR --body green
expect '^green$' personal gh variable get COLOUR
expect 'Build.active' gh workflow list
expect '^' gh workflow run build.yml --ref fix -f target=arm
soon 'Build.fix.workflow_dispatch' gh run list --workflow build.yml
run=$(gh run list --workflow build.yml --event workflow_dispatch --json databaseId --jq '.[0].databaseId')
expect 'success|✓' gh run watch "$run" --interval 1 --exit-status
expect 'compile.*An old call.*report' gh run view "$run"
expect 'compile.Compile.*built arm green 12' gh run view "$run" --log
expect '^' gh run download "$run" --name report --dir "../$name-artifact"
expect 'no crash' cat "../$name-artifact/fix.txt"
expect 'success' gh api "repos/$repo/statuses/$(git rev-parse HEAD)" -f state=success -f context=outside --jq .state
expect 'outside.pass' gh pr checks
expect '"headRefName":"fix"' all_fields gh pr view 3

git switch --quiet main
git branch --quiet -D fix
expect "branch 'fix'" gh pr checkout 3
expect 'no crash' cat fix.txt
expect '^' gh pr merge 3 --squash --delete-branch
expect '^MERGED$' gh pr view 3 --json state --jq .state
expect '^$' git ls-remote --heads origin fix
soon '^CLOSED$' gh issue view 1 --json state --jq .state

expect '/releases/tag/v1.0.0$' gh release create v1.0.0 README.md --generate-notes
expect '^' gh release upload v1.0.0 'fix.txt#The fix'
expect '^' gh release upload v1.0.0 fix.txt --clobber
expect 'Latest.v1.0.0' gh release list
expect 'fix.txt.*Fix the crash' gh release view v1.0.0
expect '^no crash$' gh release download --pattern fix.txt --output -
expect '^' gh release delete v1.0.0 --cleanup-tag --yes
expect '^$' git ls-remote --tags origin

echo "$failures failures"
[[ $failures == 0 ]]
