package authn

import (
	"encoding/base64"
	"time"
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
func (f Form) CheckPolicy(r *Request, now time.Time) error {
	p, err := f.policy()
	if err != nil {
		return err
	}
	return p.check(f, r, now)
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
