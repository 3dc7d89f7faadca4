# shellcheck shell=bash
# What the examples share: their options, their folder, their nodes and the flights. Sourced.
set -euo pipefail
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
# shellcheck source=/dev/null
source "$root/tools/setup.sh"
moldau=$(realpath -m "${MOLDAU:-$root/build/release/moldau}")
example=$(cd "$(dirname "$0")" && pwd)
first_port=19190 folder=$root/build/$(basename "$example")
unset MOLDAU_PROFILE
started=()
trap 'kill "${started[@]}" 2>/dev/null || true; wait' EXIT
trap 'exit 130' INT TERM

die() {
  echo "$*" >&2
  exit 1
}

# The comment at the top of the example.
usage() {
  sed -n '/^# shellcheck/d; 2,/^[^#]/s/^# \{0,1\}//p' "$0" >&2
  exit 2
}

step() { printf '\n== %s\n' "$*"; }

# Each run begins with nothing. A folder that an example has not made is never emptied.
enter_folder() {
  [ -x "$moldau" ] || die "there is no $moldau: build it first, with ./run"
  if [ -f "$folder/.example" ]; then
    flock -n "$folder/.example" true ||
      die "an example still runs in $folder: stop it, or name another --folder and --port"
    rm -rf "$folder"
  fi
  mkdir -p "$folder"
  [ -z "$(ls -A "$folder")" ] || die "$folder is not empty: name another with --folder"
  cd "$folder"
  # Each process of the run inherits the lock.
  exec 8>.example
  flock 8
}

# Prints a folder with flights-20k.json and airports.csv of the npm package vega-datasets, and with
# the same as lines: flights.jsonl, and airports.tsv (the code, a tab, JSON).
flights_data() {
  local package=vega-datasets@3.2.1
  local data=$MOLDAU_CACHE/${package/@/-}-flights-20k part
  if ! [ -d "$data" ]; then
    need node python >&2
    mkdir -p "$MOLDAU_CACHE"
    part=$(mktemp -d "$data.XXXXXX")
    (
      cd "$part" &&
        npm pack --silent "$package" >/dev/null &&
        tar xzf ./*.tgz --strip-components=2 package/data/{flights-20k.json,airports.csv} &&
        rm ./*.tgz &&
        sha256sum --check --quiet "$root/examples/flights/sha256sums" &&
        python3 "$root/examples/flights/as_lines.py"
    ) >&2 || die "could not fetch $package"
    # Another example may have been faster.
    mv -T "$part" "$data" 2>/dev/null || rm -rf "$part"
  fi
  echo "$data"
}

# maven_jars POM: prints a folder with the jars that the file pins.
maven_jars() {
  local jars
  jars=$MOLDAU_CACHE/example-jars-$(cksum <"$1" | cut -d' ' -f1)
  if ! [ -f "$jars/complete" ]; then
    echo "installing the jars of $1 into $jars" >&2
    MAVEN_OPTS="-XX:+UseSerialGC -XX:TieredStopAtLevel=1 ${MAVEN_OPTS:-}" \
      mvn -q -B -Dstyle.color=never -f "$1" \
      org.apache.maven.plugins:maven-dependency-plugin:3.8.1:copy-dependencies \
      -DincludeScope=runtime -DoutputDirectory="$jars" >&2 || return
    touch "$jars/complete"
  fi
  echo "$jars"
}

# class_path POM SOURCE: prints a class path with those jars and with the compiled Java file.
class_path() {
  local jars classes
  jars=$(maven_jars "$1") || return
  classes=$jars/classes-$(cksum <"$2" | cut -d' ' -f1)
  [ -f "$classes/$(basename "$2" .java).class" ] ||
    javac -J-XX:+UseSerialGC -J-XX:TieredStopAtLevel=1 -Xlint:all,-path -Werror -cp "$jars/*" \
      -d "$classes" "$2" >&2 || return
  echo "$classes:$jars/*"
}

# launch NAME COMMAND...: in the background until the example ends, with its output in NAME.log.
launch() {
  "${@:2}" >"$1.log" 2>&1 </dev/null &
  started+=($!)
}

# await NAME COMMAND...: until the command succeeds, while what was launched last runs.
await() {
  local deadline=$((SECONDS + 600))
  until "${@:2}"; do
    if ! kill -0 "${started[-1]}" 2>/dev/null || [ $SECONDS -gt $deadline ]; then
      "${@:2}" && return
      tail -n 30 "$1.log" >&2
      die "$1 has ended or does not get on; see $folder/$1.log"
    fi
    sleep 0.3
  done
}

# start_nodes COUNT [--secure]: a cluster on this machine, where all later commands go.
start_nodes() {
  launch nodes "$moldau" start --cluster "$@" --data-dir nodes --port "$first_port" \
    --override group.initial.rebalance.delay.ms=0
  await nodes grep -qs 'export MOLDAU_' nodes.log
  if [ -d nodes/security ]; then
    unset MOLDAU_BOOTSTRAP
    export MOLDAU_PROFILE=$PWD/nodes/security/admin.properties
  else
    MOLDAU_BOOTSTRAP=$(sed -n 's/.*MOLDAU_BOOTSTRAP=//p' nodes.log)
    export MOLDAU_BOOTSTRAP
  fi
}

# committed TOPIC: its committed records as "key value", sorted.
committed() {
  "$moldau" consume "$1" --from beginning --exit --isolation read_committed --keys -q |
    LC_ALL=C sort
}

# has_records TOPIC COUNT
has_records() { [ "$("$moldau" sql --csv "SELECT count(*) FROM \"$1\"" | tail -n 1)" -ge "$2" ]; }
