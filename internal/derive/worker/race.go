//go:build race && linux

package worker

// instrumentation is the factor by which the race detector multiplies a worker's memory.
const instrumentation = 8
