package object

import (
	"slices"
	"strings"
)

// Partition is a group of AWS's regions with its own domain. All partitions behave alike, but each is a store of its
// own: buckets of the same name in two partitions are unrelated.
type Partition struct {
	Name   string // as in ARNs, and as StoreOf returns it
	Domain string // the end of its endpoints' host names, with the leading dot

	regionPrefix string
}

// AWS is the name of the usual partition.
const AWS = "aws"

// partitions ends with the usual one, whose empty prefix matches every region.
var partitions = []Partition{
	{"aws-cn", ".amazonaws.com.cn", "cn-"},
	{"aws-eusc", ".amazonaws.eu", "eusc-"},
	{AWS, ".amazonaws.com", ""},
}

// PartitionOf returns the partition of a region. An unknown region is in the usual partition.
func PartitionOf(region string) Partition {
	hasRegion := func(p Partition) bool { return strings.HasPrefix(region, p.regionPrefix) }
	return partitions[slices.IndexFunc(partitions, hasRegion)]
}

// IsAWS reports whether a store, as StoreOf names it, is a partition of AWS.
func IsAWS(store string) bool {
	return slices.ContainsFunc(partitions, func(p Partition) bool { return p.Name == store })
}

// partitionOfHost returns the name of the partition whose S3 has a host name, or "". Balancers and machines at AWS
// belong to none, because they may run another store.
func partitionOfHost(host string) string {
	isS3 := func(label string) bool {
		return label == "s3" || strings.HasPrefix(label, "s3-") || strings.HasPrefix(label, "s3express-")
	}
	for _, p := range partitions {
		service, ok := strings.CutSuffix(host, p.Domain)
		labels := strings.Split(service, ".")
		if ok && !slices.Contains(labels, "elb") && slices.ContainsFunc(labels, isS3) {
			return p.Name
		}
	}
	return ""
}
