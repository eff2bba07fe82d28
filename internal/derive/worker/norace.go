//go:build !race && linux

package worker

const instrumentation = 1
