package config

// GraphQL configures a bucket's GraphQL endpoint. It is the zero value unless it is enabled.
type GraphQL struct {
	Enabled   bool
	MaxCost   int   // points of one query
	MaxAnswer int64 // bytes
	SignURLs  bool
}

func (b *Bucket) graphQLSection() value {
	g := &b.GraphQL
	return switched(g, &g.Enabled, "Serve [GraphQL](../features/events.md#graphql) at `/<name>?graphql`", keys{
		key("max_cost", units(&g.MaxCost, 1, 1000, 1, 100_000), "2500",
			"Most [points](../features/events.md#query-cost-and-limits) per query"),
		key("max_answer", size(&g.MaxAnswer, 4*mib, 1024, 64*mib), "1MiB", "Largest response"),
		key("sign_urls", boolean(&g.SignURLs, false), "true",
			"Sign the field `url` with the first key in `auth.signed_urls`. Anybody with that URL can read the object"),
	}, func(s *section) {
		if g.SignURLs && len(b.Auth.SignedURLs.Keys) == 0 {
			s.fail("sign_urls", "needs a key in auth.signed_urls.keys")
		}
	})
}
