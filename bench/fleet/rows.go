package fleet

// figure names a measured value.
type figure int

const (
	leaderCPU figure = iota
	otherCPU
	idleMessages
	putMessages
	putPackets
	putMillis
	concurrentMessages
	concurrentPackets
	concurrentRate
	concurrentMillis
	listMB
)

// sample has the values of one round.
type sample map[figure]float64

// figures has the values of all rounds of one build.
type figures map[figure][]float64

func (f figures) add(s sample) {
	for name, value := range s {
		f[name] = append(f[name], value)
	}
}

// row is a line of the table, for each size.
type row struct {
	figure   figure
	what     string
	decimals int
	bar      bar
}

var rows = []row{
	{figure: leaderCPU, what: "idle leader, % of a core", decimals: 1, bar: bar{most: 1.1, relative: true}},
	{figure: otherCPU, what: "idle other node, % of a core", decimals: 2},
	{figure: idleMessages, what: "idle cluster: messages a second"},
	{figure: putMessages, what: "one PUT: messages", decimals: 1, bar: bar{most: 1, relative: true, tolerance: 0.05}},
	{figure: putPackets, what: "one PUT: messages and responses", decimals: 1},
	{figure: putMillis, what: "one PUT: median ms", decimals: 2, bar: bar{most: 1, relative: true, tolerance: 0.05}},
	{figure: concurrentMessages, what: "32 PUTs at once: messages each", decimals: 1, bar: bar{most: 20}},
	{figure: concurrentPackets, what: "32 PUTs at once: messages and responses", decimals: 1},
	{figure: concurrentRate, what: "32 PUTs at once: PUTs a second"},
	{figure: concurrentMillis, what: "32 PUTs at once: median ms", decimals: 1},
	{figure: listMB, what: "unchanged list of 1,000 names: MB", decimals: 2, bar: bar{most: 0.3}},
}

// exclusiveRows show what it costs that the council keeps track of the nodes which write to an exclusive bucket.
var exclusiveRows = []row{
	{figure: putMessages, what: "one PUT: messages", decimals: 1},
	{figure: putMillis, what: "one PUT: median ms", decimals: 2, bar: bar{most: 1.05, relative: true}},
	{figure: concurrentRate, what: "32 PUTs at once: PUTs a second"},
	{figure: concurrentMillis, what: "32 PUTs at once: median ms", decimals: 1, bar: bar{most: 1.05, relative: true}},
}
