// A metric that a feature reports for /metrics, in Prometheus' terms. Plain values; any thread.
// The views must be of constants: the text is written later, off the loop.
#pragma once

#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace moldau::broker {

struct MetricFamily {
  using Labels = std::vector<std::pair<std::string_view, std::string>>;
  struct Sample {
    Labels labels;
    double value = 0;
  };

  std::string_view name;  // ends in _total for a counter; all others are gauges
  std::string_view help;
  std::vector<Sample> samples = {};

  void add(Labels labels, auto value) {
    samples.push_back({.labels = std::move(labels), .value = static_cast<double>(value)});
  }
};

using MetricFamilies = std::vector<MetricFamily>;

}  // namespace moldau::broker
