package run

import (
	"context"

	"rookery/internal/config"
	"rookery/internal/origin"
	"rookery/internal/origin/s3client"
	"rookery/internal/run/status"
)

// checkTrust says whether a node takes the store's 304 for a client's right, and whether auth.s3.trust_304 is safe.
func checkTrust(ctx context.Context, b *config.Bucket, at *origin.Origin) Finding {
	f, setting := Finding{Subject: "bucket " + b.Name + ", trust in 304s"}, b.Auth.S3.Trust304
	switch {
	case setting == nil && at.Trusts304(nil):
		f.Result = "the origin is trusted, because it is AWS (auth.s3.trust_304 is not set)"
	case setting == nil:
		f.IsRemark, f.Text = true, trustAdvice(at.CheckOrder(ctx))
	case !*setting:
		f.Result = "the origin is not trusted, because auth.s3.trust_304 is false, so " + config.CostOfDistrust
	default:
		return checkStatedTrust(f, at.CheckOrder(ctx))
	}
	return f
}

const (
	unsafeOrder   = "the origin answers 304 before it checks permissions"
	untestedOrder = "the check cannot tell whether the origin checks permissions first, because it could not test a " +
		"private object among the first listed ones"
	onlyIfListed = "set auth.s3.trust_304: true only if the manual lists your origin as safe"
)

// trustAdvice says which value of auth.s3.trust_304 suits a store that is not trusted yet.
func trustAdvice(order s3client.Order) string {
	const untrusted = "is not trusted, so " + config.CostOfDistrust
	switch order {
	case s3client.RightsFirstAtMinIO:
		return status.WithCure("the origin is a MinIO that checks permissions first, but it "+untrusted,
			"set auth.s3.trust_304: true, which is safe at this origin")
	case s3client.UnsignedGets304:
		return status.WithCure(unsafeOrder+". It "+untrusted,
			"upgrade the origin, and set auth.s3.trust_304: false until then")
	case s3client.OrderUntested:
		return status.WithCure(untestedOrder+". The origin "+untrusted, onlyIfListed)
	}
	return status.WithCure("the origin "+untrusted, onlyIfListed)
}

// checkStatedTrust completes the finding for a bucket with auth.s3.trust_304: true.
func checkStatedTrust(f Finding, order s3client.Order) Finding {
	switch order {
	case s3client.UnsignedGets304:
		f.IsRemark, f.Failed = true, true
		f.Text = status.WithCure(unsafeOrder+", so its users could read any cached object",
			"remove auth.s3.trust_304: true")
	case s3client.OrderUntested:
		f.IsRemark, f.Text = true, status.WithCure(untestedOrder, onlyIfListed)
	default:
		f.Result = "the origin is trusted, because auth.s3.trust_304 is true"
	}
	return f
}
