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
		"After a failover or a move, all parts start, with the files and images of the new holder. Your stops do not move along, but they count again when the service returns after a reboot."}
	handedOver = Exception{"A stopped unit",
		"Without `--on-stop wait`, `systemctl stop` moves the service to a standby, where all its units start."}
	heldBack = Exception{"Dependents",
		"A part that has ended stays down while a part that it needs waits for you. It follows when that part runs again."}
	outdated = Exception{"Older images",
		"edgeraft does not start an image that is older than one that has used the data. The part waits for you, or the project starts with the newer image. " +
			"If the accepted files name the older image, the whole service may stop or move."}
	hooked = Exception{"Hooks",
		"If the tag of a part with a `pre_start` hook has moved, the project follows its tags at its next start."}
	unfinished = Exception{"Migrations",
		"A one-off container runs again when the whole service starts, once the parts that it needs work. " +
			"If a migration fails or is killed, the parts that need it wait for `docker compose up -d`."}
	edited = Exception{"Changed files",
		"If you change the data of a Compose project while the service is down, its parts wait for you."}
	recreated = Exception{"Recreated containers",
		"`docker compose up` and `create` replace the containers that edgeraft has made, even if nothing has changed. One that your command does not start stays down. " +
			"When the whole service starts, edgeraft may make a removed container again, but your stop still stands."}
	reconfigured = Exception{"Settings",
		"All parts get the settings of the accepted files when the project follows its tags. " +
			"A container also gets them at the next start of the service if you have edited the files again within seconds of making it."}
	pruned = Exception{"Pruning",
		"`docker system prune` also removes the containers that are only down for an outage, a restart or another part. Their parts wait for `docker compose up -d`. " +
			"If it has removed their images too, `edgeraft service start` needs a device that has them."}
	unheard = Exception{"Unheard commands",
		"edgeraft cannot hear a stop through Docker's API while the part is down, or while edgeraft itself stops the service. " +
			"It can also miss a command while its supervisor does not run, or in the moment before a power cut or a restart of dockerd."}
	disturbed = Exception{"Colliding commands",
		"A command can fail, or be undone, if it meets a fault or the moment in which edgeraft replaces the containers. Type it again. " +
			"A pull in that moment takes effect at once, and a part that is left without a container waits for `docker compose up -d`. " +
			"If you start a part in that moment, the containers that were not replaced yet keep their images."}
)
