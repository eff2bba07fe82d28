package upload

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"mime"
	"mime/multipart"
	"slices"
	"strings"

	"rookery/internal/auth"
	"rookery/internal/auth/sigv4"
	"rookery/internal/s3api"
	"rookery/internal/serve"
)

const (
	// maxFormFields limits the bytes of a form that precede its file. S3 has the same limit.
	maxFormFields = 20 << 10
	// maxHeldForm is the size of a form whose file is read to its end before S3 gets it.
	maxHeldForm = 8 << 20
	// fileBuffer is the size of the reads of a file. A form gets that buffer only when it counts as an upload.
	fileBuffer = 32 << 10
)

var (
	malformedForm = &s3api.Error{
		Status: 400, Code: "MalformedPOSTRequest",
		Message: "The body of your POST request is not well-formed multipart/form-data.",
	}
	formWithoutIt = &s3api.Error{
		Status: 400, Code: "InvalidArgument",
		Message: "POST requires exactly one file upload per request.",
	}
	fieldsTooLong = &s3api.Error{
		Status: 400, Code: "MaxPostPreDataLengthExceeded",
		Message: "Your POST request fields preceding the upload file were too large.",
	}
)

// hasForm reports whether the request is a POST with the body of a form.
func hasForm(r *serve.Request) bool {
	return r.Method == "POST" && slices.ContainsFunc(r.Header.Values("Content-Type"), func(value string) bool {
		return strings.Contains(strings.ToLower(value), "multipart/form-data")
	})
}

// form is a body with fields and, after them, a file. Everything after the file is ignored, as in S3.
type form struct {
	fields auth.Form
	source *formSource
	parts  *multipart.Reader
	file   *multipart.Part
	rest   int64 // bytes after the beginning of the file
	end    int64 // bytes after the file if it is the last field
}

// formSource reads single bytes until the file begins, so that the multipart reader takes none of the file's bytes
// into its buffer before their number is known.
type formSource struct {
	from   *bufio.Reader
	read   int64
	inFile bool
}

func (s *formSource) Read(p []byte) (int, error) {
	if s.inFile {
		return s.from.Read(p)
	}
	if s.read == maxFormFields {
		return 0, fieldsTooLong
	}
	b, err := s.from.ReadByte()
	if err != nil || len(p) == 0 {
		return 0, err
	}
	p[0] = b
	s.read++
	return 1, nil
}

// readForm reads the fields of a form, up to its file.
func readForm(r *serve.Request) (*form, error) {
	_, parameters, err := mime.ParseMediaType(r.First("Content-Type"))
	boundary := parameters["boundary"]
	if err != nil || boundary == "" || len(boundary) > 70 { // RFC 2046 §5.1.1
		return nil, malformedForm
	}
	source := &formSource{from: bufio.NewReader(r.Body)}
	f := &form{fields: auth.Form{}, source: source, parts: multipart.NewReader(source, boundary)}
	f.end = int64(len("\r\n--" + boundary + "--\r\n"))
	for f.file == nil {
		part, err := f.parts.NextRawPart()
		if errors.Is(err, io.EOF) {
			return nil, formWithoutIt
		}
		if err == nil {
			err = f.add(part)
		}
		if err != nil {
			return nil, formError(err)
		}
	}
	source.inFile = true
	f.rest = r.BodyBytes - source.read
	f.replaceFileName()
	return f, nil
}

// formError returns the error for a form that ends early or is malformed.
func formError(err error) error {
	if errors.Is(err, fieldsTooLong) {
		return fieldsTooLong
	}
	return fmt.Errorf("%w: %w", sigv4.ErrBody, err)
}

func (f *form) add(part *multipart.Part) error {
	name := strings.ToLower(part.FormName())
	if name == "file" {
		f.file = part
		return nil
	}
	value, err := io.ReadAll(part)
	if err != nil {
		return err
	}
	if _, twice := f.fields[name]; twice || name == "" {
		return fmt.Errorf("the field %q has no name, or is there twice", name)
	}
	f.fields[name] = string(value)
	return nil
}

// replaceFileName puts the file's name, without its folders, in place of ${filename}.
func (f *form) replaceFileName() {
	name := f.file.FileName()
	name = name[strings.LastIndexAny(name, `/\`)+1:]
	for field, value := range f.fields {
		f.fields[field] = strings.ReplaceAll(value, "${filename}", name)
	}
}

// stream returns the file and its size, which S3 must know first. It is computed from that of the form, so the file
// has to be the last field.
func (f *form) stream() (io.Reader, int64, error) {
	size := f.rest - f.end
	if size < 1 {
		return nil, 0, malformedForm
	}
	return &formFile{form: f, left: size}, size, nil
}

// formFile is the file of a form that is read while S3 receives it. It returns the last byte only after the end of the
// form, so S3 never receives a whole file of a wrong size.
type formFile struct {
	*form
	left int64
}

var errFormEnd = fmt.Errorf("%w: in a large form, the file must be the last field", sigv4.ErrBody)

func (f *formFile) Read(p []byte) (n int, err error) {
	if f.left == 0 {
		return 0, io.EOF
	}
	for f.left > 1 && n < len(p) {
		part, err := f.file.Read(p[n:min(int64(len(p)), int64(n)+f.left-1)])
		n += part
		f.left -= int64(part)
		if err != nil {
			return n, f.early(err)
		}
	}
	if f.left > 1 || n == len(p) {
		return n, nil
	}
	if err := f.finish(p[n : n+1]); err != nil {
		return n, err
	}
	f.left = 0
	return n + 1, nil
}

// early returns the error for a file that ends before its computed size.
func (f *formFile) early(err error) error {
	if errors.Is(err, io.EOF) {
		return errFormEnd
	}
	return formError(err)
}

// finish reads the last byte and the end of the form.
func (f *formFile) finish(last []byte) error {
	if _, err := io.ReadFull(f.file, last); err != nil {
		return f.early(err)
	}
	if n, err := io.ReadFull(f.file, make([]byte, 1)); n > 0 || !errors.Is(err, io.EOF) {
		return errFormEnd
	}
	if _, err := f.parts.NextRawPart(); !errors.Is(err, io.EOF) {
		return errFormEnd
	}
	return nil
}
