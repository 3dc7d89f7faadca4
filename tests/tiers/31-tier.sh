#!/usr/bin/env bash
# tiered storage and restores, in a directory and on MinIO; also on SeaweedFS when the tier is named
source "$(dirname "$0")/lib.sh"
need build python minio
choice=()
if is_named; then
  need seaweedfs
  choice=(--all)
fi
if [ -z "${MOLDAU_MINIO:-}" ]; then
  cannot_run "$(cat tests/tier/test_*.py | grep -c '^def test_')" \
    "MinIO is installed by micromamba, which is not on PATH"
  finish
fi
timed_build release moldau store_driver
for file in tests/tier/test_*.py; do
  name=$(basename "$file" .py)
  start "${name#test_}" tests/cluster/run.py "$LOGS" --folder tests/tier "${choice[@]}" "$name."
  # The second opinion is about the store, so it takes the files that use one.
  if is_named && grep -q S3Server "$file"; then
    start "${name#test_}-seaweedfs" env TIER_SERVER=seaweedfs \
      tests/cluster/run.py "$LOGS/seaweedfs" --folder tests/tier --all "$name."
  fi
done
collect
finish
