package main

import (
	"encoding/json"
	"fmt"
	"os"
	"strings"

	v1 "github.com/google/go-containerregistry/pkg/v1"
)

// lastStage reads the instructions of a Dockerfile's last stage, except COPY: layer knows the files.
// args are the values of ARG. An instruction that it does not know is an error.
func lastStage(text string, args map[string]string) (v1.Config, error) {
	var c v1.Config
	for line := range strings.Lines(text[strings.LastIndex(text, "\nFROM ")+1:]) {
		name, value, _ := strings.Cut(strings.TrimSpace(line), " ")
		if err := apply(&c, name, value, args); err != nil {
			return c, fmt.Errorf("%q: %w", strings.TrimSpace(line), err)
		}
	}
	return c, nil
}

// apply adds one instruction to an image's configuration.
func apply(c *v1.Config, name, value string, args map[string]string) error {
	switch name {
	case "", "#", "FROM", "ARG", "COPY":
		return nil
	case "USER":
		c.User = value
	case "EXPOSE":
		c.ExposedPorts = map[string]struct{}{value + "/tcp": {}}
	case "ENTRYPOINT":
		return json.Unmarshal([]byte(value), &c.Entrypoint)
	case "CMD":
		return json.Unmarshal([]byte(value), &c.Cmd)
	case "LABEL":
		if c.Labels == nil {
			c.Labels = map[string]string{}
		}
		key, text, _ := strings.Cut(value, "=")
		c.Labels[key] = os.Expand(strings.Trim(text, `"`), func(arg string) string { return args[arg] })
	default:
		return fmt.Errorf("make image does not support this instruction")
	}
	return nil
}
