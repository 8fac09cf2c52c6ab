package boltlog

import "fmt"

// formatBarred is the version of the identity file after BarEarlierReleases, numbered after release 0.6. The content
// is the same.
const formatBarred = 6

func (f identityFile) format() byte {
	if f.barred {
		return formatBarred
	}
	return format
}

// BarEarlierReleases makes releases up to 0.5 refuse this directory with ErrVersion. That is durable when it returns,
// and lasts until Replace.
func (l *Log) BarEarlierReleases() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.closed {
		return fmt.Errorf("bar earlier releases: %w", ErrClosed)
	}
	known, err := readIdentity(l.dir)
	if err != nil {
		return fmt.Errorf("bar earlier releases: %w", err)
	}
	if !known.valid {
		return fmt.Errorf("bar earlier releases: the identity file in %s is damaged or missing; a restart writes it anew", l.dir)
	}
	known.barred = true
	if err := writeIdentity(l.dir, known); err != nil {
		return fmt.Errorf("bar earlier releases: %w", err)
	}
	return nil
}
