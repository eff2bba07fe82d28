//go:build vips

package vipsengine

import (
	"testing"

	"rookery/internal/derive/image/enginetest"
	"rookery/internal/derive/image/spec"
)

func TestSuite(t *testing.T) { enginetest.Run(t, Process) }

func TestMemory(t *testing.T) { enginetest.CheckMemory(t, spec.Vips, Process) }
