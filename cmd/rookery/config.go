package main

import "rookery/internal/config"

type configCmd struct {
	Schema schemaCmd `cmd:"" help:"Print the JSON Schema of configuration files, for editors."`
}

type schemaCmd struct{}

// Help is the end of what --help prints.
func (schemaCmd) Help() string {
	return "An editor with a YAML language server then completes and explains keys. " +
		"Rules between keys are for rookery check alone.\n\n" +
		"Example:\n\n\trookery config schema > rookery.schema.json\n\n" +
		"and in the first line of the configuration file:\n\n\t# yaml-language-server: $schema=rookery.schema.json\n"
}

// Run prints the schema.
func (schemaCmd) Run(p *process) error {
	_, err := p.stdout.Write(config.Schema())
	return err
}
