// Package systemd tests the Debian package and its service with a real systemd. The tests boot
// containers from a Debian root file system, which mmdebstrap creates once in the user's cache
// directory. The containers are devices on a network of integration/lab.
//
// The exported names are the equipment that bench/services shares with these tests.
package systemd
