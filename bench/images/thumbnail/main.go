//go:build vips

// Command thumbnail is the rival and the judge of "bench images". It calls libvips directly, and shares no code
// with Rookery's engines.
//
//	thumbnail version
//	thumbnail serve SOURCE WIDTH SUFFIX
//	thumbnail psnr SOURCE WIDTH FILE
//
// serve makes a thumbnail for each byte on its input, and writes its length as 4 bytes and then the file. SUFFIX is
// a format with its options, such as .jpg[Q=80]. psnr prints the PSNR of FILE in dB against the
// source, which is decoded at full size, turned upright, converted to sRGB and reduced with Lanczos3.
package main

/*
#cgo pkg-config: vips
#include <vips/vips.h>

static int start(void) {
	if (VIPS_INIT("thumbnail")) return -1;
	vips_concurrency_set(1);
	vips_cache_set_max(0);
	return 0;
}

static int thumbnail(void *in, size_t size, int width, int has_profile, char *suffix, void **out, size_t *length) {
	VipsImage *small;
	int failed = has_profile
		? vips_thumbnail_buffer(in, size, &small, width, "height", VIPS_MAX_COORD, "export_profile", "srgb", NULL)
		: vips_thumbnail_buffer(in, size, &small, width, "height", VIPS_MAX_COORD, NULL);
	if (failed) return -1;
	failed = vips_image_write_to_buffer(small, suffix, out, length, "strip", TRUE, NULL);
	g_object_unref(small);
	return failed;
}

static VipsImage *open_image(char *path) { return vips_image_new_from_file(path, NULL); }

static int has_profile(VipsImage *image) { return vips_image_get_typeof(image, VIPS_META_ICC_NAME) != 0; }

// The next two functions run once in a process, and do not free their images.
static VipsImage *ideal(VipsImage *image, int width) {
	if (vips_autorot(image, &image, NULL)) return NULL;
	if (has_profile(image) && vips_icc_transform(image, &image, "srgb", "embedded", TRUE, NULL)) return NULL;
	double scale = (double) width / image->Xsize;
	if (vips_resize(image, &image, scale, "kernel", VIPS_KERNEL_LANCZOS3, "gap", 0.0, NULL)) return NULL;
	return vips_image_copy_memory(image);
}

static int mean_square_error(VipsImage *a, VipsImage *b, double *mean) {
	VipsImage *d;
	return vips_extract_band(a, &a, 0, "n", 3, NULL) || vips_extract_band(b, &b, 0, "n", 3, NULL) ||
		vips_subtract(a, b, &d, NULL) || vips_multiply(d, d, &d, NULL) || vips_avg(d, mean, NULL);
}
*/
import "C"

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"strconv"
	"unsafe"
)

func main() {
	if err := run(os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "thumbnail:", err)
		os.Exit(1)
	}
}

func run(args []string) error {
	if C.start() != 0 {
		return lastError()
	}
	if len(args) == 1 && args[0] == "version" {
		fmt.Println(C.GoString(C.vips_version_string()))
		return nil
	}
	if len(args) != 4 || args[0] != "serve" && args[0] != "psnr" {
		return errors.New("usage: thumbnail version | serve SOURCE WIDTH SUFFIX | psnr SOURCE WIDTH FILE")
	}
	width, err := strconv.Atoi(args[2])
	if err != nil {
		return err
	}
	source := C.open_image(C.CString(args[1]))
	if source == nil {
		return lastError()
	}
	if args[0] == "psnr" {
		return printPSNR(C.ideal(source, C.int(width)), args[3])
	}
	data, err := os.ReadFile(args[1])
	if err != nil {
		return err
	}
	return serve(data, C.int(width), C.has_profile(source), C.CString(args[3]))
}

func lastError() error { return errors.New(C.GoString(C.vips_error_buffer())) }

func serve(data []byte, width, hasProfile C.int, suffix *C.char) error {
	source := C.CBytes(data)
	for {
		if _, err := os.Stdin.Read(make([]byte, 1)); errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return err
		}
		var file unsafe.Pointer
		var length C.size_t
		//nolint:gocritic // it reads the code that cgo generates
		if C.thumbnail(source, C.size_t(len(data)), width, hasProfile, suffix, &file, &length) != 0 {
			return lastError()
		}
		answer := append(binary.BigEndian.AppendUint32(nil, uint32(length)), unsafe.Slice((*byte)(file), length)...)
		C.g_free(C.gpointer(file))
		if _, err := os.Stdout.Write(answer); err != nil {
			return err
		}
	}
}

func printPSNR(ideal *C.VipsImage, file string) error {
	got := C.open_image(C.CString(file))
	if ideal == nil || got == nil {
		return lastError()
	}
	if got.Xsize != ideal.Xsize || got.Ysize != ideal.Ysize {
		return fmt.Errorf("%s has %d×%d pixels, not %d×%d", file, got.Xsize, got.Ysize, ideal.Xsize, ideal.Ysize)
	}
	var mean C.double
	if C.mean_square_error(ideal, got, &mean) != 0 {
		return lastError()
	}
	fmt.Println(10 * math.Log10(255*255/float64(mean)))
	return nil
}
