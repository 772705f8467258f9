package sdk

import (
	"os"
	"os/exec"
	"strings"
	"testing"

	"code.gitea.io/sdk/gitea"
)

const workflow = `on: workflow_dispatch
jobs:
  build:
    runs-on: sdk
    steps:
      - run: echo "${{ vars.GREETING }}" | tee out.txt
      - uses: actions/upload-artifact@v4
        with: { name: out, path: out.txt }
`

// startRunner registers a runner that lives as long as the test.
func startRunner(t *testing.T, token string) {
	runner := exec.Command(os.Getenv("E2E_DEVFLOW"), "runner", "--url", os.Getenv("E2E_URL"),
		"--token", token, "--data", t.TempDir(), "--labels", "sdk:host")
	do(nil, runner.Start())
	t.Cleanup(func() {
		_ = runner.Process.Kill()
		_ = runner.Wait()
	})
}

// The SDK makes most of these calls only if the server reports Gitea 1.25 or 1.26.
func TestActions(t *testing.T) {
	p := newProject(t, "actions")
	c, o, r := p.owner, p.org, p.name
	must(c.CreateFile(o, r, ".gitea/workflows/build.yml", gitea.CreateFileOptions{Content: encode(workflow)}))
	startRunner(t, must(c.CreateRepoActionRunnerRegistrationToken(o, r)).Token)
	var run int64
	await := func(attempt int64) {
		eventually("the run", func() bool {
			found := must(c.GetRepoActionRun(o, r, run))
			return found.RunAttempt == attempt && found.Conclusion == "success"
		})
	}

	step(t, "secrets and variables", func(t *testing.T) {
		do(c.CreateRepoActionVariable(o, r, "GREETING", "hi"))
		do(c.UpdateRepoActionVariable(o, r, "GREETING", "hello from the SDK"))
		equal(t, must(c.GetRepoActionVariable(o, r, "GREETING")).Value, "hello from the SDK")
		do(c.CreateRepoActionSecret(o, r, "KEY", gitea.CreateOrUpdateSecretOption{Data: "secret value"}))
		equal(t, must(c.ListRepoActionSecret(o, r, gitea.ListRepoActionSecretOption{}))[0].Name, "KEY")
		do(c.DeleteRepoActionSecret(o, r, "KEY"))
		must(c.CreateOrg(gitea.CreateOrgOption{Name: "actions-org"}))
		do(c.CreateOrgActionVariable("actions-org", "REGION", gitea.CreateActionVariableOption{Value: "north"}))
		equal(t, must(c.ListOrgActionVariable("actions-org", gitea.ListOrgActionVariableOption{}))[0].Data, "north")
		do(c.DeleteOrgActionVariable("actions-org", "REGION"))
	})
	step(t, "workflows", func(t *testing.T) {
		eventually("the workflow", func() bool { return must(c.ListRepoActionWorkflows(o, r)).TotalCount == 1 })
		do(c.DisableRepoActionWorkflow(o, r, "build.yml"))
		equal(t, must(c.GetRepoActionWorkflow(o, r, "build.yml")).State, "disabled_manually")
		do(c.EnableRepoActionWorkflow(o, r, "build.yml"))
		run = must(c.DispatchRepoActionWorkflow(o, r, "build.yml", gitea.CreateActionWorkflowDispatchOption{Ref: "main"}, true)).WorkflowRunID
		await(1)
	})
	step(t, "runs, jobs and artifacts", func(t *testing.T) {
		equal(t, must(c.ListRepoActionRuns(o, r, gitea.ListRepoActionRunsOptions{})).WorkflowRuns[0].ID, run)
		equal(t, must(c.ListUserActionRuns(gitea.ListRepoActionRunsOptions{})).TotalCount, 1)
		equal(t, must(c.ListRepoActionTasks(o, r, gitea.ListOptions{})).TotalCount, 1)
		job := must(c.ListRepoActionRunJobs(o, r, run, gitea.ListRepoActionJobsOptions{})).Jobs[0].ID
		equal(t, must(c.GetRepoActionJob(o, r, job)).Name, "build")
		equal(t, strings.Contains(string(must(c.GetRepoActionJobLogs(o, r, job))), "hello from the SDK"), true)
		artifact := must(c.ListRepoActionRunArtifacts(o, r, run, gitea.ListActionArtifactsOptions{})).Artifacts[0].ID
		equal(t, must(c.GetRepoActionArtifact(o, r, artifact)).Name, "out")
		equal(t, string(must(c.GetRepoActionArtifactArchive(o, r, artifact))[:2]), "PK")
		do(c.DeleteRepoActionArtifact(o, r, artifact))
		equal(t, must(c.RerunRepoActionRun(o, r, run)).ID, run)
		await(2)
		do(c.DeleteRepoActionRun(o, r, run))
		equal(t, status(c.GetRepoActionRun(o, r, run)), 404)
	})
	step(t, "runners", func(t *testing.T) {
		runner := must(c.ListRepoActionRunners(o, r, gitea.ListActionRunnersOptions{})).Runners[0].ID
		must(c.UpdateRepoActionRunner(o, r, runner, gitea.EditActionRunnerOption{Disabled: new(true)}))
		equal(t, must(admin(t).GetAdminActionRunner(runner)).Disabled, true)
		do(c.DeleteRepoActionRunner(o, r, runner))
		equal(t, status(c.GetRepoActionRunner(o, r, runner)), 404)
	})
}
