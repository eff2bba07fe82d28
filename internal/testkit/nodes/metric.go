package nodes

import (
	"bufio"
	"context"
	"fmt"
	"net/http"
	"strconv"
	"strings"

	"rookery/internal/testkit/web"
)

// Metric returns the sum of a metric's series on a node; 0 if there are none. A name with labels selects one series.
func (n *Process) Metric(ctx context.Context, name string) (sum float64, err error) {
	response, err := web.Open(ctx, oneShot.Do, http.MethodGet, "http://"+n.Admin+"/metrics")
	if err != nil {
		return 0, err
	}
	defer response.Body.Close()
	lines := bufio.NewScanner(response.Body)
	for lines.Scan() {
		series, value, ok := strings.Cut(lines.Text(), " ")
		if family, _, _ := strings.Cut(series, "{"); !ok || (family != name && series != name) {
			continue
		}
		v, err := strconv.ParseFloat(value, 64)
		if err != nil {
			return 0, fmt.Errorf("%s: %w", lines.Text(), err)
		}
		sum += v
	}
	return sum, lines.Err()
}
