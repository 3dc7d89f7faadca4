"""The report of report.sql in Spark Structured Streaming, through Spark's own Kafka connector.

usage: spark-submit report_spark.py BOOTSTRAP CHECKPOINT_FOLDER REPORT_FILE FLIGHTS

Writes the report anew after each micro-batch, and ends when it has counted so many flights.
"""

import csv
import sys
import threading

from pyspark.sql import DataFrame, SparkSession  # type: ignore[import-not-found]

REPORT = """
    WITH f AS (SELECT from_json(string(value), 'origin STRING, delay INT, distance INT') AS flight
               FROM flights)
    SELECT state, count(*) AS flights, count_if(flight.delay >= 15) AS late,
           max(flight.delay) AS worst_delay, sum(flight.distance) AS miles
    FROM f JOIN airports ON code = flight.origin
    GROUP BY state"""
AIRPORTS = """
    SELECT string(key) AS code, get_json_object(string(max_by(value, offset)), '$.state') AS state
    FROM airport_records GROUP BY key HAVING state IS NOT NULL"""


def main() -> None:
    bootstrap, checkpoint, report_file, flights = sys.argv[1:]
    spark = SparkSession.builder.appName("flights by state").getOrCreate()
    kafka = {"kafka.bootstrap.servers": bootstrap, "kafka.isolation.level": "read_committed",
             "startingOffsets": "earliest"}
    spark.read.format("kafka").options(**kafka, subscribe="airports").load() \
        .createTempView("airport_records")
    spark.sql(AIRPORTS).cache().createTempView("airports")
    spark.readStream.format("kafka").options(**kafka, subscribe="flights").load() \
        .createTempView("flights")
    complete = threading.Event()

    def write(report: DataFrame, batch: int) -> None:
        rows = sorted(report.collect(), key=lambda row: (-row.flights, row.state))
        with open(report_file, "w", encoding="utf-8", newline="") as out:
            csv.writer(out, lineterminator="\n").writerows([report.columns, *rows])
        counted = sum(row.flights for row in rows)
        print(f"micro-batch {batch}: counted {counted} flights", flush=True)
        if counted >= int(flights):
            complete.set()

    query = (spark.sql(REPORT).writeStream.outputMode("complete").foreachBatch(write)
             .option("checkpointLocation", checkpoint).start())
    while not complete.is_set():
        query.awaitTermination(0.5)  # Raises what has ended the query, if anything has.
    query.processAllAvailable()
    query.stop()
    spark.stop()


if __name__ == "__main__":
    main()
