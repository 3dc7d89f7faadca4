-- The report of report.sql, from the files that `run` exports.
SELECT state,
       count(*) AS flights,
       count(*) FILTER (delay >= 15) AS late,
       max(delay) AS worst_delay,
       sum(distance) AS miles
FROM 'flights.parquet' JOIN 'airports.parquet' ON code = origin
GROUP BY state
ORDER BY flights DESC, state;
