package partsim

// Exception is a way in which a service may differ from the same programs on one plain device.
type Exception struct {
	Name string
	Text string // for the manual
}

// Exceptions has all that the judge allows.
var Exceptions = []Exception{moved, handedOver, heldBack, outdated, hooked, unfinished, edited, recreated, reconfigured, pruned, unheard, disturbed}

var (
	moved = Exception{"A new holder",
		"After a failover or a move, all units and containers start, with the files and images of the new holder. " +
			"Those that you had stopped are stopped again if the service returns after a reboot."}
	handedOver = Exception{"A stopped unit",
		"With `--on-stop move`, `systemctl stop` moves the service to a standby, where all its units start."}
	heldBack = Exception{"Dependents",
		"A unit or container that has exited is not restarted while you keep one of its dependencies stopped."}
	outdated = Exception{"Older images",
		"edgeraft does not start an image that is older than one that has used the data. The container stays down, or the project starts with the newer image. " +
			"If the Compose files name the older image, the whole service may stop or move."}
	hooked = Exception{"Hooks",
		"If you pull a newer image for a container with a `pre_start` hook, the next start of the project uses all pulled images."}
	unfinished = Exception{"Migrations",
		"A one-off container runs again when the whole service starts. " +
			"If a database migration fails or is killed, the containers that need it stay down until `docker compose up -d`."}
	edited = Exception{"Changed files",
		"If you change the data of a Compose project while the service is down, its containers stay down until you start them."}
	recreated = Exception{"Recreated containers",
		"`docker compose up` and `create` replace the containers that edgeraft has made, even if nothing has changed. " +
			"Those that your command does not start stay down. edgeraft may create a container again that you have removed, but does not start it."}
	reconfigured = Exception{"Settings",
		"If you apply an edit of the Compose files to only some containers, the others get it " +
			"whenever the project starts with the pulled images, as after a failover. " +
			"If you edit the files again within seconds of `up -d`, the next start of the service has the earlier settings."}
	pruned = Exception{"Pruning",
		"`docker system prune` also removes containers that are only down for the moment, as in an outage. They stay down until `docker compose up -d`. " +
			"If their images are gone too, `edgeraft service start` needs a device that has them."}
	unheard = Exception{"Missed commands",
		"edgeraft misses a stop through Docker's API while the container is down, or while edgeraft itself stops the service. " +
			"It can also miss a command while its supervisor does not run, or just before a power cut or a restart of dockerd."}
	disturbed = Exception{"Colliding commands",
		"A command can fail or be undone if it coincides with a fault, or with the moment in which edgeraft replaces the containers. " +
			"That can leave containers missing, or on a mix of old and pulled images. Type the command again, or `docker compose up -d`."}
)
