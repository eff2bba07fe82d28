package s3client

import (
	"fmt"
	"net/netip"
	"net/url"
	"os"
	"strings"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	"rookery/internal/lib/netguard"
)

// These environment variables choose between AWS's endpoints for all AWS tools.
const (
	fipsVariable      = "AWS_USE_FIPS_ENDPOINT"
	dualStackVariable = "AWS_USE_DUALSTACK_ENDPOINT"
)

func (o *Options) checkEndpoint() error {
	if o.Endpoint == "" {
		return checkEndpointVariables()
	}
	u, err := url.Parse(o.Endpoint)
	if err != nil || (u.Scheme != "http" && u.Scheme != "https") || u.Host == "" {
		return fmt.Errorf("origin: endpoint %q is not an http or https URL", o.Endpoint)
	}
	if a, err := netip.ParseAddr(u.Hostname()); err == nil {
		if why := netguard.Refuses(a, o.AllowLinkLocal); why != "" {
			return fmt.Errorf("origin: endpoint %q: %s", o.Endpoint, why)
		}
	}
	return nil
}

// checkEndpointVariables refuses the values that the SDK refuses, so that a typing error does not turn FIPS off.
func checkEndpointVariables() error {
	for _, name := range []string{fipsVariable, dualStackVariable} {
		if value := os.Getenv(name); value != "" && !isOn(name) && !strings.EqualFold(value, "false") {
			return fmt.Errorf("origin: %s is %q, and must be true or false", name, value)
		}
	}
	return nil
}

func isOn(variable string) bool { return strings.EqualFold(os.Getenv(variable), "true") }

// chooseEndpoint points the SDK at the configured endpoint. If no endpoint is configured, it applies AWS's environment
// variables for FIPS and dual-stack endpoints, because the SDK itself reads these variables only when it uses the
// default credential chain. The variables must not apply to a configured endpoint, because the SDK would then refuse
// every request.
func chooseEndpoint(o *s3.Options, configured string) {
	kind := &o.EndpointOptions
	if configured != "" {
		o.BaseEndpoint = &configured
		kind.UseFIPSEndpoint = aws.FIPSEndpointStateDisabled
		kind.UseDualStackEndpoint = aws.DualStackEndpointStateDisabled
		return
	}
	if isOn(fipsVariable) {
		kind.UseFIPSEndpoint = aws.FIPSEndpointStateEnabled
	}
	if isOn(dualStackVariable) {
		kind.UseDualStackEndpoint = aws.DualStackEndpointStateEnabled
	}
}
