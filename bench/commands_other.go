//go:build !linux

package main

import "rookery/bench/harness"

func linuxCommands() []harness.Command { return nil }
