// Package services measures supervised services, and runs fault campaigns against them, on the Debian
// containers of integration/systemd. bench/services.sh, bench/programs.sh and bench/data.sh run it.
package services
