//go:build vips

package vipsengine

/*
#cgo pkg-config: vips
#include <stdlib.h>
#include <vips/vips.h>

// Go cannot call macros, or functions with a variable number of arguments.
static int start(void) { return VIPS_INIT("rookery-vips"); }
static void set_pointer(VipsOperation *op, char *name, void *value) { g_object_set(op, name, value, NULL); }
static void *get_pointer(VipsOperation *op, char *name) {
	void *value;
	g_object_get(op, name, &value, NULL);
	return value;
}
*/
import "C"

import (
	"errors"
	"fmt"
	"image"
	"os"
	"runtime"
	"strings"
	"sync"
	"unsafe"

	"rookery/internal/object"
)

// Version returns the version of the loaded libvips, such as 8.18.2.
func Version() string { return C.GoString(C.vips_version_string()) }

// start prepares libvips once: one thread for pixels, and no cache, because no two jobs have the same input.
var start = sync.OnceValue(func() error {
	// By default libvips decodes large images into temporary files, and prints a line for each row of a damaged one.
	if err := errors.Join(os.Setenv("VIPS_DISC_THRESHOLD", "1000g"), os.Setenv("VIPS_WARNING", "0")); err != nil {
		return err
	}
	if C.start() != 0 {
		return lastError()
	}
	C.vips_concurrency_set(1)
	C.vips_cache_set_max(0)
	var s scope
	defer s.close()
	C.vips_operation_block_set(s.text("VipsForeignLoad"), C.TRUE)
	for _, loader := range loaders {
		C.vips_operation_block_set(s.text(loader.class), C.FALSE)
	}
	return nil
})

// lastError returns the messages that libvips has collected, and removes them.
func lastError() error {
	text := C.vips_error_buffer_copy()
	defer C.g_free(C.gpointer(text))
	return errors.New(strings.ReplaceAll(strings.TrimSpace(C.GoString(text)), "\n", "; "))
}

// scope owns the images and the memory of some operations, until close. After an operation has failed, err is set,
// and later operations do nothing and return empty pictures. A scope is not safe for concurrent use.
type scope struct {
	err      error
	releases []func()
	pinned   runtime.Pinner
}

func (s *scope) close() {
	for i := len(s.releases) - 1; i >= 0; i-- {
		s.releases[i]()
	}
	s.pinned.Unpin()
}

func (s *scope) text(text string) *C.char {
	c := C.CString(text)
	s.releases = append(s.releases, func() { C.free(unsafe.Pointer(c)) })
	return c
}

// lend lets libvips read the bytes until close. They must not be empty.
func (s *scope) lend(data []byte) (unsafe.Pointer, C.size_t) {
	s.pinned.Pin(&data[0])
	return unsafe.Pointer(&data[0]), C.size_t(len(data))
}

// own takes over a reference to an image. nil means that libvips has failed.
func (s *scope) own(c *C.VipsImage) picture {
	if c == nil {
		s.err = lastError()
		return picture{scope: s}
	}
	s.releases = append(s.releases, func() { C.g_object_unref(C.gpointer(c)) })
	return picture{scope: s, image: c, size: image.Pt(int(c.Xsize), int(c.Ysize)), bands: int(c.Bands)}
}

// args are the arguments of an operation by name: pictures, files as []byte, and values that libvips parses from
// their text, such as numbers and the names of constants.
type args map[string]any

// run runs an operation, and returns a new reference to its output of that name, or nil.
func (s *scope) run(name string, arguments args, output string) unsafe.Pointer {
	if s.err != nil {
		return nil
	}
	op := C.vips_operation_new(s.text(name))
	if op == nil {
		s.err = fmt.Errorf("%w: %w", object.ErrCannotDerive, lastError())
		return nil
	}
	defer func() {
		C.vips_object_unref_outputs((*C.VipsObject)(unsafe.Pointer(op)))
		C.g_object_unref(C.gpointer(op))
	}()
	for key, value := range arguments {
		if !s.set(op, s.text(key), value) {
			s.err = lastError()
			return nil
		}
	}
	if C.vips_cache_operation_buildp(&op) != 0 { //nolint:gocritic // it reads the code that cgo generates
		s.err = lastError()
		return nil
	}
	return C.get_pointer(op, s.text(output))
}

func (s *scope) set(op *C.VipsOperation, name *C.char, value any) bool {
	switch value := value.(type) {
	case picture:
		C.set_pointer(op, name, unsafe.Pointer(value.image))
	case []byte:
		data, size := s.lend(value)
		blob := unsafe.Pointer(C.vips_blob_new(nil, data, size))
		C.set_pointer(op, name, blob)
		C.vips_area_unref((*C.VipsArea)(blob))
	default:
		text := s.text(fmt.Sprint(value))
		return C.vips_object_set_argument_from_string((*C.VipsObject)(unsafe.Pointer(op)), name, text) == 0
	}
	return true
}

// call runs an operation whose output is an image.
func (s *scope) call(name string, arguments args) picture {
	out := s.run(name, arguments, "out")
	if out == nil {
		return picture{scope: s}
	}
	return s.own((*C.VipsImage)(out))
}
