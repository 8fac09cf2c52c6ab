package systemd

import "testing"

// The habits that depend on what Compose does, or on how Docker stores images.
func TestHabitsWithTheNewestDocker(t *testing.T) {
	t.Parallel()
	s := NewContainerdSite(t)
	s.addWikiProject()
	s.On(s.Machines[1:], "edgeraft service add --all --fetch")
	s.Holder("wiki")

	s.step("a backup is put back", s.downAndUp)
	s.step("a change of .env", s.changeOfVariables)
	s.step("an upgrade that migrates", s.upgradeByHand)
	s.step("a variable of the shell", s.upgradeByVariable)
	s.step("up -d after service stop", s.upgradeAtRest)
	s.step("a stop after a crash", s.stopAfterCrash)
	s.step("a crash loop is repaired", s.repairByHand)
	s.step("a job migrates", s.migrationJob)
	s.step("service add starts a migration", s.upgradeByAdd)
	s.step("up -d for the job alone", s.upgradeOfTheJobAlone)
	s.step("Compose is upgraded", s.upgradeOfCompose)
	s.step("a hook outside the fence", s.hookOutsideTheFence)
	s.step("external networks", s.externalNetworks)
	s.step("each device builds", s.imagesOfEachDevice)
	s.step("a job is pruned", s.jobIsPruned)
	s.step("containers are replaced", s.replacedContainers)
	s.step("edits are applied to some parts", s.partlyAppliedEdits)
	s.step("updates, pulls and prunes", s.imagesComeAndGo)
	s.step("service remove in an outage", s.removalInOutage)
}
