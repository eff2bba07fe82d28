package config

import (
	"fmt"
	"io"
	"os"
)

// MaxFileBytes bounds a configuration file.
const MaxFileBytes = 1 << 20

// Getenv returns a variable of the environment, as os.LookupEnv does.
type Getenv = func(name string) (value string, ok bool)

// Load reads and checks the file at path, and the certificates and secrets in files that it names. The
// error wraps Errors if the file could be read. Warnings are returned with and without an error.
func Load(path string, getenv Getenv) (*Config, []Warning, error) {
	text, err := readFile(path)
	if err != nil {
		return nil, nil, err
	}
	return (&source{name: path, text: text, getenv: getenv}).load(true)
}

func readFile(path string) ([]byte, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, fmt.Errorf("read configuration: %w", err)
	}
	defer file.Close()
	text, err := io.ReadAll(io.LimitReader(file, MaxFileBytes+1))
	if err != nil {
		return nil, fmt.Errorf("read configuration: %w", err)
	}
	return text, nil
}

// Parse checks a configuration without opening the files that it names. name is the file's name
// in errors and warnings, and getenv resolves ${NAME}. The error is always Errors.
func Parse(name string, text []byte, getenv Getenv) (*Config, []Warning, error) {
	return parse(name, text, getenv, os.Hostname)
}

func parse(name string, text []byte, getenv Getenv, hostname func() (string, error)) (*Config, []Warning, error) {
	return (&document{findings: findings{file: name}, getenv: getenv, hostname: hostname}).parse(text)
}

func (d *document) parse(text []byte) (*Config, []Warning, error) {
	var c *Config
	switch root := d.open(text); {
	case root == nil:
	case d.old || root.isOld():
		c = d.readOld(root)
	default:
		c = readConfig(root)
		d.close()
	}
	errs, warnings := d.sorted()
	if len(errs) > 0 {
		return nil, warnings, errs
	}
	return c, warnings, nil
}
