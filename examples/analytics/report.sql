-- Flights by the state that they leave from. A flight is late from 15 minutes on.
SELECT a.value ->> 'state' AS state,
       count(*) AS flights,
       sum(f.value ->> 'delay' >= 15) AS late,
       max(f.value ->> 'delay') AS worst_delay,
       sum(f.value ->> 'distance') AS miles
FROM flights f
JOIN latest.airports a ON a.key = f.value ->> 'origin'
GROUP BY state
ORDER BY flights DESC, state
