package hub

import (
	"context"
	"encoding/json"
	"strings"

	"rookery/internal/object"
	"rookery/internal/object/hubname"
)

// ref finds the commit of a branch or tag.
func (c *call) ref(ctx context.Context) (*entity, error) {
	text, _, err := c.readJSON(ctx, "expand=sha")
	if err != nil {
		return nil, err
	}
	commit, err := c.commitIn(text)
	if err != nil {
		return nil, err
	}
	if commit == "" {
		return nil, broken("a revision without its commit")
	}
	field := object.Field{Name: hubname.CommitField, Value: commit}
	return inMemory([]byte(commit), "text/plain", c.hub.untilRefresh(), field), nil
}

// commitIn returns the commit that is named in text, the Hub's JSON description of a repository. It returns "" if the
// description names no commit.
func (c *call) commitIn(text []byte) (string, error) {
	var repo struct{ ID, SHA string }
	err := json.Unmarshal(text, &repo)
	switch named, isValid := hubname.ParseRepo(c.name.Repo.Kind + "/" + repo.ID); {
	case err != nil, repo.SHA != "" && !hubname.IsCommit(repo.SHA):
		return "", broken("an invalid description of a repository")
	case isValid && named != c.name.Repo && strings.EqualFold(named.ID, c.name.Repo.ID):
		return "", movedTo(repo.ID)
	}
	return repo.SHA, nil
}
