package main

import "rookery/internal/config"

type migrateCmd struct {
	File string `arg:"" help:"The configuration file of Yatagarasu." placeholder:"FILE"`
}

// Help returns the last part of the --help text.
func (migrateCmd) Help() string {
	return "Comments in the new file say what changed and why. " +
		"The sizes of the cache and of secrets are checked with the\n" +
		"variables of the environment that are set.\n\n" +
		"Example:\n\n\trookery migrate yatagarasu.yaml > rookery.yaml\n\trookery check --config rookery.yaml\n"
}

// Run prints the translated file.
func (c *migrateCmd) Run(p *process) error {
	text, err := config.Migrate(c.File, p.getenv)
	if err != nil {
		return err
	}
	_, err = p.stdout.Write(text)
	return err
}
