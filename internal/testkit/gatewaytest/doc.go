// Package gatewaytest runs a gateway with a fake node on a real socket, and has the clients and the fakes of S3 that
// the tests of the gateway and of its handlers share. A test starts a Gateway, gives its Node objects, and sends
// requests:
//
//	f := gatewaytest.Start(t, func(o *Options) { o.Policy.Routes[0].IndexDocument = "index.html" })
//	f.Node.Hold(gatewaytest.Key("index.html"), "v1", 10)
//	f.Do("GET", "/public/").HasFields(t, "ETag", `"v1"`)
//
// The gateway imports the built-in handlers, so their tests are external test packages. Every test must pass on both
// engines: see OnNetHTTP.
package gatewaytest
