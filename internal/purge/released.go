package purge

// Verdict is the name that Validity had in release 0.2.0, whose public packages expose it. New code does not use it.
type Verdict = Validity
