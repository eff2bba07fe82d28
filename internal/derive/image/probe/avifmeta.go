package probe

// maxEntries bounds the properties, links and extents of an AVIF, together. A grid of 1000 tiles needs about 8000.
const maxEntries = 1 << 14

// avifMeta is an AVIF's meta box (ISO/IEC 23008-12).
type avifMeta struct {
	primary    uint64
	items      map[uint64]*avifItem
	properties []avifProperty
	inline     []byte // the idat box
	entries    int
}

type avifItem struct {
	kind       string
	properties []uint64 // indices into avifMeta.properties, from 1
	tiles      []uint64
	extents    []extent
	inline     bool // the extents are in the idat box
}

type avifProperty struct {
	kind string
	data []byte
}

type extent struct{ offset, size uint64 }

// parseMeta returns nil if the box is invalid or has too many entries.
func parseMeta(data []byte) *avifMeta {
	m := &avifMeta{items: map[uint64]*avifItem{}}
	f := &fields{data: data}
	f.version()
	for kind, box := range f.boxes() {
		switch kind {
		case "pitm":
			version, _ := box.version()
			m.primary = box.id(version > 0)
		case "iinf":
			m.parseKinds(box)
		case "iloc":
			m.parseLocations(box)
		case "iref":
			m.parseTiles(box)
		case "iprp":
			m.parseProperties(box)
		case "idat":
			m.inline = box.data
		}
	}
	if f.short {
		return nil
	}
	return m
}

// admit counts an entry, and reports whether parsing may go on.
func (m *avifMeta) admit(f *fields) bool {
	m.entries++
	f.short = f.short || m.entries > maxEntries
	return !f.short
}

func (m *avifMeta) item(id uint64) *avifItem {
	if m.items[id] == nil {
		m.items[id] = &avifItem{}
	}
	return m.items[id]
}

// property returns the item's first property of a kind, or nil. Its content must begin with prefix.
func (m *avifMeta) property(item *avifItem, kind, prefix string) *fields {
	for _, index := range item.properties {
		if index == 0 || index > uint64(len(m.properties)) {
			continue
		}
		if p := m.properties[index-1]; p.kind == kind && string(p.data[:min(len(prefix), len(p.data))]) == prefix {
			return &fields{data: p.data[len(prefix):]}
		}
	}
	return nil
}

func (m *avifMeta) parseKinds(f *fields) {
	version, _ := f.version()
	f.id(version > 0)
	for kind, box := range f.boxes() {
		if version, _ := box.version(); kind == "infe" && version >= 2 && m.admit(box) {
			item := m.item(box.id(version > 2))
			box.bits(16) // protection
			item.kind = string(box.bytes(4))
		}
	}
}

func (m *avifMeta) parseLocations(f *fields) {
	version, _ := f.version()
	offsetBits, sizeBits, baseBits, indexBits := 8*int(f.bits(4)), 8*int(f.bits(4)), 8*int(f.bits(4)), 8*int(f.bits(4))
	if version == 0 {
		indexBits = 0
	}
	for n := f.id(version > 1); n > 0 && m.admit(f); n-- {
		item := m.item(f.id(version > 1))
		item.inline = version > 0 && f.bits(16)&15 == 1
		f.bits(16) // data reference
		base := f.bits(baseBits)
		for k := f.bits(16); k > 0 && m.admit(f); k-- {
			f.bits(indexBits)
			item.extents = append(item.extents, extent{base + f.bits(offsetBits), f.bits(sizeBits)})
		}
	}
}

func (m *avifMeta) parseTiles(f *fields) {
	version, _ := f.version()
	for kind, box := range f.boxes() {
		if kind != "dimg" || !m.admit(box) {
			continue
		}
		item := m.item(box.id(version > 0))
		for n := box.bits(16); n > 0 && m.admit(box); n-- {
			item.tiles = append(item.tiles, box.id(version > 0))
		}
	}
}

func (m *avifMeta) parseProperties(f *fields) {
	for kind, box := range f.boxes() {
		switch kind {
		case "ipco":
			for kind, property := range box.boxes() {
				m.admit(property)
				m.properties = append(m.properties, avifProperty{kind, property.data})
			}
		case "ipma":
			m.parseAssociations(box)
		}
	}
}

func (m *avifMeta) parseAssociations(f *fields) {
	version, flags := f.version()
	for n := f.bits(32); n > 0 && m.admit(f); n-- {
		item := m.item(f.id(version > 0))
		if len(item.properties) > 0 {
			f.short = true // An item may be listed once.
		}
		for k := f.bits(8); k > 0 && m.admit(f); k-- {
			f.flag() // essential
			item.properties = append(item.properties, f.bits(7+8*int(flags&1)))
		}
	}
}
