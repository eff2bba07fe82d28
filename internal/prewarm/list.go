package prewarm

import (
	"bufio"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"

	"rookery/internal/object"
)

// MaxObjects is the longest list of a task.
const MaxObjects = 10_000_000

// errTooLong refuses a list.
var errTooLong = fmt.Errorf("the list has more than %d objects: use several tasks, for example with longer prefixes",
	MaxObjects)

// list is a task's list of objects. It is in a file, because it may have millions of names.
//
// Each object is its size plus 1, or 0 if that is unknown; how many bytes its name shares with the
// name before it; the length of the rest; and the rest.
type list struct {
	path string
	Listed
}

// remove deletes the file of a list, which may be nil.
func (l *list) remove() {
	if l != nil {
		_ = os.Remove(l.path) // also removed at the next start
	}
}

// listWriter creates a list.
type listWriter struct {
	list
	file *os.File
	to   *bufio.Writer
	last string
}

func createList(path string) (*listWriter, error) {
	file, err := os.OpenFile(path, os.O_CREATE|os.O_TRUNC|os.O_WRONLY, 0o600)
	if err != nil {
		return nil, err
	}
	return &listWriter{list: list{path: path}, file: file, to: bufio.NewWriter(file)}, nil
}

func (w *listWriter) add(o object.Listed) error {
	if w.Objects == MaxObjects {
		return errTooLong
	}
	shared := 0
	for shared < min(len(o.Name), len(w.last)) && o.Name[shared] == w.last[shared] {
		shared++
	}
	w.last = o.Name
	w.Objects++
	if o.Size < 0 {
		w.Unsized++
	} else {
		w.Bytes += o.Size
	}
	var head [3 * binary.MaxVarintLen64]byte
	b := binary.AppendUvarint(head[:0], uint64(max(o.Size, -1)+1))
	b = binary.AppendUvarint(b, uint64(shared))
	b = binary.AppendUvarint(b, uint64(len(o.Name)-shared))
	if _, err := w.to.Write(b); err != nil {
		return err
	}
	_, err := w.to.WriteString(o.Name[shared:])
	return err
}

// close ends the list. After an error the file is removed.
func (w *listWriter) close(err error) (*list, error) {
	if err == nil {
		err = w.to.Flush()
	}
	if err = errors.Join(err, w.file.Close()); err != nil {
		_ = os.Remove(w.path) // also removed at the next start
		return nil, err
	}
	return &w.list, nil
}

var errList = errors.New("the list's file is damaged")

// each passes the objects to use, in their order, until use returns an error or ctx ends.
func (l *list) each(ctx context.Context, use func(object.Listed) error) error {
	file, err := os.Open(l.path)
	if err != nil {
		return err
	}
	defer file.Close()
	from, name := bufio.NewReader(file), []byte(nil)
	for range l.Objects {
		size, err1 := binary.ReadUvarint(from)
		shared, err2 := binary.ReadUvarint(from)
		length, err3 := binary.ReadUvarint(from)
		if errors.Join(err1, err2, err3) != nil || shared > uint64(len(name)) || length > object.MaxNameBytes {
			return errList
		}
		name = append(name[:shared], make([]byte, length)...)
		if _, err := io.ReadFull(from, name[shared:]); err != nil {
			return errList
		}
		if err := ctx.Err(); err != nil {
			return err
		}
		if err := use(object.Listed{Name: string(name), Size: int64(size) - 1}); err != nil {
			return err
		}
	}
	return nil
}
