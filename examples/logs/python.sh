#!/usr/bin/env bash
# Prints the path of a Python with OpenTelemetry's SDK and its exporter for OTLP/HTTP.
set -euo pipefail
source "$(dirname "$0")/../../tools/setup.sh"
need python
home=$(pinned_venv opentelemetry \
  opentelemetry-{api,sdk,proto,exporter-otlp-proto-common,exporter-otlp-proto-http}==1.46.2 \
  opentelemetry-{exporter-http-transport,exporter-otlp-common,semantic-conventions}==0.67b2 \
  certifi==2026.10.19.post1 charset-normalizer==3.5.3 googleapis-common-protos==1.76.0 idna==3.22 \
  protobuf==7.37.1 requests==2.34.2 typing_extensions==4.16.0 urllib3==2.8.1)
echo "$home/bin/python"
