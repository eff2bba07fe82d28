package main

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"
)

// addCredentials signs a request, or adds the token if there is one.
func (w *follower) addCredentials(req *http.Request) error {
	if w.AccessKey != "" {
		return w.sign(req)
	}
	if w.SecretFile != "" {
		return errors.New("--secret-file needs --access-key")
	}
	token, err := w.secret(w.BearerFile, "ROOKERY_BEARER")
	if err != nil {
		return fmt.Errorf("--bearer-file: %w", err)
	}
	if token != "" {
		req.Header.Set("Authorization", "Bearer "+token)
	}
	return nil
}

func (w *follower) sign(req *http.Request) error {
	secret, err := w.secret(w.SecretFile, "ROOKERY_SECRET_KEY")
	switch {
	case err != nil:
		return fmt.Errorf("--secret-file: %w", err)
	case secret == "":
		return errors.New("--access-key has no secret: set --secret-file or ROOKERY_SECRET_KEY")
	}
	noBody := fmt.Sprintf("%x", sha256.Sum256(nil))
	req.Header.Set("X-Amz-Content-Sha256", noBody)
	signer := v4.NewSigner(func(o *v4.SignerOptions) { o.DisableURIPathEscaping = true })
	keys := aws.Credentials{AccessKeyID: w.AccessKey, SecretAccessKey: secret}
	return signer.SignHTTP(req.Context(), keys, req, noBody, "s3", "us-east-1", time.Now()) // nodes accept any region
}

// secret returns the content of a file or, if file is "", the value of an environment variable.
func (w *follower) secret(file, variable string) (string, error) {
	if file != "" {
		return readSecret(file)
	}
	value, _ := w.p.getenv(variable)
	return strings.TrimSpace(value), nil
}
