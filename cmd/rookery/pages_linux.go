package main

import (
	"fmt"
	"os"
	"strings"

	"golang.org/x/sys/unix"
)

// releaseProgramPages removes the program's code and constants from the resident memory of the process. The start
// touches most of the program's file, but a running node needs only a part of it. The pages stay in the page cache
// until the kernel needs the room, and are mapped again when they are used.
func releaseProgramPages() error {
	program, err := os.Executable()
	if err != nil {
		return err
	}
	return releasePages(program)
}

// releasePages releases the pages of a file's read-only mappings. It skips mappings with pages that differ from the
// file, because it would undo the changes of a dynamic linker or a debugger.
func releasePages(path string) error {
	mappings, err := os.ReadFile("/proc/self/smaps") // see proc_pid_smaps(5)
	if err != nil {
		return err
	}
	var from, to uintptr
	selected := false
	for line := range strings.Lines(string(mappings)) {
		name, rest, _ := strings.Cut(line, " ")
		switch {
		case !strings.HasSuffix(name, ":"): // the first line of a mapping
			_, err := fmt.Sscanf(name, "%x-%x", &from, &to)
			selected = err == nil && strings.HasPrefix(rest, "r-") && strings.HasSuffix(rest, " "+path+"\n")
		case name == "Anonymous:", name == "Swap:": // changed pages are counted in one of these
			selected = selected && strings.TrimSpace(rest) == "0 kB"
		case name == "VmFlags:" && selected: // the last line
			if _, _, failed := unix.Syscall(unix.SYS_MADVISE, from, to-from, unix.MADV_DONTNEED); failed != 0 {
				return fmt.Errorf("madvise: %w", failed)
			}
		}
	}
	return nil
}
