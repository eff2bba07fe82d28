package helm

import (
	"strings"
	"testing"
)

// The default limit is 1536Mi, which leaves 1456 MiB for cache.memory, and the default volume has 55Gi.
func TestChartRefusesSizesThatCannotRun(t *testing.T) {
	const aboveLimit, aboveVolume = "are above resources.limits.memory", "is above volume.size"
	for values, want := range map[string]string{
		`config.cache.memory="1457MiB"`:                               aboveLimit,
		`config.cache.memory="2GB"`:                                   aboveLimit,
		`config.cache.memory="1600000KB"`:                             aboveLimit,
		`config.cache.memory=4294967296`:                              aboveLimit,
		`config.cache.memory={"max_cache_size_mb":2048}`:              aboveLimit,
		`config.cache.memory="1GiB",resources.limits.memory="1e9"`:    "resources.requests.memory (1536Mi) is above",
		`config.cache.memory="63MiB"`:                                 "at least 64MiB",
		`resources={"requests":null,"limits":{"memory":"128Mi"}}`:     "at least 144Mi",
		`resources={"requests":null,"limits":{"memory":"1536m"}}`:     "at least 144Mi",
		`resources.limits.memory="2GB"`:                               "resources.limits.memory: 2GB is not a quantity",
		`resources.limits.cpu=0.2`:                                    "resources.requests.cpu (250m) is above",
		`config.cache.disk="1TiB"`:                                    aboveVolume,
		`config.cache.disk="59055800321B"`:                            aboveVolume,
		`config.cache.disk="55GiB",volume.size="55G"`:                 aboveVolume,
		`config.cache.disk={"max_disk_cache_size_mb":60000}`:          aboveVolume,
		`volume.size="563Mi"`:                                         "at least 512MiB",
		`volume.size="1.2.3Gi"`:                                       "volume.size: 1.2.3Gi is not a quantity",
		`autoscaling={"enabled":true,"minReplicas":7}`:                "above autoscaling.maxReplicas",
		`autoscaling={"enabled":true},zones=["a", "b", "c", "other"]`: "below the number of zones",
	} {
		t.Run(values, func(t *testing.T) {
			t.Parallel()
			if text, err := render(t, secret, bucket, values); err == nil || !strings.Contains(text, want) {
				t.Errorf("%v, want an error with %q\n%.500s", err, want, text)
			}
		})
	}
}

func TestChartAcceptsSizesThatFit(t *testing.T) {
	const mib = 1 << 20
	for values, want := range map[string]struct{ memory, disk int64 }{
		`config.cache={"memory":"1456MiB","disk":"55GiB"}`:                                                    {1456 * mib, 55 << 30},
		`config.cache={"memory":1073741824,"disk":"50000000KiB"}`:                                             {1 << 30, 50000000 << 10},
		`--values=rookery/examples/large-node.yaml`:                                                           {16 << 30, 3165090 * mib},
		`resources.limits.memory="1.5Gi",volume.size="11e9"`:                                                  {1024 * mib, 9536 * mib},
		`resources.limits.memory=3221225472,volume.size=11811160064`:                                          {2048 * mib, 10 << 30},
		`resources={"requests":null,"limits":{"memory":"144Mi"}},volume.size="564Mi"`:                         {64 * mib, 512 * mib},
		`config.cache.disk="1TB",config.node.data_dir="/n",extraVolumeMounts=[{"name":"n","mountPath":"/n"}]`: {1024 * mib, 1e12},
	} {
		t.Run(values, func(t *testing.T) {
			t.Parallel()
			if c, _ := configured(t, values); c.Cache.MemoryBytes != want.memory || c.Cache.DiskBytes != want.disk {
				t.Errorf("memory %d and disk %d, want %+v", c.Cache.MemoryBytes, c.Cache.DiskBytes, want)
			}
		})
	}
	if text, err := render(t, secret, bucket, `config.cache={"memory":"${MEMORY}","disk":"${DISK}"}`); err != nil {
		t.Errorf("sizes from the environment: %v\n%s", err, text)
	}
}

func TestChartMakesRoomForWorkers(t *testing.T) {
	with := func(keys string) string {
		return `config.buckets=[{"name":"b","s3":{"bucket":"b"},"auth":{"enabled":false},"cache":{"ttl":"1h"},` + keys + `}]`
	}
	images, vips := with(`"images":{"enabled":true,"allow":"any"}`), with(`"images":{"enabled":true,"allow":"any","engine":"vips"}`)
	for values, want := range map[string]struct {
		cache int64
		image string
	}{
		with(`"images":{"enabled":false,"engine":"vips"}`):                    {1024, "rookery:"},
		with(`"compress":{"enabled":true}`) + `,config.derive.memory="96MiB"`: {960, "rookery:"},
		with(`"video":{"enabled":true}`):                                      {682, "rookery-media:"},
		images:                                                                {682, "rookery:"},
		vips:                                                                  {682, "rookery-media:"},
		vips + `,image.mediaRepository="own/full"`:                            {682, "own/full:"},
	} {
		c, pods := configured(t, values)
		if c.Cache.MemoryBytes != want.cache<<20 || strings.Contains(pods, "GOMEMLIMIT") ||
			!strings.Contains(pods, `image: "`+want.image) {
			t.Errorf("%s: cache.memory is %d MiB, want %+v in\n%s", values, c.Cache.MemoryBytes>>20, want, pods)
		}
	}
	for values, want := range map[string]string{
		`config.cache.memory="945MiB"`:     "(1536Mi, less 512 MiB for derive.memory): the pods would be killed",
		`config.derive.memory="1400MiB"`:   "less 1400 MiB for derive.memory) is too small",
		`config.derive.memory="${MEMORY}"`: "cannot come from the environment",
	} {
		if text, err := render(t, secret, images, values); err == nil || !strings.Contains(text, want) {
			t.Errorf("%s: %v, want an error with %q\n%.500s", values, err, want, text)
		}
	}
}

func TestChartMountsAndConfiguresDisks(t *testing.T) {
	c, pods := configured(t, `disks=[{"size":"11Gi","storageClass":"nvme"},{"size":"22Gi"}]`)
	if d := c.Cache.Disks; len(d) != 2 || d[0].Bytes != 10<<30 || d[1].Bytes != 20<<30 || d[1].Path != "/mnt/disk-1" {
		t.Errorf("cache.disks is %+v", d)
	}
	for _, want := range []string{"{name: disk-1, mountPath: /mnt/disk-1}", "metadata: {name: disk-1}", "storageClassName: nvme"} {
		if !strings.Contains(pods, want) {
			t.Errorf("no %q in\n%s", want, pods)
		}
	}
	const own = `config.cache.disks=[{"path":"/nvme/a","size":"1TiB"}]`
	configured(t, own+`,extraVolumeMounts=[{"name":"n","mountPath":"/nvme"}]`)
	for values, want := range map[string]string{
		own: "no volume is mounted at /nvme/a", own + `,disks=[{"size":"1Gi"}]`: "only one of", `disks=[{"size":"563Mi"}]`: "at least 564Mi",
	} {
		if text, err := render(t, secret, bucket, values); err == nil || !strings.Contains(text, want) {
			t.Errorf("%s: %v, want an error with %q\n%.500s", values, err, want, text)
		}
	}
}
