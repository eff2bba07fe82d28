package config

import (
	"errors"
	"maps"
	"os"
	"slices"

	"rookery/internal/lib/wholefile"
)

// SecretFiles are the contents of files with secrets, by path.
type SecretFiles map[string]secretFile

// Read returns the contents that the same files have now. A file that is being written keeps its content in f.
func (f SecretFiles) Read() SecretFiles {
	now, _ := f.ReadWhole()
	return now
}

// ReadWhole is Read, and also returns an error for a changed file that is being written.
func (f SecretFiles) ReadWhole() (now SecretFiles, unfinished error) {
	now = maps.Clone(f)
	for path, was := range f {
		noted := wholefile.Note(partsOf(path)...)
		is := readSecretFile(path)
		if is == was {
			continue
		}
		if err := noted.Check(); err != nil {
			unfinished = err
			continue
		}
		now[path] = is
	}
	return now, unfinished
}

// Missing returns the paths of the files that do not exist, sorted.
func (f SecretFiles) Missing() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(f)), func(path string) bool { return !f[path].isMissing })
}

// Equal reports whether the contents are equal.
func (f SecretFiles) Equal(other SecretFiles) bool { return maps.Equal(f, other) }

// source is what a configuration was read from.
type source struct {
	name    string
	text    []byte
	getenv  Getenv
	secrets SecretFiles
	zone    *secretFile   // node.zone_file as it was first read: new secrets do not change the zone
	old     bool          // see LoadOld
	adjust  func(*Config) // see Config.UntilRestart; nil for none
	waiting *source       // see Config.RevokedBy; nil for none
}

// load parses the text. It reads the files with secrets that are not in s.secrets, and the
// certificates if withCertificates is set.
func (s *source) load(withCertificates bool) (*Config, []Warning, error) {
	d := &document{
		findings: findings{file: s.name}, getenv: s.getenv, hostname: os.Hostname,
		readsFiles: withCertificates, unusable: SecretFiles{}, watched: s.secrets, old: s.old,
	}
	used := SecretFiles{}
	d.readSecret = func(path string) secretFile {
		if _, again := used[path]; again {
			return used[path]
		}
		file, ok := s.secrets[path]
		if !ok {
			file = readSecretFile(path)
		}
		used[path] = file
		return file
	}
	d.readZone = s.readZone
	c, warnings, err := d.parse(s.text)
	if hint := s.looksOld(); hint != nil {
		if lines := Errors(nil); errors.As(err, &lines) {
			lines = append(lines, hint)
			err = lines
		} else {
			warnings = append(warnings, Warning(*hint))
		}
	}
	switch {
	case len(d.unusable) > 0:
		return nil, warnings, &unusableFiles{err, d.unusable, s}
	case err != nil:
		return nil, warnings, err
	}
	c.source = new(*s)
	c.source.secrets = used
	if s.adjust != nil {
		s.adjust(c)
	}
	if s.waiting == nil {
		return c, warnings, nil
	}
	again := *s.waiting
	again.secrets = s.secrets
	waiting, _, err := again.load(false)
	if err != nil {
		return nil, warnings, err
	}
	return c.RevokedBy(waiting), warnings, nil
}

// unusableFiles are the errors of a configuration, some of which are about files with secrets.
type unusableFiles struct {
	error
	files SecretFiles
	from  *source
}

func (u *unusableFiles) Unwrap() error { return u.error }

// Unusable returns the files with secrets that Load could not use.
func Unusable(err error) SecretFiles {
	if of := new(unusableFiles); errors.As(err, &of) {
		return of.files
	}
	return nil
}

// DespiteMissing takes the result of Load for a reload of c. If files with secrets that c names are missing, it loads
// again with what c has of them, so that they hold back no other change. WithSecrets applies their deletion.
func (c *Config) DespiteMissing(next *Config, warnings []Warning, err error) (*Config, []Warning, error) {
	refused, ok := errors.AsType[*unusableFiles](err)
	if !ok {
		return next, warnings, err
	}
	again := *refused.from
	again.secrets = maps.Clone(c.SecretFiles())
	maps.DeleteFunc(again.secrets, func(path string, _ secretFile) bool { return !refused.files[path].isMissing })
	return again.load(true)
}

// SecretFiles returns the files with secrets that the configuration names, as they were when it was
// read.
func (c *Config) SecretFiles() SecretFiles {
	if c.source == nil {
		return nil
	}
	return c.source.secrets
}

// WithSecrets returns the same configuration with other contents of its files with secrets. A file that
// cannot be used keeps its former content, and is an error, unless it is that of a limited token. A missing file with
// a client's secret counts as empty. It returns c itself if nothing changes.
func (c *Config) WithSecrets(now SecretFiles) (*Config, error) {
	var errs []error
	for _, path := range slices.Sorted(maps.Keys(now)) {
		if was, isNamed := c.SecretFiles()[path]; !isNamed || was == now[path] {
			continue
		}
		with := *c.source
		with.secrets = maps.Clone(with.secrets)
		with.secrets[path] = now[path]
		next, _, err := with.load(false)
		if err != nil {
			errs = append(errs, err)
			continue
		}
		next.Admin.KeepTokens(&c.Admin)
		c = next
	}
	return c, errors.Join(errs...)
}
