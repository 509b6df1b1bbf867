# Prints the targets of a Makefile with their ## comments. The variable groups is "Title: target target; Title: ...".
function show(target) {
  printf "  make %-16s %s\n", target, comments[target]
  delete comments[target]
}

BEGIN { FS = ":.*## " }
/^[a-z-]+:.*## / { comments[$1] = $2 }
END {
  count = split(groups, group, "; *")
  for (i = 1; i <= count; i++) {
    split(group[i], parts, ":")
    printf "%s%s\n", (i > 1 ? "\n" : ""), parts[1]
    size = split(parts[2], targets, " ")
    for (j = 1; j <= size; j++) show(targets[j])
  }
  for (target in comments) {
    if (!others++) print "\nOther"
    show(target)
  }
}
