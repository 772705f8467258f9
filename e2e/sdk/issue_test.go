package sdk

import (
	"strings"
	"testing"
	"time"

	"code.gitea.io/sdk/gitea"
)

func titles(issues []*gitea.Issue) []string {
	result := []string{}
	for _, issue := range issues {
		result = append(result, issue.Title)
	}
	return result
}

func TestIssues(t *testing.T) {
	const o, r = "maintainer", "tracker"
	owner, reporter := user(t, o), user(t, "reporter")
	must(owner.CreateRepo(gitea.CreateRepoOption{Name: r, AutoInit: true}))
	due := time.Date(2030, 1, 31, 0, 0, 0, 0, time.UTC)
	var bug *gitea.Label
	var milestone *gitea.Milestone

	step(t, "labels and milestones", func(t *testing.T) {
		bug = must(owner.CreateLabel(o, r, gitea.CreateLabelOption{Name: "defect", Color: "#ee0701"}))
		bug = must(owner.EditLabel(o, r, bug.ID, gitea.EditLabelOption{Name: new("bug")}))
		equal(t, must(reporter.GetRepoLabel(o, r, bug.ID)).Color, "ee0701")
		equal(t, must(reporter.ListRepoLabels(o, r, gitea.ListLabelsOptions{}))[0].Name, "bug")
		milestone = must(owner.CreateMilestone(o, r, gitea.CreateMilestoneOption{Title: "v1", Deadline: &due}))
		must(owner.EditMilestoneByName(o, r, "v1", gitea.EditMilestoneOption{Description: new("First")}))
		equal(t, must(reporter.GetMilestone(o, r, milestone.ID)).Description, "First")
		equal(t, len(must(reporter.ListRepoMilestones(o, r, gitea.ListMilestoneOption{State: gitea.StateAll}))), 1)
	})
	step(t, "create, edit and list", func(t *testing.T) {
		must(reporter.CreateIssue(o, r, gitea.CreateIssueOption{Title: "Crash", Body: "A segfault at start"}))
		issue := must(owner.CreateIssue(o, r, gitea.CreateIssueOption{
			Title: "Plan", Labels: []int64{bug.ID}, Milestone: milestone.ID, Assignees: []string{o}, Deadline: &due,
		}))
		equal(t, issue.Index, 2)
		equal(t, names(issue.Assignees), []string{o})
		equal(t, issue.Deadline.Format(time.DateOnly), "2030-01-31")
		issue = must(owner.EditIssue(o, r, 2, gitea.EditIssueOption{State: new(gitea.StateClosed), RemoveDeadline: new(true)}))
		equal(t, []any{issue.Title, issue.State, issue.Deadline == nil}, []any{"Plan", gitea.StateClosed, true})
		equal(t, must(owner.GetMilestoneByName(o, r, "v1")).ClosedIssues, 1)
		equal(t, titles(must(reporter.ListRepoIssues(o, r, gitea.ListIssueOption{}))), []string{"Crash"})
		equal(t, titles(must(reporter.ListRepoIssues(o, r, gitea.ListIssueOption{
			State: gitea.StateAll, Labels: []string{"bug"}, Milestones: []string{"v1"}, AssignedBy: o,
		}))), []string{"Plan"})
		eventually("the search result", func() bool { return len(must(owner.ListIssues(gitea.ListIssueOption{KeyWord: "segfault"}))) == 1 })
	})
	step(t, "comments, reactions and attachments", func(t *testing.T) {
		comment := must(owner.CreateIssueComment(o, r, 1, gitea.CreateIssueCommentOption{Body: "Which version?"}))
		must(owner.EditIssueComment(o, r, comment.ID, gitea.EditIssueCommentOption{Body: "Which release?"}))
		equal(t, must(reporter.ListIssueComments(o, r, 1, gitea.ListIssueCommentOptions{}))[0].Body, "Which release?")
		equal(t, must(reporter.ListRepoIssueComments(o, r, gitea.ListIssueCommentOptions{}))[0].ID, comment.ID)
		equal(t, must(reporter.ListIssueTimeline(o, r, 1, gitea.ListIssueCommentOptions{}))[0].Type, "comment")
		equal(t, must(reporter.PostIssueCommentReaction(o, r, comment.ID, "eyes")).User.UserName, "reporter")
		equal(t, len(must(owner.GetIssueCommentReactions(o, r, comment.ID))), 1)
		must(owner.PostIssueReaction(o, r, 1, "+1"))
		do(owner.DeleteIssueReaction(o, r, 1, "+1"))
		equal(t, len(must(owner.ListIssueReactions(o, r, 1, gitea.ListIssueReactionsOptions{}))), 0)
		file := must(reporter.CreateIssueAttachment(o, r, 1, strings.NewReader("trace"), "log.txt"))
		must(reporter.EditIssueAttachment(o, r, 1, file.ID, gitea.EditAttachmentOptions{Name: "crash.txt"}))
		equal(t, must(owner.ListIssueAttachments(o, r, 1))[0].Name, "crash.txt")
		equal(t, must(owner.CreateIssueCommentAttachment(o, r, comment.ID, strings.NewReader("ab"), "a.txt")).Size, 2)
		do(reporter.DeleteIssueAttachment(o, r, 1, file.ID))
	})
	step(t, "triage", func(t *testing.T) {
		equal(t, must(owner.AddIssueLabels(o, r, 1, gitea.IssueLabelsOption{Labels: []int64{bug.ID}}))[0].Name, "bug")
		do(owner.DeleteIssueLabel(o, r, 1, bug.ID))
		equal(t, len(must(owner.GetIssueLabels(o, r, 1, gitea.ListLabelsOptions{}))), 0)
		must(owner.CreateIssueDependency(o, r, 2, gitea.IssueMeta{Index: 1}))
		equal(t, titles(must(owner.ListIssueBlocks(o, r, 1, gitea.ListIssueBlocksOptions{}))), []string{"Plan"})
		do(owner.PinIssue(o, r, 1))
		equal(t, titles(must(reporter.ListRepoPinnedIssues(o, r))), []string{"Crash"})
		do(owner.LockIssue(o, r, 1, gitea.LockIssueOption{LockReason: "Resolved"}))
		equal(t, status(reporter.CreateIssueComment(o, r, 1, gitea.CreateIssueCommentOption{Body: "But"})), 403)
		do(owner.UnlockIssue(o, r, 1))
	})
	step(t, "notifications", func(t *testing.T) {
		eventually("the notification", func() bool { return must(reporter.CheckNotifications()) == 1 })
		thread := must(reporter.ListNotifications(gitea.ListNotificationOptions{}))[0]
		equal(t, []any{thread.Subject.Title, thread.Subject.Type, thread.Repository.Name}, []any{"Crash", gitea.NotifySubjectIssue, r})
		equal(t, status(owner.GetNotification(thread.ID)), 404)
		equal(t, must(reporter.ReadNotification(thread.ID, gitea.NotifyStatusPinned)).Pinned, true)
		pinned := gitea.MarkNotificationOptions{Status: []gitea.NotifyStatus{gitea.NotifyStatusPinned}}
		equal(t, len(must(reporter.ReadRepoNotifications(o, r, pinned))), 1)
		equal(t, len(must(reporter.ListRepoNotifications(o, r, gitea.ListNotificationOptions{}))), 0)
		do(reporter.IssueUnSubscribe(o, r, 1))
		equal(t, must(reporter.CheckIssueSubscription(o, r, 1)).Subscribed, false)
	})
	step(t, "delete", func(t *testing.T) {
		do(owner.DeleteIssue(o, r, 1))
		equal(t, status(owner.GetIssue(o, r, 1)), 404)
		do(owner.DeleteMilestone(o, r, milestone.ID))
		do(owner.DeleteLabel(o, r, bug.ID))
		equal(t, len(must(owner.GetIssue(o, r, 2)).Labels), 0)
	})
}
