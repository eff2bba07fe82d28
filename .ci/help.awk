# Prints the targets of Makefiles for `make help`: first those in the variable everyday, and then the others in groups.
# A line "##@ TITLE" begins a group, and "TARGET: ## TEXT" describes a target.
BEGIN {
  FS = ":.*## "
  count = split(everyday, first, " ")
  for (i = 1; i <= count; i++) isEveryday[first[i]] = 1
}

/^##@ / { groups = groups "\n" substr($0, 5) "\n" }

/^[a-z0-9-]+:.*## / {
  line[$1] = sprintf("  %-18s %s\n", $1, $2)
  if (!($1 in isEveryday)) groups = groups line[$1]
}

END {
  print "Everyday"
  for (i = 1; i <= count; i++) printf "%s", line[first[i]]
  printf "%s", groups
}
