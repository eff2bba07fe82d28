package authn

import (
	"encoding/base64"
	"fmt"
	"strings"
	"time"

	"rookery/internal/object"
)

// Form has the fields of a browser's upload that come before the file, by their names in lower case (S3 API
// reference, "POST Object"). It must have been read completely, with the file's name in place of ${filename}.
type Form map[string]string

// policy decodes the form's policy.
func (f Form) policy() (*formPolicy, error) {
	text, err := base64.StdEncoding.DecodeString(f["policy"])
	if err != nil {
		return nil, brokenPolicy("it is not base64")
	}
	return parseFormPolicy(text)
}

// CheckPolicy refuses a form that its policy does not allow. The caller has verified the policy's signature.
func (f Form) CheckPolicy(bucket string, now time.Time) error {
	p, err := f.policy()
	if err != nil {
		return err
	}
	return p.check(f, bucket, now)
}

// CheckSecondReading refuses a form if the policy fixes the beginning of its key, and a store that takes keys for paths
// would read a key that begins otherwise. CheckPolicy must have allowed the form.
func (f Form) CheckSecondReading() error {
	p, err := f.policy()
	if err != nil || !object.HasParent(f["key"]) { // only a ".." segment can leave the beginning
		return err
	}
	for _, c := range p.conditions {
		if c.field == "key" && c.starts && !strings.HasPrefix(object.Resolve(f["key"]), object.Resolve(c.value)) {
			return &Denied{Reason: BadForm, Told: FailedPolicy, Err: fmt.Errorf("%s: %q", failedCondition, c.field)}
		}
	}
	return nil
}

// CheckSize refuses a file whose size the form's policy does not allow. The guard must have allowed the form.
func (f Form) CheckSize(bytes int64) error {
	p, err := f.policy()
	switch {
	case err != nil:
		return err
	case bytes < p.smallest:
		return &Denied{Reason: BadForm, Told: SmallFile}
	case bytes > p.largest:
		return &Denied{Reason: BadForm, Told: LargeFile}
	}
	return nil
}
