// Package parse has one reader for each kind of value that people type or paste. Flags, variables, the
// configuration file and the socket share them.
//
// A reader accepts a form that can mean only one thing, and refuses the others with the cause.
package parse
