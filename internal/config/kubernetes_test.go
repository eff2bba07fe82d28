package config

import (
	"os"
	"slices"
	"testing"
	"time"

	"github.com/goccy/go-yaml"
)

// pods are the parts of a StatefulSet that the test reads.
type pods struct {
	Kind string
	Spec struct {
		Replicas int
		Template struct {
			Spec struct {
				Grace      int `yaml:"terminationGracePeriodSeconds"`
				Containers []container
			}
		}
		Claims []struct {
			Spec struct {
				Resources struct{ Requests struct{ Storage string } }
			}
		} `yaml:"volumeClaimTemplates"`
	}
}

type container struct {
	Env       []struct{ Name string }
	Ports     []port
	Resources struct{ Limits struct{ Memory string } }
}

type port struct {
	Number int `yaml:"containerPort"`
}

const kubernetes = "../../deploy/kubernetes/"

// statefulSet returns the StatefulSet in a file of manifests.
func statefulSet(t *testing.T, path string) pods {
	t.Helper()
	file, err := os.Open(kubernetes + path)
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	for documents := yaml.NewDecoder(file); ; {
		var set pods
		if err := documents.Decode(&set); err != nil {
			t.Fatalf("%s has no StatefulSet: %v", path, err)
		}
		if set.Kind == "StatefulSet" {
			return set
		}
	}
}

// The pods of deploy/kubernetes fit their configuration: its variables and ports, and the time to stop.
func TestKubernetesPodsFitTheirConfiguration(t *testing.T) {
	set := statefulSet(t, "base/statefulset.yaml")
	pod := set.Spec.Template.Spec.Containers[0]
	given := everythingEnvironment()
	for _, path := range []string{"base/rookery.yaml", "overlays/example/rookery.yaml"} {
		c, _, err := Parse(path, []byte(readText(t, kubernetes+path)), func(name string) (string, bool) {
			if !slices.ContainsFunc(pod.Env, func(e struct{ Name string }) bool { return e.Name == name }) {
				t.Errorf("%s: ${%s} is not in the pods' environment", path, name)
			}
			return given(name)
		})
		if err != nil {
			t.Fatal(err)
		}
		if c.Cluster.Expect != set.Spec.Replicas {
			t.Errorf("%s: %d replicas, and cluster.expect is %d", path, set.Spec.Replicas, c.Cluster.Expect)
		}
		for _, n := range []int{c.Server.Port, c.Admin.Port} {
			if !slices.Contains(pod.Ports, port{n}) {
				t.Errorf("%s: port %d is not the container's", path, n)
			}
		}
		const closing = 10 * time.Second // docs/guide/operations.md, "How long a stop takes"
		grace := time.Duration(set.Spec.Template.Spec.Grace) * time.Second
		if needs := c.Server.Drain + c.Server.BodyDrain + closing; grace < needs {
			t.Errorf("%s: pods are killed after %s, and need %s", path, grace, needs)
		}
	}
}

// The pods have the memory and the disk that their caches need.
func TestKubernetesPodsHaveRoomForTheirCaches(t *testing.T) {
	size := func(text string) int64 {
		n, err := parseSize(text + "B")
		if err != nil {
			t.Fatal(err)
		}
		return n
	}
	for pods, path := range map[string]string{
		"base/statefulset.yaml": "base/rookery.yaml", "overlays/example/nodes.yaml": "overlays/example/rookery.yaml",
	} {
		set := statefulSet(t, pods)
		c, _, err := Parse(path, []byte(readText(t, kubernetes+path)), everythingEnvironment())
		if err != nil {
			t.Fatal(err)
		}
		if got := size(set.Spec.Template.Spec.Containers[0].Resources.Limits.Memory); got < c.Cache.MemoryBytes*3/2 {
			t.Errorf("%s: cache.memory is %d, and the pods have %d", path, c.Cache.MemoryBytes, got)
		}
		if got := size(set.Spec.Claims[0].Spec.Resources.Requests.Storage); got < c.Cache.DiskBytes*11/10 {
			t.Errorf("%s: cache.disk is %d, and the claim %d", path, c.Cache.DiskBytes, got)
		}
	}
}
