package config

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"rookery/internal/lib/savedtext"
)

// maxSecretBytes bounds a file with a secret.
const maxSecretBytes = 64 << 10

// emptySecret is the problem of a file that has nothing but blanks.
const emptySecret = "is empty"

// secretFile is the content of a file with secrets, or the reason why it cannot be read.
type secretFile struct {
	text, problem string
	isDirectory   bool
	isMissing     bool
}

// orFile adds a second key to a secret: <name>_file, a file that has the secret alone. path is its
// field. One of the two keys may be given.
func orFile(k keySpec, path *string, example string) keys {
	return orFileWith(k, path, example, (*section).readSecret)
}

// orRevocableFile is orFile for a secret with which the node verifies its clients. An empty file revokes the secret.
func orRevocableFile(k keySpec, path *string, example string) keys {
	return orFileWith(k, path, example, (*section).readCredential)
}

// readCredential is readSecret, but only warns of an empty file. readConfig then removes the credential. A file that
// has vanished under a running node counts as empty. A path that has never worked is more likely a mistake.
func (s *section) readCredential(key, path string, fill func(secretFile) (problem string)) {
	isEmpty := s.fillSecret(path, func(secretFile) string { return "" }) == emptySecret
	if !isEmpty && !s.doc.watched[path].isMissing {
		s.readSecret(key, path, fill)
		return
	}
	s.doc.hasEmptied = true
	state := emptySecret
	if !isEmpty {
		state = "is missing"
	}
	s.doc.warn(s.where(key), "%s: %s %s, so the secret matches nothing", s.key(key), path, state)
}

// secretReader reads the file of a key, and reports what is wrong with it. See section.readSecret.
type secretReader func(s *section, key, path string, fill func(secretFile) (problem string))

// orFileWith is orFile with another way to report a file that cannot be used.
func orFileWith(k keySpec, path *string, example string, read secretReader) keys {
	name := k.name + "_file"
	v := text(path, filePath, "")
	v.reloadable = k.reloadable
	readPath, required := v.read, k.required
	v.read = func(s *section, key string) {
		readPath(s, key)
		switch {
		case required && !s.has(key):
			s.missing(k.name)
		case s.has(key) && s.has(k.name):
			s.fail(key, "give %s or %s, not both", k.name, key)
		case *path != "":
			read(s, key, *path, func(file secretFile) string {
				if file.isDirectory {
					return "is a directory"
				}
				return k.fill(file.text)
			})
		}
	}
	k.required = false
	k.value = k.shownIf(func() bool { return *path == "" })
	return keys{
		k, key(name, v, example,
			"Reads `"+k.name+"` from a file instead"),
	}
}

// readSecret is fillSecret for a file that the configuration needs. It reports a problem as an error of the key.
func (s *section) readSecret(key, path string, fill func(secretFile) (problem string)) {
	if problem := s.fillSecret(path, fill); problem != "" {
		s.doc.unusable[path] = s.doc.readSecret(path)
		s.fail(key, "%s: %s", path, problem)
	}
}

// fillSecret passes the text of a secret's file to fill, without blanks around it. Both return what is wrong with the
// file, or "".
func (s *section) fillSecret(path string, fill func(secretFile) (problem string)) (problem string) {
	if s.doc.readSecret == nil || s.off {
		return ""
	}
	file := s.doc.readSecret(path)
	file.text = strings.TrimSpace(file.text)
	switch {
	case file.problem != "":
		return file.problem
	case file.text == "" && !file.isDirectory:
		return emptySecret
	}
	return fill(file)
}

// readSecretFile reads a file with secrets, as any editor saved it. A directory is read as a file of
// credentials.
func readSecretFile(path string) secretFile {
	info, err := os.Stat(path)
	switch {
	case err != nil:
		return secretFile{problem: cause(err), isMissing: errors.Is(err, fs.ErrNotExist)}
	case info.IsDir():
		return readCredentialsDirectory(path)
	case !info.Mode().IsRegular():
		return secretFile{problem: "is not a regular file"} // a pipe could be read only once
	}
	file, err := os.Open(path)
	if err != nil {
		return secretFile{problem: cause(err)}
	}
	defer file.Close()
	text, err := io.ReadAll(io.LimitReader(file, maxSecretBytes+1))
	switch {
	case err != nil:
		return secretFile{problem: cause(err)}
	case len(text) > maxSecretBytes:
		return secretFile{problem: fmt.Sprintf("is larger than %d bytes", maxSecretBytes)}
	}
	return secretFile{text: string(savedtext.UTF8(text))}
}

// readCredentialsDirectory reads a directory with a file for each part of S3 credentials, which is how
// Kubernetes mounts a Secret. It returns their names and contents as lines of a credentials file.
func readCredentialsDirectory(path string) secretFile {
	parts, err := credentialFiles(path)
	if err != nil {
		return secretFile{problem: cause(err)}
	}
	var lines strings.Builder
	for _, at := range parts {
		name, part := filepath.Base(at), readSecretFile(at)
		if part.problem != "" {
			return secretFile{problem: name + ": " + part.problem}
		}
		fmt.Fprintf(&lines, "%s=%s\n", name, strings.TrimSpace(part.text))
	}
	return secretFile{text: lines.String(), isDirectory: true}
}

// credentialFiles returns the paths of the parts of credentials in a directory.
func credentialFiles(directory string) (paths []string, err error) {
	entries, err := os.ReadDir(directory)
	for _, entry := range entries {
		if !slices.Contains(credentialKeys, strings.ToLower(entry.Name())) {
			continue
		}
		at := filepath.Join(directory, entry.Name())
		if info, err := os.Stat(at); err != nil || !info.IsDir() {
			paths = append(paths, at)
		}
	}
	return paths, err
}

// cause returns an error without the path, which the message has already.
func cause(err error) string {
	if at, ok := errors.AsType[*fs.PathError](err); ok {
		return at.Err.Error()
	}
	return err.Error()
}
