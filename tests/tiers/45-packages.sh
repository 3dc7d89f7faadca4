#!/usr/bin/env bash
# the Debian package and the image, installed and used; its variables; compose, Kubernetes, Helm
source "$(dirname "$0")/lib.sh"
need build service schemas
timed_build release moldau
group deployments "$MOLDAU_SCHEMAS/python" tests/packages/deployments.py "$LOGS"
group variables tests/cluster/run.py "$LOGS" --folder tests/packages
if [ -n "${MOLDAU_HELM:-}" ]; then
  group chart "$MOLDAU_SCHEMAS/python" tests/packages/chart.py "$LOGS"
else
  cannot_run 5 "helm comes from conda-forge, and micromamba is missing or could not install it"
fi
as_root=()
[ "$(id -u)" -eq 0 ] || as_root=(sudo -n)
mkdir -p "$LOGS/packages"
touch "$LOGS/packages/of-the-user"
if ! "${as_root[@]}" true; then
  cannot_run 40 "chroot is for root, and sudo wants a password"
elif packaging/build.sh "$LOGS/packages" >"$LOGS/build.log" 2>&1 &&
  cmake --install build/release --prefix "$LOGS/prefix" >>"$LOGS/build.log" 2>&1; then
  group other-files-stay test -f "$LOGS/packages/of-the-user"
  group linked tests/packages/linked.py build/release "$LOGS"/packages/*.deb
  group packages "${as_root[@]}" tests/packages/run.py "$LOGS/packages" "$LOGS"
else
  tail -n 20 "$LOGS/build.log"
  FAILED=$((FAILED + 1))
fi
finish
