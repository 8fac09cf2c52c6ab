package partsim

// Exception is a way in which a service may differ from the same programs on one plain device.
type Exception struct {
	Name string
	Text string // for the manual
}

// Exceptions has all that the judge allows.
var Exceptions = []Exception{moved, handedOver, heldBack, outdated, unfinished, edited, recreated, pruned, unheard, disturbed}

var (
	moved = Exception{"A new holder",
		"After a failover or a move, all parts start, with the files and images of the new holder. Your stops do not move along."}
	handedOver = Exception{"A stopped unit",
		"Without `--on-stop wait`, `systemctl stop` moves the service to a standby."}
	heldBack = Exception{"Dependents",
		"A part that has ended stays down while a part that it needs waits for you. It follows when you start that part."}
	outdated = Exception{"Older images",
		"edgeraft does not start an image that is older than one that has used the data. The part waits for you, or the project starts with the newer image. " +
			"If the accepted files name the older image, the whole service may stop or move."}
	unfinished = Exception{"Migrations",
		"A job runs again when the whole service starts. If a migration fails or is killed, the parts that need it wait for `docker compose up -d`."}
	edited = Exception{"Changed files",
		"If you change the data of a Compose project while the service is down, its parts wait for you."}
	recreated = Exception{"Recreated containers",
		"`docker compose up` and `create` replace the containers that edgeraft has made, even if nothing has changed. One that your command does not start stays down."}
	pruned = Exception{"Pruning",
		"`docker system prune` also removes the containers that are only down for an outage or a restart. Their parts wait for `docker compose up -d`."}
	unheard = Exception{"Unheard commands",
		"edgeraft cannot hear a stop through Docker's API while the part is down or edgeraft itself starts or stops it. " +
			"It can also miss a command while its supervisor does not run, or in the moment before a power cut or a restart of dockerd."}
	disturbed = Exception{"Colliding commands",
		"A command can fail, or be undone, if it meets a fault or the moment in which edgeraft replaces the containers. Type it again."}
)
