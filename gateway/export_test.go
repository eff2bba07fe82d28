package gateway

// FirstIdle is the time after which a Front checks an idle connection.
const FirstIdle = firstIdle
