#!/usr/bin/env bash
# Prints the path of a Python with confluent-kafka, its three serializers, and protoc.
set -euo pipefail
here=$(dirname "$0")
source "$here/../../../tools/setup.sh"
need python
mapfile -t packages <"$here/requirements.txt"
home=$(pinned_venv registry "${packages[@]}")
echo "$home/bin/python"
