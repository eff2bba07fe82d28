package prewarm

import (
	"context"
	"encoding/json"
	"encoding/json/jsontext"
	jsonv2 "encoding/json/v2"
	"errors"
	"fmt"
	"io"
	"strings"

	"rookery/internal/lib/savedtext"
	"rookery/internal/object"
)

// inventory is the manifest.json of an S3 Inventory.
type inventory struct {
	SourceBucket string          `json:"sourceBucket"`
	FileFormat   string          `json:"fileFormat"`
	FileSchema   string          `json:"fileSchema"` // the columns, separated by commas
	Files        []inventoryFile `json:"files"`
}

// inventoryFile is the key at S3 of a file with rows.
type inventoryFile string

// UnmarshalJSON implements json.Unmarshaler. It refuses an entry without a valid key at once, because
// empty entries need far more memory than their text.
func (f *inventoryFile) UnmarshalJSON(text []byte) error {
	var entry struct {
		Key string `json:"key"`
	}
	if err := json.Unmarshal(text, &entry); err != nil {
		return err
	}
	if entry.Key == "" || len(entry.Key) > object.MaxNameBytes {
		return fmt.Errorf("a file has a key of %d bytes, and names have 1 to %d", len(entry.Key), object.MaxNameBytes)
	}
	*f = inventoryFile(entry.Key)
	return nil
}

// maxManifest is the most bytes that a manifest.json may have, because it is in memory as a whole. That
// is enough for about 20,000 files, and S3 writes one for about a million objects.
const maxManifest = 4 << 20

// formatError refuses the files of an inventory.
func formatError(format string) error {
	return fmt.Errorf("the files of the inventory are %.20s: "+
		"choose CSV as the output format in the inventory's configuration at S3", format)
}

func (m *inventory) decode(text io.Reader) error {
	limited := &io.LimitedReader{R: savedtext.Reader(text), N: maxManifest}
	// With its legacy errors, the decoder would go on after an invalid entry.
	options := jsonv2.JoinOptions(json.DefaultOptionsV1(), json.ReportErrorsWithLegacySemantics(false))
	value, err := jsontext.NewDecoder(limited, options).ReadValue()
	if err == nil {
		err = jsonv2.Unmarshal(value, m, options)
	}
	switch {
	case errors.Is(err, io.ErrUnexpectedEOF) && limited.N == 0:
		return fmt.Errorf("the manifest is longer than %d bytes when it is unpacked", maxManifest)
	case err != nil:
		return fmt.Errorf("not the manifest of an S3 Inventory: %w", err)
	case m.SourceBucket == "" || m.FileFormat == "":
		return errors.New("not the manifest of an S3 Inventory: sourceBucket or fileFormat is missing")
	}
	return nil
}

func (r *ListReader) readInventory(ctx context.Context, name string) error {
	var m inventory
	if err := r.readFile(ctx, name, m.decode); err != nil {
		return err
	}
	c, err := m.columns()
	if err != nil {
		return err
	}
	if !r.IsSource(m.SourceBucket) {
		return fmt.Errorf("it is an inventory of the bucket %.255q, not of the one to read", m.SourceBucket)
	}
	for _, file := range m.Files {
		name, ok := r.Files.ShownAs(string(file))
		if !ok {
			return fmt.Errorf("%s: the bucket with the manifest does not show this file", file)
		}
		if err := r.readFile(ctx, name, func(text io.Reader) error { return r.readCSV(text, c) }); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
	}
	return nil
}

// columns returns the indexes of the values in the files.
func (m *inventory) columns() (columns, error) {
	if !strings.EqualFold(m.FileFormat, "CSV") {
		return columns{}, formatError(m.FileFormat)
	}
	column := func(name string) int {
		column := 0
		for one := range strings.SplitSeq(m.FileSchema, ",") {
			if strings.TrimSpace(one) == name {
				return column
			}
			column++
		}
		return -1
	}
	c := columns{
		bucket: column("Bucket"), key: column("Key"), latest: column("IsLatest"),
		deleted: column("IsDeleteMarker"), size: column("Size"),
	}
	if c.bucket < 0 || c.key < 0 {
		return c, errors.New("the fileSchema of the inventory lacks Bucket and Key")
	}
	return c, nil
}
