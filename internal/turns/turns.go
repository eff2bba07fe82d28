// Package turns keeps the name under which release 0.2.0 exposed the send gate in gateway.Options.
package turns

import "rookery/internal/sendgate"

// Turns is the released name of sendgate.Gate.
type Turns = sendgate.Gate
