// Reads the text that /metrics answers, in the form of Prometheus, and makes it short enough for
// people: a histogram becomes one line with its count, mean and quantiles. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace moldau::cmd {

struct Sample {
  std::string name;
  std::string labels;  // as written, without braces; "le" of buckets left out
  double value = 0;
  bool counter = false;  // only ever grows
  // Of a histogram, whose value is its count.
  struct Spread {
    double mean = 0;
    double median = 0;
    double p99 = 0;
  };
  std::optional<Spread> spread;
};

struct Metrics {
  std::vector<Sample> samples;                           // in the order of the text
  std::map<std::string, std::string, std::less<>> help;  // by name
};

// Lines that are no sample are passed over.
[[nodiscard]] Metrics parse_metrics(std::string_view text);

}  // namespace moldau::cmd
