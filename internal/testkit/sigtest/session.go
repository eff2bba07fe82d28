package sigtest

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
)

// Session exchanges a JWT at a node, and returns a signer with the session's credentials. address is host and port.
func Session(ctx context.Context, address, jwt string) (Signer, error) {
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+address+"/.rookery/credentials", http.NoBody)
	if err != nil {
		return Signer{}, err
	}
	r.Header.Set("Authorization", jwt)
	response, err := (&http.Transport{DisableKeepAlives: true}).RoundTrip(r)
	if err != nil {
		return Signer{}, err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err != nil {
		return Signer{}, err
	}
	var got struct{ AccessKeyID, SecretAccessKey, Token string }
	if response.StatusCode != http.StatusOK || json.Unmarshal(body, &got) != nil {
		return Signer{}, fmt.Errorf("the exchange of a token gets %s: %s", response.Status, body)
	}
	return Signer{AccessKey: got.AccessKeyID, Secret: got.SecretAccessKey, Token: got.Token}, nil
}
