package main

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path"
	"path/filepath"
	"time"

	"rookery/internal/object"
	"rookery/internal/prewarm"
)

// uploadTimeout limits a request with a list of keys.
const uploadTimeout = time.Hour

// sendKeys starts a task with the names in a file, or from stdin if it is "-". The list is sent while it is read.
func sendKeys(ctx context.Context, node *client, body map[string]any, list string, stdin io.Reader, task *prewarm.Task) error {
	if list != "-" {
		state, err := os.Stat(list)
		if err != nil {
			return err
		}
		if state.Size() > prewarm.MaxListBytes {
			return fmt.Errorf("%s has %s, and a list may have %s: use several lists, or --prefix", list, size(state.Size()), size(prewarm.MaxListBytes))
		}
	}
	timeout := node.http.Timeout
	node.http.Timeout = uploadTimeout
	defer func() { node.http.Timeout = timeout }()
	read, write := io.Pipe()
	listed := make(chan error, 1)
	go func() {
		err := writeKeys(ctx, write, body, list, stdin)
		write.CloseWithError(err)
		listed <- err
	}()
	err := node.do(ctx, http.MethodPost, prewarmPath, read, task, http.StatusAccepted)
	_ = read.Close() // ends writeKeys if the node has refused the list
	if failed := <-listed; failed != nil && !errors.Is(failed, io.ErrClosedPipe) {
		return fmt.Errorf("%s: %w", list, failed)
	}
	return err
}

// writeKeys writes the request's JSON.
func writeKeys(ctx context.Context, w io.Writer, body map[string]any, list string, stdin io.Reader) error {
	head, err := json.Marshal(body)
	if err != nil {
		return err
	}
	to := bufio.NewWriter(w)
	_, _ = to.Write(head[:len(head)-1]) // without the brace; Flush returns the error
	separator, source := `,"keys":[`, ""
	reader := prewarm.ListReader{
		Open: func(name string) (io.ReadCloser, error) {
			if list == "-" {
				return io.NopCloser(stdin), nil
			}
			return openPart(list, name)
		},
		IsSource: func(bucket string) bool { // the node decides whether it is the right one
			if source == "" {
				source = bucket
			}
			return bucket == source
		},
		Add: func(o object.Listed) error {
			text, err := json.Marshal(o.Name)
			if err != nil {
				return err
			}
			_, _ = to.WriteString(separator)
			separator = ","
			_, err = to.Write(text)
			return err
		},
	}
	if err := reader.Read(ctx, list); err != nil {
		return err
	}
	if separator != "," {
		return errors.New("there are no keys in it")
	}
	_, _ = to.WriteString("]")
	if source != "" {
		fmt.Fprintf(to, `,"s3_bucket":%s`, quoteJSON(source))
	}
	_, _ = to.WriteString("}")
	return to.Flush()
}

func quoteJSON(text string) []byte {
	quoted, _ := json.Marshal(text) // strings cause no errors
	return quoted
}

// openPart opens a list, or a file that it names with its key at S3: it is in the folder of the list, or in the
// folder data beside that, as at S3.
func openPart(list, name string) (io.ReadCloser, error) {
	if name == list {
		return os.Open(list)
	}
	folder, file := filepath.Dir(list), path.Base(name)
	part, err := os.Open(filepath.Join(folder, file))
	if errors.Is(err, os.ErrNotExist) {
		part, err = os.Open(filepath.Join(folder, "..", "data", file))
	}
	if errors.Is(err, os.ErrNotExist) {
		return nil, fmt.Errorf("%s is neither in %s nor in the folder data beside it: download it too, or use --manifest with the place at S3", file, folder)
	}
	return part, err
}
