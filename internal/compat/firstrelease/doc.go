// Package firstrelease reads the databases and backups of release 0.1, and converts them to
// today's formats. It never writes a file.
//
// Log indexes, terms and cluster time stay as they were, so a compare-and-set, a watch and a TTL
// continue across the upgrade. The members do not: an ID of release 0.1 is random, while today's is
// the hash of a public key. An imported log therefore has one member, and the others join it.
package firstrelease
