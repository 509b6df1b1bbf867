# Prints the Makefile targets named in the variable "everyday", in that order, with their ##
# comments. If the variable "all" is set, the remaining targets follow.
function show(target) {
  printf "make %-17s %s\n", target, comments[target]
  delete comments[target]
}

BEGIN { FS = ":.*## " }
/^[a-z-]+:.*## / {
  targets[++count] = $1
  comments[$1] = $2
}
END {
  size = split(everyday, first, " ")
  for (i = 1; i <= size; i++) show(first[i])
  if (!all) exit
  print ""
  for (i = 1; i <= count; i++) if (targets[i] in comments) show(targets[i])
}
