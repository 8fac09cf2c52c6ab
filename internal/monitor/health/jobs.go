package health

import (
	"fmt"
	"strings"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/sys/format"
)

// maxFailedJobs limits the findings about jobs.
const maxFailedJobs = 32

// FailedJob is a key below api.KeyJobFailed, with its value.
type FailedJob struct{ Key, Cause string }

// ReadFailedJobs takes a function that returns the first key with a prefix after another key, or "".
func ReadFailedJobs(next func(prefix, after string) (key string, value []byte)) (all []FailedJob) {
	for key, value := next(api.KeyJobFailed, ""); key != "" && len(all) < maxFailedJobs; key, value = next(api.KeyJobFailed, key) {
		all = append(all, FailedJob{Key: key, Cause: fmt.Sprintf("%.300s", value)})
	}
	return all
}

func jobFailed(f *Facts) (all []found) {
	for _, j := range f.FailedJobs {
		job, member, _ := strings.Cut(strings.TrimPrefix(j.Key, api.KeyJobFailed), "/")
		all = append(all, found{
			device:  f.nameOf(member),
			subject: job,
			text:    fmt.Sprintf("The cron job %s could not start on %s.", job, f.nameOf(member)),
			detail:  "Its error: " + j.Cause,
			next:    format.Command("edgeraft delete %s", j.Key) + "   (to dismiss this before its next run)",
		})
	}
	return all
}
