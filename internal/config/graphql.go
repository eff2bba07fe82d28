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
	return switched(g, &g.Enabled, "Answer queries at `/<name>?graphql`. See [GraphQL](../features/graphql.md)", keys{
		key("max_cost", units(&g.MaxCost, 1, 1000, 1, 100_000), "2500",
			"The most [points](../features/graphql.md#cost) of one query: 13 for a list, "+
				"1 for an object's metadata or its tags"),
		key("max_answer", size(&g.MaxAnswer, 4*mib, 1024, 64*mib), "1MiB", "The greatest size of an answer"),
		key("sign_urls", boolean(&g.SignURLs, false), "true",
			"Sign the field `url` with the first key in `auth.signed_urls`. "+
				"Whoever gets such a URL can read the object until it expires"),
	}, func(s *section) {
		if g.SignURLs && len(b.Auth.SignedURLs.Keys) == 0 {
			s.fail("sign_urls", "needs a key in auth.signed_urls.keys")
		}
	})
}
