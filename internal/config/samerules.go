package config

import (
	"reflect"
	"slices"
)

// takeSets reports whether two lists have the same elements, in any order. It sets both to nil, so that the caller can
// compare all other fields of its copies exactly.
func takeSets[T any](a, b *[]T, same func(T, T) bool) bool {
	isSubset := func(part, whole []T) bool {
		for _, wanted := range part {
			if !slices.ContainsFunc(whole, func(other T) bool { return same(wanted, other) }) {
				return false
			}
		}
		return true
	}
	own, others := *a, *b
	*a, *b = nil, nil
	return slices.EqualFunc(own, others, same) || isSubset(own, others) && isSubset(others, own)
}

func sameValue[T comparable](a, b T) bool { return a == b }

func sameDeeply[T any](a, b T) bool { return reflect.DeepEqual(a, b) }

// takeOptional is takeSets for two parts that may be nil.
func takeOptional[T any](a, b **T, same func(T, T) bool) bool {
	own, others := *a, *b
	*a, *b = nil, nil
	if own == nil || others == nil {
		return own == others
	}
	return same(*own, *others)
}

// sameAuth reports whether two sections give the same rights to the same clients.
func sameAuth(a, b BucketAuth) bool {
	a.Challenge = b.Challenge // only the form of a refusal
	return takeSets(&a.SigV4, &b.SigV4, sameSigV4Key) &&
		takeSets(&a.SignedURLs.Keys, &b.SignedURLs.Keys, sameValue) &&
		takeSets(&a.S3.Hosts, &b.S3.Hosts, sameValue) &&
		takeSets(&a.JWT.Sources, &b.JWT.Sources, sameValue) &&
		takeSets(&a.JWT.Issuers, &b.JWT.Issuers, sameIssuer) &&
		takeSets(&a.JWT.Claims, &b.JWT.Claims, sameCondition) &&
		takeSets(&a.JWT.WriteClaims, &b.JWT.WriteClaims, sameCondition) &&
		takeSets(&a.JWT.DeleteClaims, &b.JWT.DeleteClaims, sameCondition) &&
		takeOptional(&a.Certificates, &b.Certificates, sameCertificates) && sameDeeply(a, b)
}

func sameSigV4Key(a, b SigV4Key) bool {
	return a.AccessKey == b.AccessKey && takeSets(&a.Actions, &b.Actions, sameValue) && sameDeeply(a, b)
}

func sameIssuer(a, b Issuer) bool {
	return takeSets(&a.Algorithms, &b.Algorithms, sameValue) && takeSets(&a.Audience, &b.Audience, sameValue) &&
		takeSets(&a.Keys, &b.Keys, sameDeeply) && sameDeeply(a, b)
}

func sameCertificates(a, b Certificates) bool {
	return takeSets(&a.Claims, &b.Claims, sameCondition) && takeSets(&a.WriteClaims, &b.WriteClaims, sameCondition) &&
		takeSets(&a.DeleteClaims, &b.DeleteClaims, sameCondition) && sameDeeply(a, b)
}

func sameCondition(a, b Condition) bool {
	return takeSets(&a.Values, &b.Values, sameDeeply) && takeSets(&a.Paths, &b.Paths, sameDeeply) &&
		takeSets(&a.And, &b.And, sameCondition) && takeSets(&a.Or, &b.Or, sameCondition) &&
		takeOptional(&a.Not, &b.Not, sameCondition) && sameDeeply(a, b)
}

func sameFilter(a, b IPFilter) bool {
	return takeSets(&a.Allow, &b.Allow, sameValue) && takeSets(&a.Block, &b.Block, sameValue) && sameDeeply(a, b)
}

func sameWatermark(a, b Watermark) bool {
	return takeSets(&a.OriginalClaims, &b.OriginalClaims, sameCondition) && sameDeeply(a, b)
}
