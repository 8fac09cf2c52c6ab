package capture

// Notes returns sentences on what does not follow to the standbys. Any goroutine may call it.
func (s *Source) Notes() []string { return nil }
