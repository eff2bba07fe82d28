package object

import (
	"strings"
	"testing"
)

func TestStoreOf(t *testing.T) {
	stores := [][]string{
		{"", "aws", "https://s3.amazonaws.com", "https://s3.eu-central-1.amazonaws.com", "https://bucket.vpce-1.s3.us-east-1.vpce.amazonaws.com"},
		{"@cn-north-1", "aws-cn", "https://s3.cn-northwest-1.amazonaws.com.cn", "https://s3.cn-north-1.amazonaws.com.cn@us-east-1"},
		{"@eusc-de-east-1", "https://s3.eusc-de-east-1.amazonaws.eu", "https://s3.dualstack.eusc-de-east-1.amazonaws.eu"},
		{"https://s3-1.cn-north-1.elb.amazonaws.com.cn"},
		{"https://s3.amazonaws.eu.example"},
		{"https://minio.example", "https://minio.example@cn-north-1", "https://MinIO.example.:443", "http://minio.example/"},
		{"https://minio.example:9000"},
		{"http://localhost:9000", "http://127.0.0.1:9000", "http://[::1]:9000"},
		{"http://127.0.0.2:9000"},
		{"https://s3-1.eu-central-1.elb.amazonaws.com"},
		{"http://ec2-192-0-2-1.compute-1.amazonaws.com"},
		{"%"},
	}
	storeOf := func(place string) string {
		endpoint, region, _ := strings.Cut(place, "@")
		return StoreOf(endpoint, region)
	}
	for i, spellings := range stores {
		if got, want := IsAWS(storeOf(spellings[0])), i < 3; got != want {
			t.Errorf("%q: got AWS: %t, want %t", spellings[0], got, want)
		}
		for k, others := range stores {
			for _, endpoint := range spellings {
				if got := storeOf(endpoint); (got == storeOf(others[0])) != (i == k) {
					t.Errorf("%q is %q, and %q is %q", endpoint, got, others[0], storeOf(others[0]))
				}
			}
		}
	}
}

func TestSenderAWSStandsForThePartitionOfTheBuckets(t *testing.T) {
	for places, want := range map[string]string{
		"a=minio/b/": "aws", "a=minio/b/ c=aws-cn/b/": "aws-cn", "a=aws-eusc/b/": "aws-eusc", "a=aws-cn/b/ c=aws/b/": "aws",
	} {
		all := placesOf(places)
		if got, byURL := all.Sender(AWS), all.Sender("https://s3.amazonaws.com"); got != want || byURL != AWS {
			t.Errorf("%s: got %s, and %s for the URL; want %s and aws", places, got, byURL, want)
		}
	}
}

// placesOf reads places such as "name=store/bucket/prefix/". Names with the same first letter have one origin.
func placesOf(text string) (all StoreViews) {
	for field := range strings.FieldsSeq(text) {
		name, at, _ := strings.Cut(field, "=")
		parts := append(strings.SplitN(at, "/", 3), "")
		all = append(all, StoreView{View{Name: name, Bucket: parts[1], Prefix: parts[2]}, parts[0], uint64(name[0])})
	}
	return all
}

func TestRelationOfANotice(t *testing.T) {
	for _, c := range []struct {
		why, places, sender, bucket string
		want                        Relation
	}{
		{"one store", "b=x/data c=x/data *=x/*", "", "b", Own},
		{"other names at other stores", "b=x/data c=y/other", "", "b", Own},
		{"one name at two stores", "b=x/data c=y/data", "", "b", Uncertain},
		{"a store notifies of keys that no bucket shows", "b=x/data c=y/data/hr/", "", "b", Uncertain},
		{"a rival is a replica", "b=x/data c=y/other c=z/data", "", "b", Uncertain},
		{"every bucket has the name too", "b=x/data *=y/*", "", "b", Uncertain},
		{"every bucket, and a configured one", "c=y/data *=x/*", "", "data", Uncertain},
		{"every bucket, and another store", "c=y/other *=x/*", "", "data", Uncertain},
		{"every bucket of the only store", "c=x/data *=x/*", "", "data", Own},
		{"every bucket, and a replica", "c=x/data c=y/data *=x/*", "", "data", Own},
		{"replicas", "b=x/data b=y/data", "", "b", Own},
		{"another bucket's replicas", "b=x/data c=y/data c=x/data", "", "b", Own},
		{"replicas of other keys", "b=x/data c=y/data/hr/ c=x/data/hr/", "", "b", Uncertain},
		{"a rival at a replica's store", "b=x/data b=y/copy c=y/data", "", "b", Uncertain},
		{"one identity", "b=x/data b2=y/data", "", "b", Own},
		{"the own store sends", "b=x/data c=y/data", "x", "b", Own},
		{"the rival sends", "b=x/data c=y/data", "y", "b", Foreign},
		{"another store sends", "b=x/data c=y/other", "y", "b", Foreign},
		{"an unknown store sends", "b=x/data", "y", "b", Uncertain},
		{"a replica sends", "b=x/data b=y/data c=z/data", "y", "b", Own},
		{"the first replica stands for all", "b=x/first b=y/data", "x", "b", Own},
		{"a rival at a replica's store sends", "b=x/data b=y/copy c=y/data", "y", "b", Foreign},
		{"the store of every bucket sends", "c=y/data *=x/*", "x", "data", Own},
		{"another store sends to every bucket", "c=y/other *=x/*", "y", "data", Foreign},
	} {
		all := placesOf(c.places)
		if got, origin := all.Relate(Notice{c.sender, "data", "key"}, c.bucket); got != c.want || origin == 0 {
			t.Errorf("%s: relation %d, want %d; origin %d", c.why, got, c.want, origin)
		}
		if got := all.IsAmbiguous(c.bucket); c.sender == "" && got != (c.want == Uncertain) {
			t.Errorf("%s: ambiguous %t", c.why, got)
		}
	}
}
