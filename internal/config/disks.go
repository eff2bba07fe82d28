package config

import (
	"path/filepath"
	"slices"
)

// Disk is a further disk for cached objects.
type Disk struct {
	Path  string
	Bytes int64
}

const (
	// largestDisk keeps the sum of the sizes far from an overflow.
	largestDisk = 1 << 50
	// indexShare is the least part of cache.disks that cache.disk should have. It leaves room for the index of
	// objects of 1 MiB and more.
	indexShare = 1000
)

// TotalDiskBytes returns the size of the cache on all disks.
func (c *Cache) TotalDiskBytes() int64 {
	total := c.DiskBytes
	for _, d := range c.Disks {
		total += d.Bytes
	}
	return total
}

func (d *Disk) keys() keys {
	return keys{
		key("path", text(&d.Path, filePath, "").must(), "/mnt/nvme1",
			"Directory on an [additional disk](../guide/capacity.md#several-disks)"),
		key("size", size(&d.Bytes, 0, minDiskBytes, largestDisk).must(), "3TiB",
			"Space to use there, besides `cache.disk`"),
	}
}

// checkDisk checks a disk before it is added to c.Disks.
func (c *Cache) checkDisk(d *Disk, s *section) {
	isSame := func(other Disk) bool { return filepath.Clean(other.Path) == filepath.Clean(d.Path) }
	if d.Path != "" && slices.ContainsFunc(c.Disks, isSame) {
		s.fail("path", "%q is in the list twice", d.Path)
	}
}

// warnSmallIndex warns if the data directory has too little room for the index of all disks.
func (c *Cache) warnSmallIndex(s *section) {
	if least := (c.TotalDiskBytes() - c.DiskBytes) / indexShare; c.DiskBytes < least {
		s.doc.warn(s.keyAt("disks"), "%s: may not fill, because cache.disk has their index: raise it to %dMiB or more",
			s.key("disks"), least/mib+1)
	}
}
