package silence

import (
	"net"
	"slices"
	"testing"
)

// A program runs on between the listing of its descriptors and the access to each of them.
func TestConnectionIsReachedAfterItsDescriptorHasChanged(t *testing.T) {
	for name, change := range map[string]string{
		"closed":                     "3<&- 4<&-",
		"given to a file":            "3</dev/null 4</dev/null",
		"given to an inherited one":  "3<&0 4<&0",
		"given to the other of both": "3<&6 4<&5",
	} {
		t.Run(name, func(t *testing.T) {
			listener := listen(t, "127.0.0.1")
			inherited, err := net.Dial("tcp", listener.Addr().String())
			must(t, err)
			defer inherited.Close()
			control := accept(t, listener)
			file, err := inherited.(*net.TCPConn).File()
			must(t, err)
			defer file.Close()

			program := shell(t, "", listener.Addr(),
				"exec 3<>/dev/tcp/$0/$1 4<>/dev/tcp/$0/$1; echo; read line; exec 5<&3 6<&4 "+change+"; echo; read line")
			program.Stdin = file
			program.Stdout = file
			must(t, program.Start())
			t.Cleanup(func() { _ = program.Wait() }) // the end of the test kills it
			want := []string{accept(t, listener).RemoteAddr().String(), accept(t, listener).RemoteAddr().String()}
			awaitByte(t, control)

			var reached []string
			must(t, eachSocket([]int{program.Process.Pid}, func(socket int) error {
				reached = append(reached, endsOf(socket).own.String())
				if len(reached) == 1 {
					_, err := control.Write([]byte("\n"))
					must(t, err)
					awaitByte(t, control)
				}
				return nil
			}))
			slices.Sort(want)
			slices.Sort(reached)
			if !slices.Equal(reached, want) {
				t.Errorf("reached %v, want %v", reached, want)
			}
		})
	}
}
