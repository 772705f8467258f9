package sdk

import (
	"net/url"
	"os"
	"os/exec"
	"strings"
	"testing"

	"code.gitea.io/sdk/gitea"
)

// git runs git in a directory, without the user's configuration.
func git(directory string, arguments ...string) {
	command := exec.Command("git", append([]string{"-c", "user.name=Test", "-c", "user.email=test@example.org"}, arguments...)...)
	command.Dir, command.Env = directory, []string{"PATH=" + os.Getenv("PATH"), "HOME=" + directory, "GIT_CONFIG_NOSYSTEM=1"}
	if output, err := command.CombinedOutput(); err != nil {
		panic(string(output))
	}
}

func TestContentsAndBranches(t *testing.T) {
	p := newProject(t, "contents")
	o, r := p.org, p.name
	const config = "[*.go]\nindent_style = tab\n"
	commit := must(p.owner.CreateFile(o, r, ".editorconfig", gitea.CreateFileOptions{
		FileOptions: gitea.FileOptions{Message: "Configure editors"}, Content: encode(config),
	})).Commit.SHA

	step(t, "files", func(t *testing.T) {
		equal(t, len(must(p.owner.GetContentsExt(o, r, "", gitea.GetContentsExtOptions{})).DirContents), 2)
		file := must(p.owner.GetContentsExt(o, r, ".editorconfig", gitea.GetContentsExtOptions{
			Ref: "main", Includes: "file_content,commit_metadata,commit_message",
		})).FileContents
		equal(t, []string{*file.Content, *file.LastCommitSha, *file.LastCommitMessage}, []string{encode(config), commit, "Configure editors\n"})
		paths := gitea.GetFilesOptions{Files: []string{"missing", ".editorconfig"}}
		files := must(p.owner.GetRepoFileContents(o, r, "main", paths))
		equal(t, []any{files[0] == nil, *files[1].Content}, []any{true, encode(config)})
		equal(t, must(p.owner.PostRepoFileContents(o, r, "main", paths)), files)
		equal(t, string(must(p.owner.GetEditorConfig(o, r, "main.go"))), `{"indent_style":"tab"}`)
		equal(t, strings.Contains(string(must(p.owner.GetCommitDiff(o, r, commit))), "+indent_style"), true)
	})
	step(t, "notes", func(t *testing.T) {
		remote, err := url.Parse(must(p.owner.GetRepo(o, r)).CloneURL)
		do(nil, err)
		remote.User = url.UserPassword(o, password)
		directory := t.TempDir()
		git(directory, "clone", remote.String(), ".")
		git(directory, "notes", "add", "-m", "Tested")
		git(directory, "push", "origin", "refs/notes/commits")
		equal(t, must(p.contributor.GetRepoNote(o, r, commit, gitea.GetRepoNoteOptions{})).Message, "Tested\n")
	})
	step(t, "move and rename branches", func(t *testing.T) {
		pull := p.propose("topic")
		must(p.owner.CreateBranch(o, r, gitea.CreateBranchOption{BranchName: "stable"}))
		must(p.owner.UpdateRepoBranchRef(o, r, "stable", gitea.UpdateRepoBranchRefOption{NewCommitID: pull.Head.Sha, OldCommitID: commit}))
		equal(t, must(p.owner.GetRepoBranch(o, r, "stable")).Commit.ID, pull.Head.Sha)
		equal(t, status(p.owner.UpdateRepoBranchRef(o, r, "stable", gitea.UpdateRepoBranchRefOption{NewCommitID: commit})), 422)
		must(p.owner.RenameRepoBranch(o, r, "main", gitea.RenameRepoBranchOption{Name: "trunk"}))
		must(p.contributor.RenameRepoBranch(o, r, "topic", gitea.RenameRepoBranchOption{Name: "feature/one"}))
		pull = must(p.owner.GetPullRequest(o, r, pull.Index))
		equal(t, []string{must(p.owner.GetRepo(o, r)).DefaultBranch, pull.Base.Ref, pull.Head.Ref}, []string{"trunk", "trunk", "feature/one"})
		equal(t, p.merge(pull.Index, gitea.MergePullRequestOption{Style: gitea.MergeStyleMerge}), 200)
	})
}
