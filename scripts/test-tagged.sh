#!/bin/sh
# Usage: scripts/test-tagged.sh TAG [--list | OPTION…]
#
# Runs the tests of every suite that have the tag, one file at a time. Vitest would load all test files to find them.
set -eu
tag=$1
shift
files=$(grep -rlE --include='*.test.ts' "@module-tag $tag|tags: \[.*\"$tag\"" packages/*/src test | sort -r)
[ "$*" != --list ] || exec echo "$files"
exec vitest run --maxWorkers=1 --tags-filter="$tag" $files "$@"
