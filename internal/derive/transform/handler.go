package transform

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"slices"

	"rookery/internal/auth"
	"rookery/internal/s3api"
	"rookery/internal/serve"
)

// parameter is the query parameter that names a transform.
const parameter = "transform"

// IsParameter reports whether a query parameter names a transform, or is an argument of one of the services.
func IsParameter(services []Service, name string) bool {
	return name == parameter || slices.ContainsFunc(services, func(s Service) bool { return s.Params[name] != nil })
}

// Add gives a route its transforms. hooks is nil if none is enforced. The route must have its other Variants and its
// Originals already: a request with a transform skips those handlers, and gets no object that they must conceal.
func Add(r *serve.Route, services []Service, hooks Hooks) {
	s := &settings{services: map[string]*prepared{}, others: r.Originals}
	for _, service := range services {
		query, _ := service.queryFor(nil)
		d := description{service.Name, service.hash(), query}
		s.services[service.Name] = &prepared{service, d, d.String()}
	}
	if hooks != nil {
		s.enforced = &enforcement{hooks}
		if r.Originals = s.enforced; s.others != nil {
			r.Originals = both{s.others, s.enforced}
		}
	}
	others := r.Variants
	r.Variants = []serve.Middleware{func(read serve.Handler) serve.Handler {
		h := &handler{settings: s, read: read, plain: read}
		for _, wrap := range slices.Backward(others) {
			if wrap != nil {
				h.plain = wrap(h.plain)
			}
		}
		return h
	}}
	if r.S3Access != nil {
		ignores := r.S3Access.Ignores
		r.S3Access.Ignores = func(name string) bool {
			return IsParameter(services, name) || ignores != nil && ignores(name)
		}
	}
}

// settings are those of one bucket. Immutable.
type settings struct {
	services map[string]*prepared
	enforced *enforcement    // nil if no hook names a transform
	others   serve.Originals // the watermarks; nil for none
}

// prepared is a service with the description for its default parameters.
type prepared struct {
	Service
	defaults     description
	defaultsText string
}

type handler struct {
	*settings
	read  serve.Handler // reads x.Variant
	plain serve.Handler // the route's other handlers, and then read
}

func (h *handler) Serve(ctx context.Context, x *serve.Exchange) error {
	enforced, err := h.enforcedFor(x)
	if err != nil {
		return err
	}
	chosen, err := h.chosenIn(x.Target.Query)
	switch {
	case err != nil:
		return err
	case enforced == "" && chosen == "":
		return h.plain.Serve(ctx, x)
	case x.Access().IsWithheldBy(h.others): // the service's result would have no watermark
		return x.Access().DenyOriginal()
	case enforced == "":
		x.Variant = serve.Variant{Description: chosen}
	case chosen != "" && chosen != enforced:
		return x.Access().DenyOriginal()
	default:
		x.Variant = serve.Variant{Description: enforced, Conceals: true}
	}
	return h.read.Serve(ctx, x)
}

// enforcedFor returns the description of the only variant that the client may get; "" if no transform is enforced.
func (h *handler) enforcedFor(x *serve.Exchange) (string, error) {
	name := x.Op.Name
	if h.enforced == nil || !h.enforced.Withholds(name) {
		return "", nil
	}
	if serve.ShortestName(name) != name { // the hooks derive Vary and private only for the name as it is spelled
		x.ForcePrivate()
		x.Access().VaryOnClaims()
	}
	request := x.Request.ForGuard(x.Bucket, s3api.Right{Action: auth.Read, Name: name})
	transform, err := h.enforced.transform(request, x.Access().Identity())
	if err != nil || transform == "" {
		return "", err
	}
	service := h.services[transform]
	if service == nil {
		return "", fmt.Errorf("a hook names the unknown transform %q", transform)
	}
	return service.defaultsText, nil
}

// chosenIn returns the description that a raw query asks for; "" if it names no transform.
func (s *settings) chosenIn(query string) (string, error) {
	var service *prepared
	for p := range s3api.Parameters(query) {
		if p.Name != parameter {
			continue
		}
		name, _ := p.Value()
		if service != nil || s.services[name] == nil {
			return "", invalidArgument("The parameter transform must name one of the bucket's transforms.")
		}
		service = s.services[name]
	}
	if service == nil {
		return "", nil
	}
	return service.describe(query)
}

// describe returns the description for the parameters in a raw query.
func (p *prepared) describe(query string) (string, error) {
	var chosen url.Values
	for one := range s3api.Parameters(query) {
		if p.Params[one.Name] == nil {
			continue
		}
		if chosen == nil {
			chosen = url.Values{}
		}
		value, _ := one.Value()
		chosen.Add(one.Name, value)
	}
	if chosen == nil {
		return p.defaultsText, nil
	}
	canonical, invalid := p.queryFor(chosen)
	if invalid != "" {
		return "", invalidArgument(fmt.Sprintf("The parameter %s must have one of the values in transforms.%s.params.",
			invalid, p.Name))
	}
	return description{p.Name, p.defaults.hash, canonical}.String(), nil
}

func invalidArgument(message string) error {
	return &s3api.Error{Status: http.StatusBadRequest, Code: "InvalidArgument", Message: message}
}
