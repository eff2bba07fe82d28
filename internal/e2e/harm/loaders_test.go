package harm

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"time"

	"github.com/zeebo/xxh3"

	"rookery/internal/lib/pattern"
)

// folderObjects is the number of objects in a loader's folder.
const folderObjects = 300

// loader reads the objects of a folder, and then goes on to the next folder.
type loader struct {
	lists bool // the folder first; otherwise it has the names from a manifest
	// order has the objects' places in the sorted folder, in the order of reading. If it is nil, the loader reads all
	// objects in ascending order.
	order []int
	// subfolderObjects divides the folder into subfolders with so many objects, unless it is 0.
	subfolderObjects int
}

// These are orders of loaders.
var (
	shuffled    = rand.New(rand.NewPCG(1, 1)).Perm(folderObjects)
	ascending   = places(0, 1)
	everyFourth = places(0, 4)
	backwards   = places(folderObjects-1, -1)
)

func places(first, step int) (all []int) {
	for place := first; 0 <= place && place < folderObjects; place += step {
		all = append(all, place)
	}
	return all
}

// work is a team's work.
func (l loader) work(n int, _ time.Duration) operation {
	order, listings := l.order, 0
	if order == nil {
		order = ascending
	}
	if l.lists {
		listings = 1
	}
	folder, call := n/(listings+len(order)), n%(listings+len(order))
	prefix := fmt.Sprintf("%sphotos%d/", firstTeam, folder)
	if call < listings {
		return operation{method: http.MethodGet, object: objectOf(prefix, 0), folder: l.photos(prefix)}
	}
	op := get(l.photo(prefix, order[call-listings]))
	if call == 0 {
		op.manifest = l.photos(prefix)
	}
	return op
}

func (l loader) photos(prefix string) (all []pattern.Object) {
	for place := range folderObjects {
		all = append(all, l.photo(prefix, place))
	}
	return all
}

func (l loader) photo(prefix string, place int) pattern.Object {
	if l.subfolderObjects > 0 {
		prefix += ascendingName(place/l.subfolderObjects) + "/"
	}
	return objectOf(prefix+ascendingName(place)+".jpg", smallBytes)
}

// ascendingName returns names that ascend with n, but are no numbered series.
func ascendingName(n int) string {
	return fmt.Sprintf("%03x%08x", n, uint32(xxh3.HashString(fmt.Sprint(n))))
}
