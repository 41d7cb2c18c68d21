#!/bin/sh
# Usage: scripts/lib/unpack-debian.sh FOLDER PACKAGE…
#
# Unpacks packages of Debian's testing suite into a folder, without their dependencies. apt verifies them against
# Debian's keys. Needs no root, and changes neither the system's packages nor its package lists.
set -eu
mkdir -p "$1"
folder=$(cd "$1" && pwd)
shift
mirror=$(apt-get indextargets --no-release-info --format '$(REPO_URI)' | grep -E -m1 '/debian/?$') ||
  { echo "apt has no Debian mirror among its sources" >&2; exit 1; }

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"
mkdir -p lists/partial cache/archives/partial
echo "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] $mirror testing main" >sources
apt_get() {
  apt-get -qq -o Dir::Etc::SourceList="$work/sources" -o Dir::Etc::SourceParts=/dev/null \
    -o Dir::State::Lists="$work/lists" -o Dir::Cache="$work/cache" -o APT::Sandbox::User=root \
    -o APT::Update::Error-Mode=any -o Acquire::Languages=none -o Acquire::Retries=0 -o Acquire::http::Timeout=15 "$@"
}
apt_get update
apt_get download "$@"
for package in *.deb; do dpkg-deb -x "$package" "$folder"; done
