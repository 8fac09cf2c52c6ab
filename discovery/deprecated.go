package discovery

// Usable returns the names of the interfaces that Run would use now with this Config.Interfaces.
//
// Deprecated: Use Status.Interfaces, or Addresses.
func Usable(interfaces []string) []string {
	links, err := readLinks(interfaces)
	if err != nil {
		return nil
	}
	return linkNames(links)
}
