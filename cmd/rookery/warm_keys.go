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
	"time"

	"rookery/admin"
	"rookery/internal/object"
	"rookery/internal/prewarm"
)

// uploadTimeout limits a request with a list of keys.
const uploadTimeout = time.Hour

// sendKeys starts a task with the names in a file, or from stdin if it is "-". The list is sent while it is read.
func sendKeys(
	ctx context.Context, node *client, body map[string]any, list string, stdin io.Reader, task *admin.PrewarmTask,
) error {
	if list != "-" {
		state, err := os.Stat(list)
		if err != nil {
			return err
		}
		if state.Size() > prewarm.MaxListBytes {
			return fmt.Errorf("%s has %s, and a list may have %s: use several lists, or --prefix",
				list, size(state.Size()), size(prewarm.MaxListBytes))
		}
	}
	timeout := node.http.Timeout
	node.http.Timeout = uploadTimeout
	defer func() { node.http.Timeout = timeout }()
	read, write := io.Pipe()
	listed, file := make(chan error, 1), &keyFile{path: list, stdin: stdin}
	go func() {
		err := writeKeys(ctx, write, body, file)
		write.CloseWithError(err)
		listed <- err
	}()
	err := node.do(ctx, http.MethodPost, prewarmPath, read, task, http.StatusAccepted)
	_ = read.Close() // ends writeKeys if the node has refused the list
	if failed := <-listed; failed != nil && !errors.Is(failed, io.ErrClosedPipe) {
		return fmt.Errorf("%s: %w", list, failed)
	}
	if file.warning != "" {
		task.Warnings = append(task.Warnings, file.warning)
	}
	return err
}

// writeKeys writes the request's JSON.
func writeKeys(ctx context.Context, w io.Writer, body map[string]any, file *keyFile) error {
	head, err := json.Marshal(body)
	if err != nil {
		return err
	}
	to := bufio.NewWriter(w)
	_, _ = to.Write(head[:len(head)-1]) // without the brace; Flush returns the error
	separator := `,"keys":[`
	err = file.read(ctx, func(o object.Listed) error {
		_, _ = to.WriteString(separator)
		separator = ","
		_, err := to.Write(quoteJSON(o.Name))
		return err
	})
	if err != nil {
		return err
	}
	_, _ = to.WriteString("]")
	if file.s3Bucket != "" {
		fmt.Fprintf(to, `,"s3_bucket":%s`, quoteJSON(file.s3Bucket))
	}
	_, _ = to.WriteString("}")
	return to.Flush()
}

func quoteJSON(text string) []byte {
	quoted, _ := json.Marshal(text) // strings cause no errors
	return quoted
}
