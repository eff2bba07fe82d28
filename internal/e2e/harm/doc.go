// Package harm looks for worlds in which nodes are worse than no cache.
package harm
