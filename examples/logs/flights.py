"""Flights as log lines. One that is more than an hour late is a warning.

usage: flights.py files FLIGHTS            the first half, into on-time.txt and late.txt
       flights.py otlp FLIGHTS             the second half, to OTEL_EXPORTER_OTLP_LOGS_ENDPOINT
       flights.py late FLIGHTS AIRPORT...  prints the warnings about flights from these airports
"""

# The linters do not have OpenTelemetry.
# mypy: disable-error-code="import-not-found"

import json
import pathlib
import sys
from typing import NamedTuple

from opentelemetry.logs import SeverityNumber
from opentelemetry.exporter.otlp.proto.http.log_exporter import OTLPLogExporter
from opentelemetry.sdk.logs import LoggerProvider
from opentelemetry.sdk.logs.export import BatchLogRecordProcessor
from opentelemetry.sdk.resources import Resource

LATE_MINUTES = 60


class Line(NamedTuple):
    text: str
    origin: str
    is_late: bool


def lines_of(path: str) -> list[Line]:
    return [Line(f"flight {number} of {flight['date']} from {flight['origin']} to "
                 f"{flight['destination']}: {flight['delay']} minutes late",
                 flight["origin"], flight["delay"] > LATE_MINUTES)
            for number, flight in enumerate(json.loads(pathlib.Path(path).read_bytes()))]


def export(lines: list[Line]) -> None:
    provider = LoggerProvider(Resource({"service.name": "arrivals", "host.name": "gate-1"}))
    provider.add_log_record_processor(BatchLogRecordProcessor(
        OTLPLogExporter(timeout=60), max_queue_size=len(lines)))
    logger = provider.get_logger("flights")
    for line in lines:
        logger.emit(body=line.text, attributes={"origin": line.origin},
                    severity_number=SeverityNumber.WARN if line.is_late else SeverityNumber.INFO)
    provider.force_flush(300_000)
    provider.shutdown()


def main() -> None:
    action, path, *airports = sys.argv[1:]
    lines = lines_of(path)
    half = len(lines) // 2
    if action == "files":
        for name, is_late in ("on-time.txt", False), ("late.txt", True):
            pathlib.Path(name).write_text(
                "".join(line.text + "\n" for line in lines[:half] if line.is_late == is_late))
    elif action == "otlp":
        export(lines[half:])
    else:
        for line in lines:
            if line.is_late and line.origin in airports:
                print(line.text)


if __name__ == "__main__":
    main()
