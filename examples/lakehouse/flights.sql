CREATE TABLE flights (
  id serial PRIMARY KEY,
  origin text NOT NULL,
  destination text NOT NULL,
  delay integer NOT NULL
);
