#!/usr/bin/env bash
# Prints the folder in which the packages of package-lock.json are installed.
set -euo pipefail
cd "$(dirname "$0")"
source ../../../../tools/setup.sh
need node
home=$MOLDAU_CACHE/registry-node-$(cksum <package-lock.json | cut -d' ' -f1)
if ! [ -f "$home/complete" ]; then
  rm -rf "$home"
  mkdir -p "$home"
  cp package.json package-lock.json "$home"
  (cd "$home" && npm ci --ignore-scripts --silent >&2)
  touch "$home/complete"
fi
echo "$home/node_modules"
