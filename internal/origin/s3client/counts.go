package s3client

// Counts returns the number of requests sent and of body bytes received since the client was created.
func (c *Client) Counts() (requests, bytes uint64) {
	for _, byOutcome := range c.count.requests {
		for _, n := range byOutcome {
			requests += n.Get()
		}
	}
	return requests, c.count.bytes.Get()
}
