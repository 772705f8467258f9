package sdk

import (
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"code.gitea.io/sdk/gitea"
)

// project is a repository of its owner, to which a contributor can write.
type project struct {
	owner, contributor *gitea.Client
	org, name          string
}

func newProject(t *testing.T, name string) project {
	p := project{user(t, name+"-owner"), user(t, name+"-contributor"), name + "-owner", name}
	must(p.owner.CreateRepo(gitea.CreateRepoOption{Name: name, AutoInit: true}))
	do(p.owner.AddCollaborator(p.org, name, name+"-contributor", gitea.AddCollaboratorOption{
		Permission: new(gitea.AccessModeWrite),
	}))
	return p
}

// propose opens a pull request that adds a file named like its branch.
func (p project) propose(branch string) *gitea.PullRequest {
	must(p.contributor.CreateFile(p.org, p.name, branch, gitea.CreateFileOptions{
		FileOptions: gitea.FileOptions{NewBranchName: branch}, Content: encode("one\ntwo\n"),
	}))
	return must(p.contributor.CreatePullRequest(p.org, p.name, gitea.CreatePullRequestOption{
		Head: branch, Base: "main", Title: "Add " + branch,
	}))
}

// merge returns the status of the owner's request to merge.
func (p project) merge(index int64, option gitea.MergePullRequestOption) int {
	return status(p.owner.MergePullRequest(p.org, p.name, index, option))
}

func (p project) isMerged(index int64) bool {
	return check(p.owner.IsPullRequestMerged(p.org, p.name, index))
}

// eventually waits for the effect of a background job.
func eventually(what string, holds func() bool) {
	for deadline := time.Now().Add(time.Minute); !holds(); time.Sleep(50 * time.Millisecond) {
		if time.Now().After(deadline) {
			panic("timed out waiting for " + what)
		}
	}
}

func TestPullRequests(t *testing.T) {
	p := newProject(t, "pulls")

	step(t, "open, read and edit", func(t *testing.T) {
		pull := p.propose("first")
		equal(t, []any{pull.Index, pull.Head.Ref, pull.Base.Ref, pull.Mergeable}, []any{int64(1), "first", "main", true})
		must(p.owner.EditPullRequest(p.org, p.name, 1, gitea.EditPullRequestOption{Title: "Renamed"}))
		equal(t, must(p.owner.GetPullRequestByBaseHead(p.org, p.name, "main", "first")).Title, "Renamed")
		equal(t, len(must(p.owner.ListRepoPullRequests(p.org, p.name, gitea.ListPullRequestsOptions{}))), 1)
		equal(t, must(p.owner.ListPullRequestCommits(p.org, p.name, 1, gitea.ListPullRequestCommitsOptions{}))[0].SHA, pull.Head.Sha)
		equal(t, must(p.owner.ListPullRequestFiles(p.org, p.name, 1, gitea.ListPullRequestFilesOptions{}))[0].Additions, 2)
		diff := must(p.owner.GetPullRequestDiff(p.org, p.name, 1, gitea.PullRequestDiffOptions{}))
		equal(t, strings.Contains(string(diff), "+two\n"), true)
		equal(t, strings.HasPrefix(string(must(p.owner.GetPullRequestPatch(p.org, p.name, 1))), "From "), true)
	})
	step(t, "review", func(t *testing.T) {
		do(p.contributor.CreateReviewRequests(p.org, p.name, 1, gitea.PullReviewRequestOptions{Reviewers: []string{p.org}}))
		equal(t, names(must(p.owner.GetPullRequest(p.org, p.name, 1)).RequestedReviewers), []string{p.org})
		review := must(p.owner.CreatePullReview(p.org, p.name, 1, gitea.CreatePullReviewOptions{
			State: gitea.ReviewStatePending, Body: "Draft",
			Comments: []gitea.CreatePullReviewComment{{Path: "first", Body: "Why two?", NewLineNum: 2}},
		}))
		review = must(p.owner.SubmitPullReview(p.org, p.name, 1, review.ID, gitea.SubmitPullReviewOptions{
			State: gitea.ReviewStateRequestChanges, Body: "See the comment",
		}))
		equal(t, []any{review.State, review.CodeCommentsCount}, []any{gitea.ReviewStateRequestChanges, 1})
		comment := must(p.contributor.ListPullReviewComments(p.org, p.name, 1, review.ID))[0]
		equal(t, []any{comment.Path, comment.LineNum}, []any{"first", uint64(2)})
		do(p.owner.ResolvePullReviewComment(p.org, p.name, comment.ID))
		do(p.owner.DismissPullReview(p.org, p.name, 1, review.ID, gitea.DismissPullReviewOptions{Message: "Settled"}))
		equal(t, must(p.owner.GetPullReview(p.org, p.name, 1, review.ID)).Dismissed, true)
	})
	step(t, "merge by each style", func(t *testing.T) {
		for _, style := range []gitea.MergeStyle{"merge", "rebase", "rebase-merge", "squash", "fast-forward-only"} {
			pull := p.propose(string(style))
			option := gitea.MergePullRequestOption{Style: style, HeadCommitId: pull.Head.Sha, DeleteBranchAfterMerge: new(true)}
			equal(t, p.isMerged(pull.Index), false)
			equal(t, []int{p.merge(pull.Index, option), p.merge(pull.Index, option)}, []int{200, 405})
			merged := must(p.owner.GetPullRequest(p.org, p.name, pull.Index))
			equal(t, []any{merged.HasMerged, merged.State, merged.MergedBy.UserName}, []any{true, gitea.StateClosed, p.org})
			equal(t, *merged.MergedCommitID, must(p.owner.GetRepoBranch(p.org, p.name, "main")).Commit.ID)
			eventually("the deletion of the branch", func() bool {
				return status(p.owner.GetRepoBranch(p.org, p.name, string(style))) == 404
			})
		}
	})
}

func TestProtection(t *testing.T) {
	p := newProject(t, "guarded")
	squash := gitea.MergePullRequestOption{Style: gitea.MergeStyleSquash, Title: "Custom title"}

	step(t, "a rule refuses direct commits", func(t *testing.T) {
		must(p.owner.CreateBranchProtection(p.org, p.name, gitea.CreateBranchProtectionOption{
			RuleName: "main", EnableStatusCheck: true, StatusCheckContexts: []string{"ci"},
		}))
		must(p.owner.EditBranchProtection(p.org, p.name, "main", gitea.EditBranchProtectionOption{RequiredApprovals: new(int64(1))}))
		rules := must(p.owner.ListBranchProtections(p.org, p.name, gitea.ListBranchProtectionsOptions{}))
		equal(t, []any{rules[0].RequiredApprovals, rules[0].StatusCheckContexts}, []any{int64(1), []string{"ci"}})
		equal(t, must(p.owner.GetRepoBranch(p.org, p.name, "main")).Protected, true)
		equal(t, status(p.contributor.CreateFile(p.org, p.name, "direct", gitea.CreateFileOptions{Content: encode("x")})), 403)
	})
	step(t, "auto-merge waits for the approval and the status", func(t *testing.T) {
		pull := p.propose("change")
		equal(t, p.merge(pull.Index, squash), 405)
		squash.MergeWhenChecksSucceed = true
		equal(t, p.merge(pull.Index, squash), 201)
		do(p.owner.CancelScheduledAutoMerge(p.org, p.name, pull.Index))
		equal(t, p.merge(pull.Index, squash), 201)
		must(p.owner.CreatePullReview(p.org, p.name, pull.Index, gitea.CreatePullReviewOptions{State: gitea.ReviewStateApproved}))
		must(p.owner.CreateStatus(p.org, p.name, pull.Head.Sha, gitea.CreateStatusOption{State: gitea.StatusSuccess, Context: "ci"}))
		equal(t, must(p.owner.GetCombinedStatus(p.org, p.name, "change")).State, gitea.StatusSuccess)
		equal(t, len(must(p.owner.ListStatuses(p.org, p.name, pull.Head.Sha, gitea.ListStatusesOption{}))), 1)
		eventually("the merge", func() bool { return p.isMerged(pull.Index) })
		equal(t, strings.HasPrefix(must(p.owner.GetRepoBranch(p.org, p.name, "main")).Commit.Message, "Custom title\n"), true)
	})
	step(t, "delete the rule", func(t *testing.T) {
		do(p.owner.DeleteBranchProtection(p.org, p.name, "main"))
		equal(t, status(p.owner.GetBranchProtection(p.org, p.name, "main")), 404)
	})
}

func TestHooks(t *testing.T) {
	p := newProject(t, "hooked")
	type payload struct {
		Action string            `json:"action"`
		Pull   gitea.PullRequest `json:"pull_request"`
	}
	received := make(chan payload, 16)
	sink := httptest.NewServer(gitea.VerifyWebhookSignatureMiddleware("secret")(
		http.HandlerFunc(func(_ http.ResponseWriter, request *http.Request) {
			var event payload
			if body, err := io.ReadAll(request.Body); err == nil && json.Unmarshal(body, &event) == nil {
				received <- event
			}
		})))
	defer sink.Close()
	next := func() payload {
		eventually("a delivery", func() bool { return len(received) > 0 })
		return <-received
	}

	step(t, "signed deliveries", func(t *testing.T) {
		hook := must(p.owner.CreateRepoHook(p.org, p.name, gitea.CreateHookOption{
			Type: gitea.HookTypeGitea, Active: true, Events: []string{"pull_request"},
			Config: map[string]string{"url": sink.URL, "content_type": "json", "secret": "secret"},
		}))
		pull := p.propose("change")
		event := next()
		equal(t, []any{event.Action, event.Pull.Head.Sha}, []any{"opened", pull.Head.Sha})
		equal(t, p.merge(pull.Index, gitea.MergePullRequestOption{Style: gitea.MergeStyleMerge}), 200)
		event = next()
		equal(t, []any{event.Action, event.Pull.HasMerged}, []any{"closed", true})
		do(p.owner.EditRepoHook(p.org, p.name, hook.ID, gitea.EditHookOption{Active: new(false)}))
		equal(t, must(p.owner.GetRepoHook(p.org, p.name, hook.ID)).Active, false)
		do(p.owner.DeleteRepoHook(p.org, p.name, hook.ID))
		equal(t, len(must(p.owner.ListRepoHooks(p.org, p.name, gitea.ListHooksOptions{}))), 0)
	})
}
