-- Each flight, with the names and states of its two airports. The first table is the stream; the
-- others show the newest record of each key.
SELECT f.value ->> 'origin' AS key,
       json_set(f.value,
                '$.origin_name', o.value ->> 'name',
                '$.origin_state', o.value ->> 'state',
                '$.destination_name', d.value ->> 'name',
                '$.destination_state', d.value ->> 'state') AS value
FROM flights f
JOIN airports o ON o.key = f.value ->> 'origin'
JOIN airports d ON d.key = f.value ->> 'destination'
