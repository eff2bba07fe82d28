# Reads the output of go test -v, and fails if no test has run to its end, because all have skipped themselves. It then
# prints the reason of the last one. A test with subtests does not count, because it passes even if they all skip.
# With -v main=PATTERN, only the tests whose names begin with the pattern count.

/^=== RUN / {
  parent = $3
  while (sub(/\/[^\/]*$/, "", parent)) has_subtests[parent] = 1
}

/^ +[a-z0-9_]+_test\.go:[0-9]+: / {
  message = $0
  sub(/^ +[^ ]+ /, "", message)
}

/^ *--- (PASS|SKIP): / && $3 ~ "^" main {
  if ($2 == "SKIP:") { skipped++; reason = message }
  else if (!($3 in has_subtests)) passed++
}

END {
  if (passed || !skipped) exit
  print "all tests have skipped themselves: " reason
  exit 1
}
