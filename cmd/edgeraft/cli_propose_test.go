package main

import (
	"path/filepath"
	"testing"

	"github.com/edgeraft/edgeraft/internal/test/testenv"
)

func TestProposePrintsAResultThatIsNoJSON(t *testing.T) {
	a := serveFake(t, filepath.Join(testenv.ShortDir(t), "s"), answers(map[string]string{
		"POST /v1/propose": `{"index":7,"term":1,"result_base64":"bm90ZSAx"}`,
	}))
	if got := a.run(t, "", "propose", "milk"); got.stdout != "7\nnote 1\n" {
		t.Errorf("%+v", got)
	}
}
