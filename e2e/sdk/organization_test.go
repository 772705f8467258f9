package sdk

import (
	"testing"

	"code.gitea.io/sdk/gitea"
)

func TestOrganization(t *testing.T) {
	owner, member := user(t, "org-owner"), user(t, "org-member")
	var team *gitea.Team

	step(t, "create and edit", func(t *testing.T) {
		org := must(owner.CreateOrg(gitea.CreateOrgOption{Name: "acme", FullName: "Acme", Visibility: gitea.VisibleTypePublic}))
		equal(t, org.FullName, "Acme")
		do(owner.EditOrg("acme", gitea.EditOrgOption{FullName: "Acme", Description: "Anvils", Visibility: gitea.VisibleTypePublic}))
		equal(t, must(member.GetOrg("acme")).Description, "Anvils")
		equal(t, len(must(owner.ListMyOrgs(gitea.ListOrgsOptions{}))), 1)
		equal(t, must(owner.GetOrgPermissions("acme", "org-owner")).IsOwner, true)
		equal(t, must(owner.ListOrgTeams("acme", gitea.ListTeamsOptions{}))[0].Name, "Owners")
		do(owner.UpdateOrgAvatar("acme", gitea.UpdateUserAvatarOption{Image: pixel}))
		do(owner.DeleteOrgAvatar("acme"))
	})
	step(t, "a team grants access", func(t *testing.T) {
		must(owner.CreateOrgRepo("acme", gitea.CreateRepoOption{Name: "secret", Private: true, AutoInit: true}))
		equal(t, status(member.GetRepo("acme", "secret")), 404)
		team = must(owner.CreateTeam("acme", gitea.CreateTeamOption{
			Name: "backend", Permission: gitea.AccessModeWrite, Units: []gitea.RepoUnitType{gitea.RepoUnitCode},
		}))
		do(owner.AddTeamMember(team.ID, "org-member"))
		acceptInvitation(t, "org-member")
		do(owner.AddTeamRepository(team.ID, "acme", "secret"))
		equal(t, *must(member.GetRepo("acme", "secret")).Permissions, gitea.Permission{Pull: true, Push: true})
		equal(t, names(must(owner.ListTeamMembers(team.ID, gitea.ListTeamMembersOptions{}))), []string{"org-member"})
		equal(t, fullNames(must(owner.ListTeamRepositories(team.ID, gitea.ListTeamRepositoriesOptions{}))), []string{"acme/secret"})
		equal(t, fullNames(must(member.ListOrgRepos("acme", gitea.ListOrgReposOptions{}))), []string{"acme/secret"})
		equal(t, must(member.ListMyTeams(&gitea.ListTeamsOptions{}))[0].ID, team.ID)
		equal(t, must(owner.SearchOrgTeams("acme", &gitea.SearchTeamsOptions{Query: "back"}))[0].ID, team.ID)
		equal(t, must(owner.CheckRepoTeam("acme", "secret", "backend")).ID, team.ID)
	})
	step(t, "membership", func(t *testing.T) {
		equal(t, check(owner.CheckOrgMembership("acme", "org-member")), true)
		equal(t, check(owner.CheckPublicOrgMembership("acme", "org-member")), false)
		do(member.SetPublicOrgMembership("acme", "org-member", true))
		equal(t, names(must(connect(t).ListPublicOrgMembership("acme", gitea.ListOrgMembershipOption{}))), []string{"org-member"})
		equal(t, len(must(owner.ListOrgMembership("acme", gitea.ListOrgMembershipOption{}))), 2)
		response, _ := owner.DeleteOrgMembership("acme", "org-owner")
		equal(t, response.StatusCode/100, 4)
	})
	step(t, "access is lowered and revoked", func(t *testing.T) {
		do(owner.EditTeam(team.ID, gitea.EditTeamOption{
			Name: "backend", Permission: gitea.AccessModeRead, Units: []gitea.RepoUnitType{gitea.RepoUnitCode},
		}))
		equal(t, must(member.GetRepo("acme", "secret")).Permissions.Push, false)
		do(owner.RemoveTeamMember(team.ID, "org-member"))
		equal(t, status(member.GetRepo("acme", "secret")), 404)
		do(owner.DeleteTeam(team.ID))
		equal(t, status(owner.GetTeam(team.ID)), 404)
	})
	step(t, "rename and delete", func(t *testing.T) {
		do(owner.RenameOrg("acme", gitea.RenameOrgOption{NewName: "apex"}))
		do(owner.DeleteRepo("apex", "secret"))
		do(owner.DeleteOrg("apex"))
		equal(t, status(owner.GetOrg("apex")), 404)
	})
}

func TestCollaboratorsAndTransfer(t *testing.T) {
	giver, taker := user(t, "giver"), user(t, "taker")
	must(giver.CreateRepo(gitea.CreateRepoOption{Name: "gift", Private: true, AutoInit: true}))

	step(t, "collaborator", func(t *testing.T) {
		do(giver.AddCollaborator("giver", "gift", "taker", gitea.AddCollaboratorOption{Permission: new(gitea.AccessModeAdmin)}))
		equal(t, check(giver.IsCollaborator("giver", "gift", "taker")), true)
		equal(t, must(giver.CollaboratorPermission("giver", "gift", "taker")).Permission, gitea.AccessModeAdmin)
		equal(t, names(must(giver.ListCollaborators("giver", "gift", gitea.ListCollaboratorsOptions{}))), []string{"taker"})
		equal(t, names(must(giver.GetAssignees("giver", "gift"))), []string{"giver", "taker"})
		response, _ := taker.DeleteRepo("giver", "gift")
		equal(t, response.StatusCode, 403)
		do(giver.DeleteCollaborator("giver", "gift", "taker"))
		equal(t, status(taker.GetRepo("giver", "gift")), 404)
	})
	step(t, "transfer", func(t *testing.T) {
		must(giver.TransferRepo("giver", "gift", gitea.TransferRepoOption{NewOwner: "taker"}))
		equal(t, must(taker.RejectRepoTransfer("giver", "gift")).FullName, "giver/gift")
		must(giver.TransferRepo("giver", "gift", gitea.TransferRepoOption{NewOwner: "taker"}))
		equal(t, must(taker.AcceptRepoTransfer("giver", "gift")).FullName, "taker/gift")
		equal(t, must(taker.GetRepo("giver", "gift")).FullName, "taker/gift")
		equal(t, status(giver.GetRepo("taker", "gift")), 404)
	})
}
