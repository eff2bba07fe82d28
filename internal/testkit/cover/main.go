// Command cover keeps the counts of .ci/cover and reports them. It runs in the root of the module.
//
//	cover hash                   prints the hashes of the product's files
//	cover save DIR NAME OUTCOME  saves DIR/profile, which was measured with DIR/hashes, as a run of a suite
//	cover report DIR SUITE...    reports all runs, and names those of the suites that have none
//
// A killed process writes no counts, which makes the total a lower bound. With the build tag cover, workers get
// GOCOVERDIR too, and exit instead of being killed.
package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
)

func main() {
	if err := command(os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "cover:", err)
		os.Exit(1)
	}
}

func command(args []string) error {
	switch {
	case len(args) == 1 && args[0] == "hash":
		p, err := findProduct()
		if err != nil {
			return err
		}
		return json.NewEncoder(os.Stdout).Encode(p.hashes())
	case len(args) == 4 && args[0] == "save":
		return save(args[1], args[2], args[3])
	case len(args) >= 2 && args[0] == "report":
		p, err := findProduct()
		if err != nil {
			return err
		}
		runs, err := loadRuns(args[1])
		if err != nil {
			return err
		}
		return report(os.Stdout, args[1], p, runs, args[2:])
	}
	return errors.New("run .ci/cover instead")
}
