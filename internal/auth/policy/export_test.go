package policy

// CheckAddress returns the error with which the client refuses a connection to an address. It
// connects to nothing.
func (s Server) CheckAddress(address string) error {
	return s.dialer().Control("tcp", address, nil)
}
