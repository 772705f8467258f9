package sdk

import (
	"io"
	"net/http"
	"strings"
	"testing"

	"code.gitea.io/sdk/gitea"
)

func TestRepository(t *testing.T) {
	author, fan := user(t, "author"), user(t, "fan")

	step(t, "create with a licence", func(t *testing.T) {
		repository := must(author.CreateRepo(gitea.CreateRepoOption{
			Name: "tool", AutoInit: true, Template: true, License: "MIT", Gitignores: "Go", Readme: "Default",
		}))
		equal(t, repository.Template, true)
		equal(t, must(fan.GetRepoByID(repository.ID)).FullName, "author/tool")
		licence := must(fan.GetFile("author", "tool", "main", "LICENSE"))
		equal(t, strings.Contains(string(licence), "Permission is hereby granted"), true)
		equal(t, must(fan.GetRepoLicenses("author", "tool")), []string{"MIT"})
	})
	step(t, "topics", func(t *testing.T) {
		do(author.SetRepoTopics("author", "tool", []string{"cli", "old"}))
		do(author.AddRepoTopic("author", "tool", "go"))
		do(author.DeleteRepoTopic("author", "tool", "old"))
		equal(t, must(fan.ListRepoTopics("author", "tool", gitea.ListRepoTopicsOptions{})), []string{"cli", "go"})
		found := must(fan.SearchRepos(gitea.SearchRepoOptions{Keyword: "cli", KeywordIsTopic: true}))
		equal(t, fullNames(found), []string{"author/tool"})
		equal(t, len(must(fan.SearchTopics(gitea.TopicSearchOptions{Query: "cl"})).Topics), 1)
	})
	step(t, "template and fork", func(t *testing.T) {
		copy := must(fan.CreateRepoFromTemplate("author", "tool", gitea.CreateRepoFromTemplateOption{
			Owner: "fan", Name: "copy", GitContent: true, Topics: true,
		}))
		equal(t, copy.Topics, []string{"cli", "go"})
		equal(t, must(fan.GetFile("fan", "copy", "main", "LICENSE")), must(fan.GetFile("author", "tool", "main", "LICENSE")))
		equal(t, must(fan.CreateFork("author", "tool", gitea.CreateForkOption{})).Fork, true)
		equal(t, fullNames(must(author.ListForks("author", "tool", gitea.ListForksOptions{}))), []string{"fan/tool"})
	})
	step(t, "stars and watchers", func(t *testing.T) {
		do(fan.StarRepo("author", "tool"))
		do(fan.WatchRepo("author", "tool"))
		equal(t, check(fan.IsRepoStarring("author", "tool")), true)
		equal(t, check(fan.CheckRepoWatch("author", "tool")), true)
		equal(t, names(must(author.ListRepoStargazers("author", "tool", gitea.ListStargazersOptions{}))), []string{"fan"})
		equal(t, fullNames(must(fan.GetMyStarredRepos())), []string{"author/tool"})
		equal(t, must(fan.GetRepo("author", "tool")).Stars, 1)
		do(fan.UnStarRepo("author", "tool"))
		do(fan.UnWatchRepo("author", "tool"))
		equal(t, must(fan.GetRepo("author", "tool")).Stars, 0)
		equal(t, check(fan.CheckRepoWatch("author", "tool")), false)
	})
	step(t, "compare", func(t *testing.T) {
		must(author.CreateFile("author", "tool", "a.txt", gitea.CreateFileOptions{
			FileOptions: gitea.FileOptions{NewBranchName: "topic"}, Content: encode("a\n"),
		}))
		equal(t, must(fan.CompareCommits("author", "tool", "main", "topic")).TotalCommits, 1)
	})
	step(t, "releases", func(t *testing.T) {
		release := must(author.CreateRelease("author", "tool", gitea.CreateReleaseOption{
			TagName: "v1", Target: "main", Title: "First", Note: "Notes", IsDraft: true,
		}))
		equal(t, len(must(fan.ListReleases("author", "tool", gitea.ListReleasesOptions{}))), 0)
		asset := must(author.CreateReleaseAttachment("author", "tool", release.ID, strings.NewReader("binary"), "tool.bin"))
		must(author.EditRelease("author", "tool", release.ID, gitea.EditReleaseOption{IsDraft: new(false)}))
		must(author.EditReleaseAttachment("author", "tool", release.ID, asset.ID, gitea.EditAttachmentOptions{Name: "tool.exe"}))
		latest := must(fan.GetLatestRelease("author", "tool"))
		equal(t, []string{latest.Title, latest.Note, latest.Attachments[0].Name}, []string{"First", "Notes", "tool.exe"})
		response, err := http.Get(latest.Attachments[0].DownloadURL)
		do(nil, err)
		defer response.Body.Close()
		body, err := io.ReadAll(response.Body)
		equal(t, string(must(body, nil, err)), "binary")
		equal(t, must(fan.GetTag("author", "tool", "v1")).Name, "v1")
		do(author.DeleteReleaseAttachment("author", "tool", release.ID, asset.ID))
		do(author.DeleteReleaseByTag("author", "tool", "v1"))
		equal(t, status(fan.GetRelease("author", "tool", release.ID)), 404)
	})
	step(t, "wiki", func(t *testing.T) {
		created := must(author.CreateWikiPage("author", "tool", gitea.CreateWikiPageOptions{Title: "How to", ContentBase64: encode("one")}))
		must(author.EditWikiPage("author", "tool", created.SubURL, gitea.CreateWikiPageOptions{ContentBase64: encode("two")}))
		page := must(fan.GetWikiPage("author", "tool", created.SubURL))
		equal(t, []string{page.Title, page.ContentBase64}, []string{"How to", encode("two")})
		equal(t, must(fan.GetWikiPageRevisions("author", "tool", created.SubURL, gitea.ListWikiPageRevisionsOptions{})).Count, 2)
		equal(t, len(must(fan.ListWikiPages("author", "tool", gitea.ListWikiPagesOptions{}))), 1)
		do(author.DeleteWikiPage("author", "tool", created.SubURL))
		equal(t, status(fan.GetWikiPage("author", "tool", created.SubURL)), 404)
	})
}
