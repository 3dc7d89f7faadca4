# Sourced by every run.sh HOST:PORT [TEST...]: sets broker, host, port and tests, and goes to the
# suite's own folder in build/suites/.
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
source "$here/../../../tools/setup.sh"
broker=$1 host=${1%:*} port=${1##*:}
shift
tests=("$@")
work=$here/../../../build/suites/$(basename "$here")
mkdir -p "$work"
cd "$work"

# go_module PATH@VERSION FOLDER: the module with its tests, in a folder that can be written to.
go_module() {
  local from
  rm -rf "$2"
  from=$(go mod download -json "$1" | sed -nE 's/^\s*"Dir": "(.*)",?$/\1/p')
  cp -r --no-preserve=mode "$from" "$2"
}

# as_our_clients MODULE: the module of this folder takes the version of another one that the tier
# clients has compiled, and with it all that is built on it.
as_our_clients() {
  GOWORK=off go get "$(go -C "$here/../../clients/go" list -m -f '{{.Path}}@{{.Version}}' "$1")"
}

# joined NAME...: a regular expression that matches exactly these top-level tests.
joined() { local IFS='|'; echo "^($*)\$"; }

# librdkafka_library FOLDER: the finished library from Confluent's Python package, as librdkafka.so.
librdkafka_version=2.15.1
librdkafka_library() {
  mkdir -p "$1/wheel"
  /usr/bin/python3 -m venv "$1/wheel/venv"
  "$1/wheel/venv/bin/pip" --quiet --disable-pip-version-check download --dest "$1/wheel" \
    --no-deps --only-binary :all: "confluent-kafka==$librdkafka_version"
  /usr/bin/python3 -m zipfile -e "$1"/wheel/*.whl "$1/wheel"
  mv "$1"/wheel/confluent_kafka.libs/librdkafka*.so* "$1/"
  rm -rf "$1/wheel"
  (cd "$1" && ln -s librdkafka*.so* librdkafka.so)
}
