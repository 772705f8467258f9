package sdk

import (
	"testing"
	"time"

	"code.gitea.io/sdk/gitea"
)

func seconds(entries []*gitea.TrackedTime) []int64 {
	result := []int64{}
	for _, entry := range entries {
		result = append(result, entry.Time)
	}
	return result
}

func TestTimeTracking(t *testing.T) {
	p := newProject(t, "times")
	o, r, all := p.org, p.name, gitea.ListTrackedTimesOptions{}
	must(p.owner.CreateIssue(o, r, gitea.CreateIssueOption{Title: "Work"}))

	step(t, "entries", func(t *testing.T) {
		equal(t, must(p.owner.GetGlobalRepoSettings()).TimeTrackingDisabled, false)
		day := time.Date(2020, 1, 31, 9, 0, 0, 0, time.UTC)
		first := must(p.contributor.AddTime(o, r, 1, gitea.AddTimeOption{Time: 3600, Created: day}))
		equal(t, []any{first.Created, first.UserName, first.Issue.Title}, []any{day, "times-contributor", "Work"})
		must(p.owner.AddTime(o, r, 1, gitea.AddTimeOption{Time: 60}))
		equal(t, seconds(must(p.owner.ListIssueTrackedTimes(o, r, 1, all))), []int64{3600, 60})
		equal(t, seconds(must(p.owner.ListRepoTrackedTimes(o, r, gitea.ListTrackedTimesOptions{User: o}))), []int64{60})
		equal(t, seconds(must(p.owner.ListRepoTrackedTimes(o, r, gitea.ListTrackedTimesOptions{Before: day}))), []int64{3600})
		equal(t, seconds(must(p.contributor.ListMyTrackedTimes(all))), []int64{3600})
		do(p.contributor.DeleteTime(o, r, 1, first.ID))
		do(p.owner.ResetIssueTime(o, r, 1))
		equal(t, seconds(must(p.owner.ListRepoTrackedTimes(o, r, all))), []int64{})
	})
	step(t, "stopwatches", func(t *testing.T) {
		do(p.owner.StartIssueStopWatch(o, r, 1))
		running := must(p.owner.ListMyStopwatches(gitea.ListStopwatchesOptions{}))[0]
		equal(t, []any{running.RepoName, running.IssueIndex, running.IssueTitle}, []any{r, int64(1), "Work"})
		do(p.owner.DeleteIssueStopwatch(o, r, 1))
		do(p.owner.StartIssueStopWatch(o, r, 1))
		do(p.owner.StopIssueStopWatch(o, r, 1))
		equal(t, len(must(p.owner.ListMyStopwatches(gitea.ListStopwatchesOptions{}))), 0)
		equal(t, len(must(p.owner.ListMyTrackedTimes(all))), 1)
	})
}
